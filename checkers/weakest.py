"""Finding one weak consistency model that a refuted history also violates, and saying in words what that means.

This is much cheaper than the full frontier (`ConsistencyCheck.decide_all`): it tries the models from weak to strong,
stops at the first violation, and checks only an excerpt of a long history.

The excerpt has the operations near the counterexample on its keys, and every write that they read from. An order that
explains the whole history also explains such an excerpt, so a model that the excerpt violates is violated by the whole
history. The exceptions are convergence, which is not checked on an excerpt, and `register.safe`, which exempts reads
that overlap a write. Its violations are confirmed on the whole history.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from contextlib import suppress
from typing import Final, NamedTuple

import numpy as np

from ..histories.columnar.columns import ABSENT, CODES
from ..histories.errors import MalformedHistory
from ..histories.event import Kind, Operation
from ..histories.history import History
from ..specs.consistency.lattice import weaker
from ..specs.consistency.models import MODELS
from .consistency import LINEARIZABLE, ConsistencyCheck, actions_of
from .minimal import on_keys_of, only_numbers, operation_numbers
from .reads_from.inference import reads_from
from .reads_from.relation import INITIAL, READS, NotApplicable, Outside
from .verdict import Refuted

__all__ = ["ViolatedModel", "find_weakest_violated", "weakest_known_violated"]

WHOLE_OPERATIONS_MAX: Final = 1_000
"""A history with at most this many operations is checked in full."""
NEIGHBORS: Final = 100
"""The number of operations before and after each operation of the counterexample that an excerpt includes."""
CENTERS_MAX: Final = 10
"""The number of operations of a counterexample, counted from its end, whose neighbors are included."""
CLOSURE_ROUNDS_MAX: Final = 64
"""The length of the longest chain of updates that read from each other that an excerpt may include."""
SEARCH_STEPS_MAX: Final = 20_000
"""The step limit of the search for a sequential order."""

_NO_CIRCULARITY: Final = "causal.no-circularity"
_EASIEST_TO_READ: Final = (
    _NO_CIRCULARITY,  # a read of a value that nobody wrote violates every model, and only this one describes it well
    "session.read-your-writes",
    "session.monotonic-reads",
    "session.monotonic-writes",
    "session.writes-follow-reads",
    "causal.weak",
)
"""The models to prefer among several of which none implies another."""
_BOUNDED: Final = ("register.t-visible", "register.k-atomic", "register.delta-atomic")
_WEAKEST_FIRST: Final = tuple(
    dict.fromkeys(
        name
        for model in (*_EASIEST_TO_READ, *MODELS)
        for name in (*filter(weaker(model).__contains__, MODELS), model)
        if name not in _BOUNDED
    )
)
"""The models, each after those that it implies. Models that hold for some bound would take long to measure."""

_BY_MODEL: Final = {
    "eventual.visibility": ("eventual consistency", "the final reads do not agree with the updates"),
    "eventual.strong": ("strong eventual consistency", "replicas with the same updates have different states"),
    _NO_CIRCULARITY: ("causality", "a read returned a value that was written as a consequence of that read"),
    "session.read-your-writes": ("read-your-writes", "a client did not see its own write"),
    "session.monotonic-reads": ("monotonic reads", "a client read an older value after a newer one"),
    "session.monotonic-writes.weak": ("monotonic writes", "a client's writes took effect out of order"),
    "session.monotonic-writes": ("monotonic writes", "a client's writes took effect out of order"),
    "session.writes-follow-reads.weak": ("writes-follow-reads", "a write took effect before one its client had read"),
    "session.writes-follow-reads": ("writes-follow-reads", "a write took effect before one its client had read"),
    "session.three.local": ("the session guarantees", "no order of the writes satisfies all of them for one client"),
    "session.three.global": ("the session guarantees", "no order of the writes satisfies them for all clients"),
    "session.four.local": ("the session guarantees", "no order of the writes satisfies all of them for one client"),
    "fifo.slow": ("slow memory", "no order of the writes to one key explains what a client read"),
    "fifo.pram": ("PRAM (FIFO) consistency", "no interleaving of the clients' writes explains what a client read"),
    "causal.weak": ("causal consistency", "a read missed a write that causally precedes it"),
    "causal.memory": ("causal memory", "no causal order of the writes explains all reads of a client"),
    "causal.convergence": ("causal convergence", "no single causal order of the writes explains all reads"),
    "causal.real-time": ("real-time causal consistency", "no causal order of the writes respects real time"),
    "register.safe": ("safe register semantics", "a read that overlaps no write did not return the last write"),
    "register.regular": ("regular register semantics", "a read returned neither the last write nor a concurrent one"),
    "sequential.per-key": (
        "sequential consistency",
        "no order of the operations on one key explains the results, even if real time is ignored",
    ),
    "sequential": ("sequential consistency", "no order explains the results, even if real time is ignored"),
}
"""The common name of each model, and what any violation of it shows."""

_BY_ANOMALY: Final = {
    "thin-air-read": "a read returned a value that no operation wrote",
    "own-future-read": "a transaction read a value that it wrote only later",
    "G1a": "a read returned the value of a failed write",
    "G1b": "a read returned an intermediate value of another transaction",
    "internal-read": "a read contradicts an earlier step of its own transaction",
    "missing-update": "a final read lacks an update that was acknowledged or observed",
    "impossible-sum": "a read returned a sum that the additions cannot produce",
    "lost-initial": "a read lacks an initial element",
    "phantom": "a read returned a value that the updates cannot produce",
    "divergent-finals": "the final reads differ",
}
"""What these anomalies show, whichever model they violate."""


class ViolatedModel(NamedTuple):
    """A consistency model that a history violates.

    Attributes:
        consistency: The model's id.
        description: The model's common name and what its violation shows, as a phrase that follows "It violates".
    """

    consistency: str
    description: str


def weakest_known_violated(models: ConsistencyCheck, requested: Collection[str]) -> ViolatedModel | None:
    """Return a weakest model that is already refuted, or None if that is one of the `requested` models."""
    weakest = models.frontier().refuted
    name = next((name for name in _WEAKEST_FIRST if name in weakest and name not in requested), None)
    if name is None or not isinstance(verdict := models.found[name], Refuted):
        return None
    return _describe(name, verdict)


def find_weakest_violated(models: ConsistencyCheck, refuted: Refuted) -> ViolatedModel | None:
    """Return a model other than linearizability that the history violates, or None if none is found.

    Args:
        models: The check of the whole history. It is not changed.
        refuted: The history's refutation of linearizability.
    """
    history = models.history
    applicable = set(models.applicable()) - {LINEARIZABLE}
    names = [name for name in _WEAKEST_FIRST if name in applicable]
    with suppress(NotApplicable, MalformedHistory):  # the weaker models do not apply to this history
        if len(history.pairing) <= WHOLE_OPERATIONS_MAX:
            return _first_violated(models, history, names)
        names = [name for name in names if not name.startswith("eventual.")]
        excerpt = _excerpt(history, refuted.anomaly.operations, models.outside) if names else None
        if excerpt is not None and (violated := _first_violated(models, excerpt, names)) is not None:
            return violated
    return weakest_known_violated(models, [LINEARIZABLE])


def _first_violated(whole: ConsistencyCheck, part: History, names: Sequence[str]) -> ViolatedModel | None:
    check = ConsistencyCheck(
        history=part,
        outside=whole.outside,
        problem=whole.problem,
        steps_max=min(whole.steps_max or SEARCH_STEPS_MAX, SEARCH_STEPS_MAX),
        found=dict(whole.found) if part is whole.history else {},
    )
    # These two are quick to check, and if they hold, so do most of the others.
    check.ask(name for name in ("causal.convergence", "causal.memory") if name in names)
    for name in names:
        if name not in check.conclusions():
            check.ask([name])
        verdict = check.found.get(name)
        if not isinstance(verdict, Refuted):
            continue
        if name != "register.safe" or part is whole.history or not _overlaps_update(whole.history, verdict):
            return _describe(name, verdict)
        del check.found[name]
    return None


def _describe(name: str, verdict: Refuted) -> ViolatedModel:
    title, meaning = _BY_MODEL.get(name, (name, f"it is not the case that {MODELS[name].description}"))
    return ViolatedModel(name, f"{title}: {_BY_ANOMALY.get(verdict.anomaly.kind, meaning)}")


def _excerpt(history: History, counterexample: Sequence[Operation], outside: Outside) -> History | None:
    """Return the operations near the counterexample and the writes that they read from, or None if those are too many.

    Raises:
        NotApplicable: The reads cannot be matched with writes.
    """
    if "txn" not in actions_of(history):
        history = on_keys_of(history, counterexample)
    relation = reads_from(history, outside=outside)
    is_near = np.zeros(len(history.pairing), dtype=np.bool_)
    for center in (centers := operation_numbers(history, counterexample))[-CENTERS_MAX:].tolist():
        is_near[max(center - NEIGHBORS, 0) : center + NEIGHBORS] = True
    is_near[centers[-WHOLE_OPERATIONS_MAX:]] = True
    is_chosen = is_near[relation.numbers] & (relation.numbers >= 0)
    reader, _, source = relation.reads[relation.reads[:, 2] != INITIAL].T
    for _ in range(CLOSURE_ROUNDS_MAX):
        missing = source[is_chosen[reader] & ~is_chosen[source]]
        if not len(missing):
            numbers = relation.numbers[is_chosen & (relation.numbers >= 0)]
            writers = [read.writer for read in relation.read_anomalies if read.writer and is_chosen[read.reader]]
            return only_numbers(history, np.union1d(numbers, operation_numbers(history, writers)))
        is_chosen[missing] = True
    return None


def _overlaps_update(history: History, verdict: Refuted) -> bool:
    """Return whether a read of the counterexample overlaps an operation that may have changed its key."""
    columns, pairing = history.columns, history.pairing
    is_read = np.array([action in READS for action in columns.actions])[columns.action[pairing.invocation]]
    has_failed = (pairing.completion != ABSENT) & (columns.kind[pairing.completion] == CODES[Kind.FAIL])
    keys, numbers = columns.key[pairing.invocation], operation_numbers(history, verdict.anomaly.operations)
    for read in numbers[is_read[numbers]].tolist():
        overlaps = (pairing.began < pairing.ended[read]) & (
            (pairing.ended == ABSENT) | (pairing.ended > pairing.began[read])
        )
        if (overlaps & ~is_read & ~has_failed & (keys == keys[read])).any():
            return True
    return False
