"""Jepsen's checkers under the names that `--model` accepts. The name of a model, such as `set`, selects the model."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final, NamedTuple

from ...histories.errors import UsageError
from .view import OperationView
from .workloads import KnownWorkload
lazy from ..invariants import INVARIANTS
lazy from ..invariants.jepsen import DEFINITIONS


class NamedChecker(NamedTuple):
    """A checker that the user can choose.

    Attributes:
        invariant: Its name in `INVARIANTS`.
        actions: The standard actions that it checks.
        description: One sentence for `upheld list models`.
        substitute: What to use if upheld makes the calls, since a checker has no workload.
    """

    invariant: str
    actions: tuple[str, ...]
    description: str
    substitute: str


_LOG_ACTIONS: Final = ("assign", "crash", "debug-topic-partitions", "poll", "send", "subscribe", "txn")

_SET: Final = 'the model "set" with the actions add and read, and the consistency "eventual" if reads may be stale'
_QUEUE: Final = 'the model "bag", or "queue" if the order matters, with the actions enqueue and dequeue'

NAMED_CHECKERS: Final[Mapping[str, NamedChecker]] = {
    "set-full": NamedChecker(
        "set-full",
        ("add", "read"),
        "Jepsen's `set-full`: reads may be stale, but no element is lost or duplicated.",
        _SET,
    ),
    "jepsen-set": NamedChecker(
        "set",
        ("add", "read"),
        "Jepsen's `set`: the last read has every acknowledged element, and no unexpected one.",
        _SET,
    ),
    "jepsen-counter": NamedChecker(
        "counter",
        ("add", "read"),
        "Jepsen's `counter`: each read lies between the acknowledged and attempted sums.",
        'the model "counter", and the consistency "eventual" if reads may be stale',
    ),
    "jepsen-queue": NamedChecker(
        "queue", ("dequeue", "drain", "enqueue"), "Jepsen's `queue`: each dequeued element has its own enqueue.", _QUEUE
    ),
    "total-queue": NamedChecker(
        "total-queue",
        ("dequeue", "drain", "enqueue"),
        "Jepsen's `total-queue`: every enqueued element is dequeued, and no unexpected one.",
        _QUEUE,
    ),
    "long-fork": NamedChecker(
        "long-fork",
        ("txn",),
        "Jepsen's long-fork test: no two reads observe two writes in opposite orders.",
        'the model "rw-register" and the consistency "snapshot-isolation"',
    ),
    "causal-reverse": NamedChecker(
        "write-order",
        ("read", "write"),
        "Jepsen's causal-reverse test: a read that observes a write observes all writes acknowledged before it.",
        'the model "rw-register" and the consistency "strict-serializable"',
    ),
    "kafka": NamedChecker(
        "logs",
        _LOG_ACTIONS,
        "Jepsen's Kafka workload: consumers see every committed message once, in offset order.",
        'the model "log", which appends messages and reads them by offset',
    ),
}


SET_CHECKERS: Final = ("set-full", "jepsen-set")
"""The checkers of a grow-only set whose replicas must converge. A simulated service can name them as its model."""


def reject_checker(name: str) -> None:
    """Raise `UsageError` if a test that makes its own calls was given a checker in place of a model."""
    if name in NAMED_CHECKERS:
        users = "`upheld check` and simulated services" if name in SET_CHECKERS else "`upheld check`"
        raise UsageError(f"{name} is a checker for {users}; here, use {NAMED_CHECKERS[name].substitute}")


def choose_checker(view: OperationView, name: str, guessed: KnownWorkload) -> KnownWorkload:
    """Return the workload of a named checker, for operations that were interpreted for the workload `guessed`."""
    named = NAMED_CHECKERS[name]
    is_broadcast = named.invariant in {"set", "set-full"} and view.actions - {"read"} == {"broadcast"}
    if not is_broadcast and (unknown := sorted(view.actions - {*named.actions})):
        problem = (
            f"the checker {name} has the actions {', '.join(named.actions)}, but not {', '.join(unknown)}; "
            f"pass --actions {unknown[0]}=ACTION, or {unknown[0]}=ignore if it changes nothing"
        )
        return KnownWorkload(name, problem=problem)
    asks_for_model = guessed.is_ambiguous or guessed.name == "register"
    if guessed.problem and not asks_for_model:
        return KnownWorkload(name, problem=guessed.problem)
    options = {"adds": ("broadcast",)} if is_broadcast else {}
    checker = {**INVARIANTS, **DEFINITIONS}[named.invariant](**options)
    return KnownWorkload(name, checker=checker, is_transactional=guessed.is_transactional)
