"""The performance figures of a run, as Maelstrom defines them: messages per operation and stable latencies.

See docs/reference/maelstrom.md.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterator, Sequence
from typing import Any, Final

from ...checkers.convergence.collection import successful_reads
from ...checkers.invariants.set_timelines import last_reads_without
from ...histories.event import Kind, Operation
from ...histories.history import History
from ...histories.values import identity
from ...impl.node import MS
from ..simulator.run import Run

ADD_ACTIONS: Final = {"broadcast": "broadcast", "g-set": "add"}
"""The action that adds an element, for each workload that has stable latencies."""

PERCENTILES: Final = (0, 50, 95, 99, 100)


def measure_run(run: Run) -> dict[str, Any]:
    """Return the figures as JSON fields. A figure that the run does not define is None."""
    history, add = run.evidence.history, ADD_ACTIONS.get(run.plan.workload)
    operations = len(history.operations)
    latencies = sorted(stable_latencies_ms(history, add)) if add else []
    return {
        "server_messages": run.server_messages,
        "server_messages_per_operation": run.server_messages / operations if operations else None,
        "stable_latencies_ms": _quantiles(latencies) if latencies else None,
    }


def stable_latencies_ms(history: History, add: str) -> Iterator[int]:
    """Yield the stable latency of each element that the last read returned, in whole milliseconds.

    Source: Jepsen's `set-full` checker. An element is known when its add or a read that returns it first completes. Its
    latency is the time from then until just after the invocation of the last read, at any node, that lacks it.

    Cost: O(n log n + e) for n operations and e elements in all results.
    """
    reads = successful_reads([each for each in history.operations if each.action == "read"], history)
    known_ns: dict[Hashable, int] = {}
    for read in sorted(reads, key=lambda each: _completed_ns(each.operation)):
        known_ns |= dict.fromkeys(read.shown.difference(known_ns), _completed_ns(read.operation))
    stable = reads[-1].shown if reads else frozenset()
    stable_ns = {element: (read.invoked_ns or 0) + 1 for element, read in last_reads_without(reads).items()}
    for operation in history.operations:
        if operation.action == add and (element := identity(operation.argument)) in stable:
            since_ns = known_ns[element]
            if operation.outcome is Kind.OK:
                since_ns = min(since_ns, _completed_ns(operation))
            yield max(0, stable_ns.get(element, 0) - since_ns) // MS


def _completed_ns(operation: Operation) -> int:
    assert operation.completed_ns is not None, "the simulator records the time of every completion"
    return operation.completed_ns


def _quantiles(ordered: Sequence[int]) -> dict[str, int]:
    return {f"{each / 100:g}": ordered[min(len(ordered) - 1, len(ordered) * each // 100)] for each in PERCENTILES}
