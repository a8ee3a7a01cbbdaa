"""The ten Maelstrom workloads, each with its generator, client and checker."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, Final

from ...checkers.convergence.quiescence import Quiescence
from ...checkers.invariants import Echo, FinalSums, Logs, UniqueIds
from ...checkers.maelstrom import check_delivery, check_registers
from ...checkers.verdict import Refuted, Verdict
from ...histories.errors import no_such
from ...histories.history import History
from ...impl.node import SECOND, Context, Invocation
from . import operations
from .clients import ClientGroup, KafkaClient, LinKvClient, PlainClient, RpcClient, TxnClient


@dataclass(frozen=True)
class MaelstromWorkload:
    """One Maelstrom workload.

    Attributes:
        generator: Generates the operations until the time limit.
        client: Creates the client that performs them.
        check: Checks a history, given the requested consistency models. It is None if there is a `model`.
        final: Given all earlier operations, returns the final operations for each node after recovery.
        converges: Whether the verdict depends on those final operations.
        has_models: Whether `--consistency-models` applies.
        timeout_ns: The client timeout.
        model: The model of a transaction workload, which the isolation checker decides.
    """

    generator: Callable[[operations.KeyPool], Iterator[Invocation]]
    client: Callable[[ClientGroup, Context], RpcClient]
    check: Callable[[History, str | None], Verdict] | None = None
    final: Callable[[Sequence[Invocation]], list[Invocation]] | None = None
    converges: bool = False
    has_models: bool = False
    timeout_ns: int = 5 * SECOND
    model: str | None = None


_converging: Final = partial(MaelstromWorkload, final=operations.final_read, converges=True)


def _set(add: str, element: str, elements: str) -> MaelstromWorkload:
    client = partial(PlainClient, {add: element}, {"read": (elements, list)})
    return _converging(partial(operations.elements, add), client, lambda history, _: check_delivery(add, history))


def _check_counter(history: History, _: str | None) -> Verdict:
    verdict = FinalSums().check(history)
    if not isinstance(verdict, Refuted):
        return verdict
    quiescence = Quiescence(history)
    if any(each.action == "read" and not quiescence.is_final(each) for each in verdict.anomaly.operations):
        return replace(
            verdict, notes=(*verdict.notes, "Maelstrom checks only the final reads, and would not report this")
        )
    return verdict


def _counter(delta_min: int) -> MaelstromWorkload:
    client = partial(PlainClient, {"add": "delta"}, {"read": ("value", int)})
    return _converging(partial(operations.deltas, delta_min), client, _check_counter)


def _transactions(write: str, model: str) -> MaelstromWorkload:
    client = partial(TxnClient, reads_lists=write == "append")
    return MaelstromWorkload(partial(operations.transactions, write), client, has_models=True, model=model)


WORKLOADS: Final[Mapping[str, MaelstromWorkload]] = {
    "echo": MaelstromWorkload(
        operations.echoes,
        partial(PlainClient, {"echo": "echo"}, {"echo": ("echo", Any)}),
        lambda history, _: Echo().check(history),
    ),
    "unique-ids": MaelstromWorkload(
        operations.generates,
        partial(PlainClient, {}, {"generate": ("id", Any)}),
        lambda history, _: UniqueIds().check(history),
    ),
    "broadcast": _set("broadcast", "message", "messages"),
    "g-set": _set("add", "element", "value"),
    "g-counter": _counter(0),
    "pn-counter": _counter(-5),
    "lin-kv": MaelstromWorkload(
        operations.registers,
        LinKvClient,
        check_registers,
        has_models=True,
        timeout_ns=SECOND,
    ),
    "txn-list-append": _transactions("append", "list-append"),
    "txn-rw-register": _transactions("w", "rw-register"),
    "kafka": MaelstromWorkload(
        operations.logs,
        KafkaClient,
        lambda history, _: Logs(may_rebalance=False).check(history),
        operations.final_polls,
    ),
}


def workload_named(name: str) -> MaelstromWorkload:
    """Return the workload with this name.

    Raises:
        UsageError: There is no such workload.
    """
    if name not in WORKLOADS:
        raise no_such("workload", name, WORKLOADS)
    return WORKLOADS[name]
