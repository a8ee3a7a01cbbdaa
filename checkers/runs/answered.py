"""Who was answered, on which side of which partition, and how soon: a table of all requests of a history."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final, Literal, NamedTuple, TypeAlias

from ...histories.event import Kind, Operation, Process
from ...histories.evidence import Evidence
from ...histories.history import History
from ..grouping import grouped
from .timeline import FOR_EVER, Partition, Period, Timeline, named_by

Fate: TypeAlias = Literal["answered", "late", "refused", "unanswered", "given-up", "not-due", "down", "cut-off"]
"""What became of a request.

`answered` ok within the bound; `late`: answered ok after it; `refused`: failed; `unanswered`: nothing but silence until the
bound had passed. Four fates owe nothing, or not yet: `given-up`, nobody waited until the bound; `not-due`, the record ended
before; `down`, the node was down for a part of the time; `cut-off`, a partition stood between the client and its node.
"""

DENIED: Final = frozenset({"late", "refused", "unanswered"})
"""The fates that an available system never lets a request have."""


class NodeRequest(NamedTuple):
    """An operation as a request to a node.

    Attributes:
        operation: that operation.
        node: whom it was sent to.
        fate: what became of it.
        waited_ns: for how long, until its end or the bound.
        cut: the number of the partition, from 0, in which it was invoked, if there was one.
        side: the nodes that its node could talk with, itself included; all of them where there was none.
    """

    operation: Operation
    node: str
    fate: Fate
    waited_ns: int
    cut: int | None
    side: tuple[str, ...]


class Row(NamedTuple):
    """How the requests to one side of one partition fared, or, with `cut` None, those outside of partitions.

    Attributes:
        cut, side: as in `NodeRequest`.
        begin_ns, end_ns: from when to when the partition acted; 0 and 0 outside.
        asked: how many requests were owed an answer: those with the fates answered, late, refused and unanswered.
        answered: how many of them got it.
        fates: how many requests had each fate.
        median_ns, longest_ns: how long the answered ones waited; None where there is none.
    """

    cut: int | None
    side: tuple[str, ...]
    begin_ns: int
    end_ns: int
    asked: int
    answered: int
    fates: Mapping[Fate, int]
    median_ns: int | None
    longest_ns: int | None

    @property
    def share(self) -> float | None:
        """The part of those asked that was answered, from 0 to 1."""
        return self.answered / self.asked if self.asked else None

    def to_json(self) -> dict[str, Any]:
        """The row as JSON values."""
        return {**self._asdict(), "side": list(self.side), "fates": dict(self.fates), "share": self.share}


@dataclass(frozen=True)
class Answered:
    """Who was answered: the requests of a history, and a row for each side of each partition.

    Attributes:
        requests: all operations that say which node they were sent to and when, in order.
        cuts: the partitions.
        unplaced: how many operations do not say.
    """

    requests: Sequence[NodeRequest]
    cuts: Sequence[Partition]
    unplaced: int = 0

    @property
    def rows(self) -> tuple[Row, ...]:
        """Outside of partitions first, then partition by partition, side by side."""
        groups = grouped(self.requests, lambda request: (-1 if request.cut is None else request.cut, request.side))
        return tuple(self._row(groups[place]) for place in sorted(groups))

    def _row(self, requests: Sequence[NodeRequest]) -> Row:
        first = requests[0]
        cut = None if first.cut is None else self.cuts[first.cut]
        fates = Counter(request.fate for request in requests)
        waits = sorted(request.waited_ns for request in requests if request.fate == "answered")
        return Row(
            cut=first.cut,
            side=first.side,
            begin_ns=0 if cut is None else cut.begin_ns,
            end_ns=0 if cut is None else cut.end_ns,
            asked=len(waits) + sum(request.fate in DENIED for request in requests),
            answered=len(waits),
            fates=dict(sorted(fates.items())),
            median_ns=waits[(len(waits) - 1) // 2] if waits else None,
            longest_ns=waits[-1] if waits else None,
        )


def answered(history: History, *, bound_ns: int, nodes: Sequence[str] = ()) -> Answered:
    """Who was answered within the bound. O(n log n) for n events, and n times the number of partitions' sides.

    Args:
        history: operations that name their node and have times; faults as events of the process `nemesis`.
        bound_ns: how long an answer may take.
        nodes: all nodes; by default those that operations and partitions name.
    """
    timeline = Timeline(Evidence(history))
    everyone = tuple(nodes) or _nodes(timeline)
    found = [*timeline.partitions(everyone)]
    sides = [_sides(cut, everyone) for cut in found]
    apart: dict[tuple[Process, str], Sequence[Period]] = {}
    requests: list[NodeRequest] = []
    unplaced, at = 0, 0
    operations = [each for each in history.operations if each.invoked_ns is not None]
    for operation in sorted(operations, key=lambda each: each.invoked_ns or 0):
        began, node = operation.invoked_ns or 0, operation.node
        if node is None:
            unplaced += 1
            continue
        while at < len(found) and found[at].end_ns <= began:
            at += 1
        inside = at < len(found) and found[at].begin_ns <= began
        link = operation.session, node
        if link not in apart:
            apart[link] = _apart(*link, timeline)
        fate, waited_ns = _fate(operation, bound_ns, timeline.ended_ns, timeline.halted[node], apart[link])
        side = sides[at].get(node, (node,)) if inside else everyone
        requests.append(NodeRequest(operation, node, fate, waited_ns, at if inside else None, side))
    return Answered(requests, found, unplaced + len(history.operations) - len(operations))


def _fate(
    operation: Operation, bound_ns: int, end_ns: int, halted: Sequence[Period], apart: Sequence[Period]
) -> tuple[Fate, int]:
    """What became of a request, and how long it waited."""
    began = operation.invoked_ns or 0
    ended = FOR_EVER if operation.completed_ns is None else operation.completed_ns
    waited_ns = min(ended - began, bound_ns, max(0, end_ns - began))
    if operation.outcome is Kind.OK and ended - began <= bound_ns:
        return "answered", waited_ns
    until = min(ended, began + bound_ns)
    if any(time.meets(began + 1, until) for time in halted):  # who is back when it is asked owes an answer
        return "down", waited_ns
    if any(time.meets(began + 1, until) for time in apart):
        return "cut-off", waited_ns
    if operation.outcome is Kind.FAIL:
        return "refused", waited_ns
    if min(ended, end_ns) < began + bound_ns:
        return ("not-due" if ended > end_ns else "given-up"), waited_ns
    return ("late" if operation.outcome is Kind.OK else "unanswered"), waited_ns


def _apart(session: Process, node: str, timeline: Timeline) -> Sequence[Period]:
    """When this session, called c0, c1, ... there, could not talk with that node; who is not named can talk."""
    client = f"c{session}"
    return [Period(cut.begin_ns, cut.end_ns) for cut in timeline.partitions((client, node), naming=client)]


def _nodes(timeline: Timeline) -> tuple[str, ...]:
    """Those that operations and the sides or links of partitions name."""
    asked = {operation.node for operation in timeline.evidence.history.operations if operation.node is not None}
    return tuple(sorted(asked.union(*(named_by(each.target) for each in timeline.faults if each.kind == "partition"))))


def _sides(cut: Partition, nodes: Sequence[str]) -> dict[str, tuple[str, ...]]:
    """By node: those that it can reach, over links that are hit in neither direction."""
    side_of: dict[str, tuple[str, ...]] = {}
    for node in nodes:
        if node not in side_of:
            reached, frontier = {node}, [node]
            while frontier:
                near = frontier.pop()
                fresh = [other for other in nodes if other not in reached and cut.can_talk(near, other)]
                reached.update(fresh)
                frontier += fresh
            side = tuple(other for other in nodes if other in reached)
            side_of |= dict.fromkeys(side, side)
    return side_of
