"""Makes requests coincide, so that a node has goroutines to interleave even at a low rate."""

from __future__ import annotations

from collections.abc import Iterable

from msgspec.structs import replace

from ...plan import PlannedOperation
from ...randomness import SeededRng


def in_bursts(operations: Iterable[PlannedOperation], rng: SeededRng) -> list[PlannedOperation]:
    """Return the operations, half of those that follow another client's at the same node moved back to its time.

    The operations must be in order of time, and so is the result. Those of one node keep their order.
    """
    latest: dict[str, PlannedOperation] = {}
    result = []
    for operation in operations:
        previous = latest.get(operation.node, operation)
        joins = previous.client != operation.client and rng.happens(1, 2)
        latest[operation.node] = replace(operation, at_ns=previous.at_ns) if joins else operation
        result.append(latest[operation.node])
    return sorted(result, key=lambda operation: operation.at_ns)
