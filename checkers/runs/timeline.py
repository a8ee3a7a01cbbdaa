"""The timeline of a run: when each phase began, when and where faults were active, and when each node was down.

The history records phases as events of the process "phases", and faults as events of the process "nemesis". A fault
affects the targets that its event names until a matching `undo-...` event or the heal. A permanently crashed node
(`forsake`) stays down.

A partition names either directed links ("n1>n2") or sides. Nodes on no side form one more side. The history does not
record whether sides are cut in one direction only, so links between sides count as cut in both directions. Links within
a side are never cut.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from itertools import combinations, pairwise, permutations
from typing import Final, NamedTuple

from ...histories.event import PHASES, Event, Kind, Missing, Operation
from ...histories.evidence import Evidence
from ...histories.fault_traits import FaultTraits, traits_of
from ...histories.trace import LIFECYCLE, TRANSPORT
from ...histories.values import Value

FOREVER: Final = 2**63


class Period(NamedTuple):
    """A closed time interval."""

    begin_ns: int
    end_ns: int

    def overlaps(self, begin_ns: int, end_ns: int) -> bool:
        """Return whether this period overlaps the closed interval from `begin_ns` to `end_ns`."""
        return self.begin_ns <= end_ns and begin_ns <= self.end_ns


def is_during(operation: Operation, times: Iterable[Period]) -> bool:
    """Return whether the operation overlaps any of these periods."""
    end_ns = FOREVER if operation.completed_ns is None else operation.completed_ns
    return any(time.overlaps(operation.invoked_ns or 0, end_ns) for time in times)


class ActiveFault(NamedTuple):
    """The period in which a fault is active on one target: a node, a link, or the sides of a partition."""

    kind: str
    target: Value
    time: Period

    @property
    def traits(self) -> FaultTraits:
        """The effects of its kind."""
        return traits_of(self.kind)


class Partition(NamedTuple):
    """An interval during which the set of cut links is constant.

    Attributes:
        begin_ns: The start of the interval.
        end_ns: The end of the interval.
        links: The cut links, as (sender, receiver) pairs.
    """

    begin_ns: int
    end_ns: int
    links: frozenset[tuple[str, str]]

    def connected_majority(self, nodes: Sequence[str]) -> tuple[str, ...]:
        """Return a majority of the nodes with no cut link between them, or () if there is none."""
        majority_size = len(nodes) // 2 + 1
        return next((majority for majority in combinations(nodes, majority_size) if self._is_connected(majority)), ())

    def can_communicate(self, one: str, other: str) -> bool:
        """Return whether the link between two nodes works in both directions."""
        return (one, other) not in self.links and (other, one) not in self.links

    def reaches_majority(self, node: str, nodes: Sequence[str]) -> bool:
        """Return whether the node can communicate directly with a majority, counting itself."""
        return 2 * sum(self.can_communicate(node, other) for other in nodes) > len(nodes)

    def _is_connected(self, nodes: Collection[str]) -> bool:
        return not any(sender in nodes and receiver in nodes for sender, receiver in self.links)


@dataclass(frozen=True)
class Timeline:
    """The phases, faults and outages of one run. For a history without a trace, pass `Evidence(history)`."""

    evidence: Evidence

    @cached_property
    def events(self) -> Sequence[Event]:
        """The phase and fault events of the history."""
        return tuple(self.evidence.history.of("nemesis", PHASES))

    # --- phases

    @cached_property
    def phases(self) -> Mapping[str, Event]:
        """The event that begins each phase: `heal`, `quiet` and `final`."""
        return {event.action: event for event in self.evidence.history.of(PHASES)}

    def begin_ns(self, phase: str) -> int | None:
        """Return when a phase began, or None if the history does not record it."""
        return self.phases[phase].time if phase in self.phases else None

    @property
    def heal_ns(self) -> int | None:
        """The time at which all faults ended, or None if the history has no heal phase."""
        return self.begin_ns("heal")

    @cached_property
    def changed_ns(self) -> int:
        """The time of the last non-transport note. Messages that change nothing for long enough count as idle."""
        return next((note.time for note in reversed(self.evidence.trace) if note.kind not in TRANSPORT), 0)

    @cached_property
    def ended_ns(self) -> int:
        """The time of the last client event or node activity. It does not depend on whether messages were traced."""
        return max(int(self.evidence.history.columns.time.max(initial=0)), self.changed_ns)

    # --- faults

    @cached_property
    def faults(self) -> Sequence[ActiveFault]:
        """The active period of every fault on each of its targets, except for the passive ones."""
        faults: list[ActiveFault] = []
        start_times: dict[tuple[str, Value], list[int]] = {}
        for event in self.events:
            now_ns, kind = event.time or 0, event.action.removeprefix("undo-")
            keys = [(kind, target) for target in _targets(event.value)]
            if kind == "heal":
                keys = [key for key in start_times if key[0] != "forsake"]
            elif event.process == PHASES or traits_of(kind).is_passive:
                continue
            elif kind == event.action:
                for key in keys:
                    start_times.setdefault(key, []).append(now_ns)
                continue
            for key in keys:
                ending = start_times.pop(key, [])
                if kind not in {"heal", "crash"}:  # one restart ends all overlapping crashes of a node
                    ending, start_times[key] = ending[:1], ending[1:]
                faults += [ActiveFault(*key, Period(began_ns, now_ns)) for began_ns in ending]
        return faults + [
            ActiveFault(*key, Period(since_ns, FOREVER)) for key in start_times for since_ns in start_times[key]
        ]

    @property
    def permanently_crashed(self) -> frozenset[Value]:
        """The nodes that crashed permanently."""
        return frozenset(fault.target for fault in self.faults if fault.kind == "forsake")

    @cached_property
    def removed(self) -> frozenset[Value]:
        """The nodes that crashed permanently, were asked to leave, or were replaced after losing data."""
        leaving = {fault.target for fault in self.faults if fault.kind == "leave"}
        damaged = {fault.target for fault in self.faults if fault.kind in {"wipe", "rollback"}}
        return self.permanently_crashed | leaving | {node for node in damaged if self.is_dead(str(node))}

    def keeps_quorum(self) -> bool:
        """Return whether the running nodes are a majority of every configuration that may be in force.

        A membership change that was not acknowledged may or may not be in force, so the worse case counts. A node that
        was asked to leave runs until that is acknowledged, and must serve the configurations that still contain it.
        One whose request is still queued behind others is an ordinary member.
        """
        if not self.removed:
            return True
        leaving = {node for node in self.removed - self.permanently_crashed if not self.is_dead(str(node))}
        requests = list(self.evidence.history.of("operator"))
        queued = leaving - {event.value for event in requests if event.action == "leave"}
        members: set[object] = set(self.evidence.trace.nodes)
        for event in requests:
            if event.action == "join" and (event.kind is Kind.OK or event.value in self.removed - queued):
                members.add(event.value)
            elif event.action == "leave" and event.kind is Kind.OK:
                members.discard(event.value)
        return 2 * len(members - (self.removed - queued)) > len(members - (leaving - queued))

    def partitions(self, nodes: Collection[str], *, naming: str = "") -> Iterator[Partition]:
        """Yield the intervals in which links between these nodes are cut. An unhealed partition outlasts the history.

        Args:
            nodes: The nodes whose links are considered.
            naming: If given, consider only partitions that name this node or client.
        """
        faults = [
            ActiveFault(kind, target, Period(time.begin_ns, min(time.end_ns, self.ended_ns + 1)))
            for kind, target, time in self.faults
            if kind == "partition" and (not naming or naming in named_by(target))
        ]
        active: list[ActiveFault] = []
        faults.sort(key=lambda fault: fault.time, reverse=True)
        for begin_ns, end_ns in pairwise(sorted({at_ns for fault in faults for at_ns in fault.time})):
            active = [fault for fault in active if fault.time.end_ns > begin_ns]
            while faults and faults[-1].time.begin_ns <= begin_ns:
                active.append(faults.pop())
            links = frozenset(link for fault in active for link in _links(fault.target, nodes))
            if links:
                yield Partition(begin_ns, end_ns, links)

    # --- nodes

    @cached_property
    def halted(self) -> Mapping[str, Sequence[Period]]:
        """The periods in which a fault is known to have halted each node, according to the history."""
        periods: dict[str, list[Period]] = defaultdict(list)
        for fault in self.faults:
            if fault.traits.halts and isinstance(fault.target, str):
                periods[fault.target].append(fault.time)
        return periods

    @cached_property
    def down(self) -> Mapping[str, Sequence[Period]]:
        """The periods from each crash of a node to its restart, according to the trace."""
        periods: dict[str, list[Period]] = defaultdict(list)
        for note in self.evidence.trace.of_kind(*LIFECYCLE):
            times = periods[note.node]
            is_down = bool(times) and times[-1].end_ns == FOREVER
            if note.kind == "crash" and not is_down:
                times.append(Period(note.time, FOREVER))
            elif note.kind != "crash" and is_down:
                times[-1] = Period(times[-1].begin_ns, note.time)
        return periods

    def most_down(self, until_ns: int, *, ignored: Collection[str] = ()) -> int:
        """Return the largest number of nodes, other than `ignored`, that were down simultaneously up to `until_ns`."""
        down: set[str] = set()
        most = 0
        for note in self.evidence.trace.of_kind(*LIFECYCLE):
            if note.time <= until_ns and note.node not in ignored:
                down = down | {note.node} if note.kind == "crash" else down - {note.node}
                most = max(most, len(down))
        return most

    def is_dead(self, node: str) -> bool:
        """Return whether the node was down at the heal and never restarted."""
        return any(time.begin_ns <= (self.heal_ns or 0) and time.end_ns == FOREVER for time in self.down[node])


def named_by(target: Value) -> set[str]:
    """Return the names on the sides of a partition or at the ends of its link."""
    if isinstance(target, str):
        return set(target.split(">"))
    sides = target if isinstance(target, tuple) else ()
    return {name for side in sides if isinstance(side, tuple) for name in side if isinstance(name, str)}


def _targets(value: Value | Missing) -> Sequence[Value]:
    """Return the targets of a fault event: each name or link in a list, or else the value itself."""
    if isinstance(value, Missing):
        return (None,)
    return value if isinstance(value, tuple) and value and all(isinstance(name, str) for name in value) else (value,)


def _links(target: Value, nodes: Collection[str]) -> Iterable[tuple[str, str]]:
    """Return the links between `nodes` that a partition cuts."""
    if isinstance(target, str):
        sender, _, receiver = target.partition(">")
        return [(sender, receiver)] if sender in nodes and receiver in nodes else []
    sides = target if isinstance(target, tuple) else ()
    side_of = {name: number for number, side in enumerate(sides) if isinstance(side, tuple) for name in side}
    if not side_of:
        return []
    return [link for link in permutations(nodes, 2) if side_of.get(link[0], -1) != side_of.get(link[1], -1)]
