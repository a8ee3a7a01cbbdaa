"""Classifies each request of a history by its outcome, its response time and its side of a partition."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final, Literal, NamedTuple, TypeAlias

from ...histories.event import Kind, Operation, Process
from ...histories.evidence import Evidence
from ...histories.history import History
from ...histories.session_names import client_of_session
from ..grouping import group_by
from .timeline import FOREVER, ActiveFault, Partition, Period, Timeline, named_by
from .unknown_faults import possible_halts

RequestOutcome: TypeAlias = Literal[
    "answered", "late", "refused", "unanswered", "given-up", "not-due", "down", "cut-off"
]
"""The outcome of a request, relative to a response time bound.

- `answered`: succeeded within the bound.
- `late`: succeeded after the bound.
- `refused`: failed.
- `unanswered`: got no response within the bound.

The remaining outcomes do not count against availability:

- `given-up`: the client stopped waiting before the bound.
- `not-due`: the history ended before the bound.
- `down`: the node was down for part of the time.
- `cut-off`: a partition separated the client from the node.
"""

UNAVAILABLE_OUTCOMES: Final = frozenset({"late", "refused", "unanswered"})
"""The outcomes that violate availability."""


class NodeRequest(NamedTuple):
    """An operation, viewed as a request to one node.

    Attributes:
        operation: The operation.
        node: The node that it was sent to.
        outcome: The outcome of the request.
        waited_ns: How long the client waited, until completion or at most the bound.
        cut: The index of the partition during which it was invoked, or None if there was none.
        side: The nodes reachable from `node`, including itself. All nodes if there was no partition.
        possible_halts: For a request that counts against availability, the faults with unknown effects that were
            active on the node while the client waited.
    """

    operation: Operation
    node: str
    outcome: RequestOutcome
    waited_ns: int
    cut: int | None
    side: tuple[str, ...]
    possible_halts: tuple[ActiveFault, ...] = ()


class Row(NamedTuple):
    """Statistics of the requests to one side of one partition, or of those outside any partition if `cut` is None.

    Attributes:
        cut: The index of the partition, or None.
        side: The nodes on this side of the partition.
        begin_ns: The start of the partition, or 0 if `cut` is None.
        end_ns: The end of the partition, or 0 if `cut` is None.
        asked: The number of requests that required a response: those answered, late, refused or unanswered.
        answered: The number of those that succeeded within the bound.
        fates: The number of requests with each outcome.
        median_ns: The median response time of the answered requests, or None if there are none.
        longest_ns: Their longest response time, or None if there are none.
    """

    cut: int | None
    side: tuple[str, ...]
    begin_ns: int
    end_ns: int
    asked: int
    answered: int
    fates: Mapping[RequestOutcome, int]
    median_ns: int | None
    longest_ns: int | None

    @property
    def share(self) -> float | None:
        """The fraction `answered / asked`, or None if no request required a response."""
        return self.answered / self.asked if self.asked else None

    def to_json(self) -> dict[str, Any]:
        """Return the row as a JSON object."""
        return {**self._asdict(), "side": list(self.side), "fates": dict(self.fates), "share": self.share}


@dataclass(frozen=True)
class RequestTable:
    """The classified requests of a history, with statistics for each side of each partition.

    Attributes:
        requests: The operations that have a node and an invocation time, in invocation order.
        cuts: The partitions.
        unplaced: The number of operations that lack a node or an invocation time.
    """

    requests: Sequence[NodeRequest]
    cuts: Sequence[Partition]
    unplaced: int = 0

    @property
    def rows(self) -> tuple[Row, ...]:
        """The statistics, ordered by partition and side. Requests outside any partition come first."""
        groups = group_by(self.requests, lambda request: (-1 if request.cut is None else request.cut, request.side))
        return tuple(self._row(groups[place]) for place in sorted(groups))

    def _row(self, requests: Sequence[NodeRequest]) -> Row:
        first = requests[0]
        partition = None if first.cut is None else self.cuts[first.cut]
        outcome_counts = Counter(request.outcome for request in requests)
        response_times_ns = sorted(request.waited_ns for request in requests if request.outcome == "answered")
        return Row(
            cut=first.cut,
            side=first.side,
            begin_ns=0 if partition is None else partition.begin_ns,
            end_ns=0 if partition is None else partition.end_ns,
            asked=len(response_times_ns) + sum(request.outcome in UNAVAILABLE_OUTCOMES for request in requests),
            answered=len(response_times_ns),
            fates=dict(sorted(outcome_counts.items())),
            median_ns=response_times_ns[(len(response_times_ns) - 1) // 2] if response_times_ns else None,
            longest_ns=response_times_ns[-1] if response_times_ns else None,
        )


def classify_requests(history: History, *, bound_ns: int, nodes: Sequence[str] = ()) -> RequestTable:
    """Classify each request by whether it succeeded within the bound.

    Takes O(n log n) time for n events, plus O(n) per side of a partition.

    Args:
        history: Operations with nodes and times, and faults as events of the process `nemesis`.
        bound_ns: The maximum response time.
        nodes: All nodes. By default, those named by operations and partitions.
    """
    timeline = Timeline(Evidence(history))
    all_nodes = tuple(nodes) or _nodes(timeline)
    partitions = [*timeline.partitions(all_nodes)]
    sides = [_sides(partition, all_nodes) for partition in partitions]
    halts = possible_halts(timeline, all_nodes)
    disconnected: dict[tuple[Process, str], Sequence[Period]] = {}
    requests: list[NodeRequest] = []
    unplaced, partition_index = 0, 0
    operations = [each for each in history.operations if each.invoked_ns is not None]
    for operation in sorted(operations, key=lambda each: each.invoked_ns or 0):
        began, node = operation.invoked_ns or 0, operation.node
        if node is None:
            unplaced += 1
            continue
        while partition_index < len(partitions) and partitions[partition_index].end_ns <= began:
            partition_index += 1
        is_partitioned = partition_index < len(partitions) and partitions[partition_index].begin_ns <= began
        link = client_of_session(operation.session), node
        if link not in disconnected:
            disconnected[link] = _disconnected_periods(*link, timeline)
        outcome, waited_ns = _classify(
            operation, bound_ns, timeline.ended_ns, timeline.halted[node], disconnected[link]
        )
        side = sides[partition_index].get(node, (node,)) if is_partitioned else all_nodes
        active: tuple[ActiveFault, ...] = ()
        if outcome in UNAVAILABLE_OUTCOMES:  # A recorded history may have thousands of unknown faults.
            active = tuple(
                each for each in halts if each.target == node and each.time.overlaps(began + 1, began + waited_ns)
            )
        requests.append(
            NodeRequest(operation, node, outcome, waited_ns, partition_index if is_partitioned else None, side, active)
        )
    return RequestTable(requests, partitions, unplaced + len(history.operations) - len(operations))


def _classify(
    operation: Operation, bound_ns: int, end_ns: int, halted: Sequence[Period], disconnected: Sequence[Period]
) -> tuple[RequestOutcome, int]:
    """Return the outcome of a request and how long the client waited."""
    began = operation.invoked_ns or 0
    ended = FOREVER if operation.completed_ns is None else operation.completed_ns
    waited_ns = min(ended - began, bound_ns, max(0, end_ns - began))
    if operation.outcome is Kind.OK and ended - began <= bound_ns:
        return "answered", waited_ns
    until = min(ended, began + bound_ns)
    if any(time.overlaps(began + 1, until) for time in halted):  # a node that restarts at the invocation must respond
        return "down", waited_ns
    if any(time.overlaps(began + 1, until) for time in disconnected):
        return "cut-off", waited_ns
    if operation.outcome is Kind.FAIL:
        return "refused", waited_ns
    if min(ended, end_ns) < began + bound_ns:
        return ("not-due" if ended > end_ns else "given-up"), waited_ns
    return ("late" if operation.outcome is Kind.OK else "unanswered"), waited_ns


def _disconnected_periods(session: Process, node: str, timeline: Timeline) -> Sequence[Period]:
    """Return the periods in which the session's client (c0, c1, ...) was partitioned from the node.

    A client is affected only by partitions that name it.
    """
    client = f"c{session}"
    return [
        Period(partition.begin_ns, partition.end_ns) for partition in timeline.partitions((client, node), naming=client)
    ]


def _nodes(timeline: Timeline) -> tuple[str, ...]:
    """Return the nodes named by operations or by the sides or links of partitions."""
    addressed = {operation.node for operation in timeline.evidence.history.operations if operation.node is not None}
    return tuple(
        sorted(addressed.union(*(named_by(each.target) for each in timeline.faults if each.kind == "partition")))
    )


def _sides(partition: Partition, nodes: Sequence[str]) -> dict[str, tuple[str, ...]]:
    """Map each node to its connected component, using only links that work in both directions."""
    side_of: dict[str, tuple[str, ...]] = {}
    for node in nodes:
        if node not in side_of:
            reached, frontier = {node}, [node]
            while frontier:
                current = frontier.pop()
                neighbors = [
                    other for other in nodes if other not in reached and partition.can_communicate(current, other)
                ]
                reached.update(neighbors)
                frontier += neighbors
            side = tuple(other for other in nodes if other in reached)
            side_of |= dict.fromkeys(side, side)
    return side_of
