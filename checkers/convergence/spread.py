"""Eventual delivery to every replica, judged from what replicas took in and from a quiescence that the history declares."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterator, Mapping
from dataclasses import dataclass
from operator import attrgetter
from typing import Any, NamedTuple

from ...histories.event import Kind, Operation
from ...histories.evidence import Evidence
from ...histories.trace import Note, Trace
from ...histories.values import Value, identity, to_json
from ..runs.notes import merged_updates, milliseconds
from ..runs.timeline import Timeline
from ..verdict import Anomaly, Refuted, Undecided, Upheld, Verdict
from .quiescence import DECLARED, Quiescence
from .states import Sums


class DueUpdate(NamedTuple):
    """An update that every replica has to have taken in.

    Attributes:
        update: its id.
        first: the note of the replica that took it in first; None when nobody did.
        operation: what was acknowledged, if it was.
    """

    update: Value
    first: Note | None
    operation: Operation | None


@dataclass(frozen=True, kw_only=True)
class TakenInEverywhere:
    """When the final phase begins, every replica has taken in each update that was acknowledged, or that any replica had.

    Updates that replicas first took in after the quiet phase had begun, or less than the bound before the final phase, are
    left aside, and so are replicas that have been dead since before the heal. O(notes + updates times replicas).

    Attributes:
        bound_ns: how long that may take, from the heal on.
        updates: the actions that make updates.
        name_of: the id of the update that an acknowledged operation made.
    """

    bound_ns: int = 0
    updates: tuple[str, ...] = ("add",)
    name_of: Callable[[Operation], Any] = attrgetter("argument")

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """The verdict."""
        updates = [operation for operation in evidence.history.operations if operation.action in self.updates]
        restless = Quiescence(evidence.history).restless(updates)
        timeline = Timeline(evidence)
        heal, quiet, final = map(timeline.begin_ns, DECLARED)
        reason = restless or "the phases have no times, which notes have"
        if restless or heal is None or quiet is None or final is None:
            return Undecided(reason, checker="taken-in-everywhere")
        if final - heal < self.bound_ns:
            reason = f"the final phase begins {milliseconds(final - heal)} after the heal, and there are {milliseconds(self.bound_ns)} to converge"
            return Undecided(reason, checker="taken-in-everywhere")
        trace = Trace((note for note in evidence.trace if note.time <= final), nodes=evidence.trace.nodes)
        acknowledged = {identity(self.name_of(each)): each for each in updates if each.outcome is Kind.OK}
        dues = list(self._dues(trace, min(quiet, final - self.bound_ns), acknowledged))
        if not dues or not trace.of_kind("merged"):
            return Undecided("no replica noted what it took in", is_vacuous=True, checker="taken-in-everywhere")
        return _judge(dues, trace, timeline, final)

    def _dues(self, trace: Trace, until_ns: int, acknowledged: Mapping[Hashable, Operation]) -> Iterator[DueUpdate]:
        first: dict[Hashable, tuple[Value, Note]] = {}
        for note in trace.of_kind("merged"):
            for update in merged_updates(note):
                first.setdefault(identity(update), (update, note))
        for name, (update, note) in first.items():
            if note.time <= until_ns:
                yield DueUpdate(update, note, acknowledged.get(name))
        for name, operation in acknowledged.items():
            if name not in first:
                yield DueUpdate(self.name_of(operation), None, operation)


@dataclass(frozen=True)
class WithinSomeBound:
    """Whether updates come to every replica within one of these bounds, counted from the first replica that has them.

    Refuted by an update that takes longer than the largest, and so than any. What does not come everywhere has no time.
    """

    bounds_ns: tuple[int, ...]

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """The verdict."""
        came: dict[Hashable, dict[str, Note]] = {}
        for note in evidence.trace.of_kind("merged"):
            for update in merged_updates(note):
                came.setdefault(identity(update), {}).setdefault(note.node, note)
        everywhere = [list(notes.values()) for notes in came.values() if len(notes) == len(evidence.trace.nodes)]
        waits = [(notes[0], notes[-1]) for notes in everywhere]
        if not waits:
            return Undecided("no update came to every replica", is_vacuous=True, checker="within-some-bound")
        first, last = max(waits, key=lambda ends: ends[1].time - ends[0].time)
        took_ns = last.time - first.time
        about: dict[str, Any] = {"checker": "within-some-bound", "evidence": {"took_ns": took_ns}}
        if took_ns <= max(self.bounds_ns):
            return Upheld(**about)
        bounds = ", ".join(map(milliseconds, self.bounds_ns))
        story = (
            f"{first.node} had taken in an update at {milliseconds(first.time)}",
            f"The last of the others, {last.node}, had it at {milliseconds(last.time)}",
            f"That took {milliseconds(took_ns)}, longer than any of the bounds {bounds}",
        )
        return Refuted(Anomaly(kind="late", story=story, facts=(first, last)), **about)


def _judge(dues: list[DueUpdate], trace: Trace, timeline: Timeline, final_ns: int) -> Verdict:
    sums = Sums()
    for note in trace:
        sums.observe(note)
    nodes = [node for node in trace.nodes or sums.of_node if not timeline.is_dead(node)]
    about: dict[str, Any] = {
        "checker": "taken-in-everywhere",
        "method": "sets of updates when the final phase begins",
        "evidence": {"updates": len(dues), "replicas": len(nodes)},
    }
    for due in dues:
        for node in nodes:
            if identity(due.update) not in sums.at(node).updates:
                return Refuted(_missing(due, node, trace, final_ns), **about)
    return Upheld(**about)


def _missing(due: DueUpdate, node: str, trace: Trace, final_ns: int) -> Anomaly:
    update = to_json(due.update)
    first = (
        f"{due.first.node} had taken in {update} at {milliseconds(due.first.time)}"
        if due.first
        else "No replica ever took it in"
    )
    met = _last_contact(due, node, trace)
    lines = (
        f"{due.operation} was acknowledged at event {due.operation.completion}" if due.operation else "",
        first,
        f"{node} has not taken it in when the final phase begins at {milliseconds(final_ns)}",
        f"The last message from {met.fact('sender')} came to {node} at {milliseconds(met.time)}" if met else "",
    )
    return Anomaly(
        kind="missing-update",
        story=tuple(line for line in lines if line),
        operations=(due.operation,) if due.operation else (),
        facts=tuple(note for note in (due.first, met) if note),
    )


def _last_contact(due: DueUpdate, node: str, trace: Trace) -> Note | None:
    """The last message that came to a replica from the one that had the update first; only a full trace tells."""
    delivered = (note for note in reversed(trace.of_kind("deliver")) if note.node == node)
    return next((note for note in delivered if due.first and note.fact("sender") == due.first.node), None)
