"""Polls of values that cannot have been committed yet, in Kafka-style logs.

A transaction commits before any poll returns one of its values, and an operation that has completed precedes those that
are invoked later. A cycle of these two relations is Adya's G1c, with real-time edges and without write dependencies.
Kafka does not isolate writes, so cycles with write dependencies are allowed.

Cost: O(n log n + p) for n operations and p polled values.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import pairwise

lazy import networkx as nx

from ...histories.event import Operation
from ...histories.history import History
from ...histories.values import identity, to_json
from ..graphs import topological_sort
from ..grouping import group_by
from .invariant import endpoints
from .log_records import LogTransaction, LogViolation, Polled, TopicLog


def cycle_violations(
    history: History, txns: Sequence[LogTransaction], logs: Mapping[str, TopicLog]
) -> Iterator[LogViolation]:
    """Yield the polls that completed before their value was sent, and one longer cycle if there is any."""
    has_real_time = history.header.has_real_time
    reads: dict[tuple[int, int], Polled] = {}  # by the invocations of the sender and the poller
    for transaction in txns:
        for polled in transaction.polled:
            attempts = logs[polled.key].attempts.get(identity(polled.value), ())
            if attempts and has_real_time and all(polled.by.precedes(each.by) for each in attempts):
                headline = f"{to_json(polled.value)} was polled from {polled.key} before it was sent:"
                yield LogViolation("future-read", headline, (polled.by, attempts[0].by))
            elif len(attempts) == 1 and attempts[0].by is not polled.by:
                reads.setdefault((attempts[0].by.invocation, polled.by.invocation), polled)
    if has_real_time and not any(each.sent and each.polled for each in txns):
        return  # real time is an interval order, so every cycle then has a poll that precedes its send
    operations = {each.operation.invocation: each.operation for each in txns}
    timelines = group_by(operations.values(), lambda each: None if has_real_time else each.process)
    order = (edge for timeline in timelines.values() for edge in _order_edges(timeline))
    if cycle := _find_cycle([*reads, *order]):
        on_cycle = (reads[edge] for edge in pairwise([*cycle, cycle[0]]) if edge in reads)
        values = ", ".join(f"{to_json(each.value)} in log {each.key}" for each in on_cycle)
        headline = (
            f"These operations depend on each other in a cycle, so a value was polled before its commit ({values}):"
        )
        yield LogViolation("cyclic-read", headline, [operations[vertex] for vertex in cycle if vertex >= 0])


def _order_edges(operations: Sequence[Operation]) -> Iterator[tuple[int, int]]:
    """Yield O(n) edges whose paths give the order of the operations. A negative vertex is the instant of a completion."""
    latest = None
    for is_invocation, operation in endpoints(operations):
        vertex = operation.invocation if is_invocation else -1 - operation.invocation
        if latest is not None:
            yield latest, vertex
        if not is_invocation:
            yield operation.invocation, vertex
            latest = vertex


def _find_cycle(edges: Iterable[tuple[int, int]]) -> list[int]:
    """Return the vertices of a cycle that is the shortest through one of its edges, or nothing if there is no cycle."""
    successors = defaultdict[int, list[int]](list)
    for before, after in edges:
        successors[before].append(after)
    _, remaining = topological_sort(successors)
    if not remaining:
        return []
    graph = nx.DiGraph((before, after) for before in remaining for after in successors[before])
    component = min((each for each in nx.strongly_connected_components(graph) if len(each) > 1), key=len)
    after = min(vertex for vertex in component if vertex >= 0)
    before = next(vertex for vertex in graph.predecessors(after) if vertex in component)
    cycle: list[int] = nx.shortest_path(graph, after, before)
    return cycle
