"""The timeline of one run: when its phases began, which faults were in force where, and when each node was down.

The history tells of phases by the process "phases", and of faults by the process "nemesis": what an event names is hit from
then on, until the event `undo-...` names it again, or the heal. Who is forsaken stays down. Of a partition it names links,
each in one direction ("n1>n2"), or sides; whoever is on none of them is on one more. Whether sides are cut in one direction
only is not told: links in both directions count as hit, those within a side never.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from itertools import combinations, pairwise, permutations
from typing import Final, NamedTuple

from ...histories.event import PHASES, Event, Missing, Operation
from ...histories.evidence import Evidence
from ...histories.trace import LIFECYCLE, TRANSPORT
from ...histories.values import Value

FOR_EVER: Final = 2**63

HALTING: Final = frozenset({"crash", "crash-loop", "pause", "forsake"})
"""Faults in which a node handles nothing."""


class Period(NamedTuple):
    """A time from one moment to another, both included."""

    begin_ns: int
    end_ns: int

    def meets(self, begin_ns: int, end_ns: int) -> bool:
        """Whether it has a moment in common with that time."""
        return self.begin_ns <= end_ns and begin_ns <= self.end_ns


def is_during(operation: Operation, times: Iterable[Period]) -> bool:
    """Whether an operation was under way in one of these times."""
    end_ns = FOR_EVER if operation.completed_ns is None else operation.completed_ns
    return any(time.meets(operation.invoked_ns or 0, end_ns) for time in times)


class InForce(NamedTuple):
    """A fault at one of those that it hit: a node, a link, or the sides of a partition."""

    kind: str
    target: Value
    time: Period


class Partition(NamedTuple):
    """A time in which partitions hit the same links.

    Attributes:
        begin_ns, end_ns: from when to when.
        links: the links between nodes that they hit, each in one direction.
    """

    begin_ns: int
    end_ns: int
    links: frozenset[tuple[str, str]]

    def connected_majority(self, nodes: Sequence[str]) -> tuple[str, ...]:
        """More than half of the nodes, with no link between them hit; nobody where there is no such set."""
        smallest = len(nodes) // 2 + 1
        return next((found for found in combinations(nodes, smallest) if self._is_connected(found)), ())

    def can_talk(self, one: str, other: str) -> bool:
        """Whether nothing hits the links between the two, in either direction."""
        return (one, other) not in self.links and (other, one) not in self.links

    def is_in_touch(self, node: str, nodes: Sequence[str]) -> bool:
        """Whether it can talk with so many others that they are more than half with it."""
        return 2 * sum(self.can_talk(node, other) for other in nodes) > len(nodes)

    def _is_connected(self, nodes: Collection[str]) -> bool:
        return not any(sender in nodes and receiver in nodes for sender, receiver in self.links)


@dataclass(frozen=True)
class Timeline:
    """What happened when in one run; whoever has a history alone asks about `Evidence(history)`."""

    evidence: Evidence

    @cached_property
    def events(self) -> Sequence[Event]:
        """What the history tells of phases and faults."""
        return tuple(self.evidence.history.of("nemesis", PHASES))

    # --- phases

    @cached_property
    def phases(self) -> Mapping[str, Event]:
        """The events by which phases begin: `heal`, `quiet`, `final`."""
        return {event.action: event for event in self.events if event.process == PHASES}

    def begin_ns(self, phase: str) -> int | None:
        """When a phase began, if the history says so."""
        return self.phases[phase].time if phase in self.phases else None

    @property
    def heal_ns(self) -> int | None:
        """When all faults ended."""
        return self.begin_ns("heal")

    @cached_property
    def changed_ns(self) -> int:
        """When a node last noted something. A message that changes nothing for long enough will not change anything."""
        return next((note.time for note in reversed(self.evidence.trace) if note.kind not in TRANSPORT), 0)

    @cached_property
    def ended_ns(self) -> int:
        """The last time at which a client saw or a node did anything: the same whether messages were noted or not."""
        return max(int(self.evidence.history.columns.time.max(initial=0)), self.changed_ns)

    # --- faults

    @cached_property
    def faults(self) -> Sequence[InForce]:
        """Every fault at each of those that it hit."""
        found: list[InForce] = []
        begun: dict[tuple[str, Value], list[int]] = {}
        for event in self.events:
            now_ns, kind = event.time or 0, event.action.removeprefix("undo-")
            places = [(kind, target) for target in _targets(event.value)]
            if kind == "heal":
                places = [place for place in begun if place[0] != "forsake"]
            elif event.process == PHASES:
                continue
            elif kind == event.action:
                for place in places:
                    begun.setdefault(place, []).append(now_ns)
                continue
            for place in places:
                since = begun.pop(place, [])
                if kind not in {"heal", "crash"}:  # who starts again is up, however often it was to crash
                    since, begun[place] = since[:1], since[1:]
                found += [InForce(*place, Period(began_ns, now_ns)) for began_ns in since]
        return found + [InForce(*place, Period(since_ns, FOR_EVER)) for place in begun for since_ns in begun[place]]

    @property
    def forsaken(self) -> frozenset[Value]:
        """The nodes that are dead for ever."""
        return frozenset(fault.target for fault in self.faults if fault.kind == "forsake")

    def partitions(self, nodes: Collection[str], *, naming: str = "") -> Iterator[Partition]:
        """The times in which partitions hit links between these nodes; one that nothing ends lasts beyond the record.

        Args:
            nodes: whose links count.
            naming: only partitions that name this one count, if given.
        """
        hits = [
            InForce(kind, target, Period(time.begin_ns, min(time.end_ns, self.ended_ns + 1)))
            for kind, target, time in self.faults
            if kind == "partition" and (not naming or naming in named_by(target))
        ]
        in_force: list[InForce] = []
        hits.sort(key=lambda hit: hit.time, reverse=True)
        for begin_ns, end_ns in pairwise(sorted({at_ns for hit in hits for at_ns in hit.time})):
            in_force = [hit for hit in in_force if hit.time.end_ns > begin_ns]
            while hits and hits[-1].time.begin_ns <= begin_ns:
                in_force.append(hits.pop())
            links = frozenset(link for hit in in_force for link in _links(hit.target, nodes))
            if links:
                yield Partition(begin_ns, end_ns, links)

    # --- nodes

    @cached_property
    def halted(self) -> Mapping[str, Sequence[Period]]:
        """When a fault kept each node from handling anything, as the history tells it."""
        found: dict[str, list[Period]] = defaultdict(list)
        for fault in self.faults:
            if fault.kind in HALTING and isinstance(fault.target, str):
                found[fault.target].append(fault.time)
        return found

    @cached_property
    def down(self) -> Mapping[str, Sequence[Period]]:
        """When each node was down, as the trace tells it: from a crash until it started again."""
        found: dict[str, list[Period]] = defaultdict(list)
        for note in self.evidence.trace.of_kind(*LIFECYCLE):
            times = found[note.node]
            is_down = bool(times) and times[-1].end_ns == FOR_EVER
            if note.kind == "crash" and not is_down:
                times.append(Period(note.time, FOR_EVER))
            elif note.kind != "crash" and is_down:
                times[-1] = Period(times[-1].begin_ns, note.time)
        return found

    def most_down(self, until_ns: int) -> int:
        """How many nodes were down at the same time, at most, until then."""
        down: set[str] = set()
        most = 0
        for note in self.evidence.trace.of_kind(*LIFECYCLE):
            if note.time <= until_ns:
                down = down | {note.node} if note.kind == "crash" else down - {note.node}
                most = max(most, len(down))
        return most

    def is_dead(self, node: str) -> bool:
        """Whether a node has been down since the heal or before, for ever."""
        return any(time.begin_ns <= (self.heal_ns or 0) and time.end_ns == FOR_EVER for time in self.down[node])


def named_by(target: Value) -> set[str]:
    """Who is on the sides of a partition, or at the ends of its link."""
    if isinstance(target, str):
        return set(target.split(">"))
    sides = target if isinstance(target, tuple) else ()
    return {name for side in sides if isinstance(side, tuple) for name in side if isinstance(name, str)}


def _targets(value: Value | Missing) -> Sequence[Value]:
    """What a fault of this value hits: each name or link that it lists, or whatever else it says."""
    if isinstance(value, Missing):
        return (None,)
    return value if isinstance(value, tuple) and value and all(isinstance(name, str) for name in value) else (value,)


def _links(target: Value, nodes: Collection[str]) -> Iterable[tuple[str, str]]:
    """The links between nodes that a partition hits."""
    if isinstance(target, str):
        sender, _, receiver = target.partition(">")
        return [(sender, receiver)] if sender in nodes and receiver in nodes else []
    sides = target if isinstance(target, tuple) else ()
    side_of = {name: number for number, side in enumerate(sides) if isinstance(side, tuple) for name in side}
    if not side_of:
        return []
    return [link for link in permutations(nodes, 2) if side_of.get(link[0], -1) != side_of.get(link[1], -1)]
