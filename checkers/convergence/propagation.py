"""Checkers for the propagation of updates to every replica, based on `merged` notes and declared quiescence."""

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
from .states import UpdateTracker


class DueUpdate(NamedTuple):
    """An update that every replica must have merged.

    Attributes:
        update: The ID of the update.
        first: The first note that merged it, or None if no replica did.
        operation: The acknowledged operation, if any.
    """

    update: Value
    first: Note | None
    operation: Operation | None


@dataclass(frozen=True, kw_only=True)
class MergedEverywhere:
    """Checks that by the final phase every replica has merged each update that was acknowledged or merged anywhere.

    Updates that were neither acknowledged nor merged when the quiet phase began are exempt. So are replicas that have
    been down since before the heal, and the updates that only they had. If an update is missing before its bound has
    passed, the checker asks for a longer run. O(notes + updates times replicas).

    Attributes:
        bound_ns: The time allowed after the heal.
        updates: The actions that create updates.
        name_of: Returns the ID of the update that an acknowledged operation created.
    """

    bound_ns: int = 0
    updates: tuple[str, ...] = ("add",)
    name_of: Callable[[Operation], Any] = attrgetter("argument")

    def __call__(self, evidence: Evidence, /) -> Verdict:
        updates = [operation for operation in evidence.history.operations if operation.action in self.updates]
        not_quiescent = Quiescence(evidence.history).why_phases_do_not_hold(())
        timeline = Timeline(evidence)
        heal, quiet, final = map(timeline.begin_ns, DECLARED)
        reason = not_quiescent or "the phases have no timestamps to compare with the notes"
        if not_quiescent or heal is None or quiet is None or final is None:
            return Undecided(reason, checker="taken-in-everywhere")
        nodes = [node for node in evidence.trace.nodes if not timeline.is_dead(node)]
        notes = (note for note in evidence.trace if note.time <= final and not timeline.is_dead(note.node))
        trace = Trace(notes, nodes=nodes)
        acknowledged = {
            identity(self.name_of(each)): each
            for each in updates
            if each.outcome is Kind.OK and (each.completed_ns or 0) <= quiet and not timeline.is_dead(each.node or "")
        }
        due_updates = list(self._due_updates(trace, quiet, acknowledged))
        if not due_updates or not trace.of_kind("merged"):
            return Undecided("no replica noted a merged update", is_vacuous=True, checker="taken-in-everywhere")
        verdict = _check(due_updates, trace, final)
        if isinstance(verdict, Refuted):
            since_ns = max([heal, *(note.time for note in verdict.anomaly.facts[:1])])
            if final < since_ns + self.bound_ns:
                reason = f"an update is missing, but replicas have {milliseconds(self.bound_ns)} to converge"
                return Undecided(reason, until_ns=quiet + self.bound_ns, checker=verdict.checker)
        return verdict

    def _due_updates(
        self, trace: Trace, until_ns: int, acknowledged: Mapping[Hashable, Operation]
    ) -> Iterator[DueUpdate]:
        first: dict[Hashable, tuple[Value, Note]] = {}
        for note in trace.of_kind("merged"):
            for update in merged_updates(note):
                first.setdefault(identity(update), (update, note))
        for name, (update, note) in first.items():
            if note.time <= until_ns or name in acknowledged:
                yield DueUpdate(update, note, acknowledged.get(name))
        for name, operation in acknowledged.items():
            if name not in first:
                yield DueUpdate(self.name_of(operation), None, operation)


@dataclass(frozen=True)
class WithinSomeBound:
    """Checks that updates reach every replica within one of the bounds, counted from the first replica.

    An update that exceeds the largest bound refutes. Updates that never reach every replica are ignored.
    """

    bounds_ns: tuple[int, ...]

    def __call__(self, evidence: Evidence, /) -> Verdict:
        merged: dict[Hashable, dict[str, Note]] = {}
        for note in evidence.trace.of_kind("merged"):
            for update in merged_updates(note):
                merged.setdefault(identity(update), {}).setdefault(note.node, note)
        everywhere = [list(notes.values()) for notes in merged.values() if len(notes) == len(evidence.trace.nodes)]
        first_and_last = [(notes[0], notes[-1]) for notes in everywhere]
        if not first_and_last:
            return Undecided("no update reached every replica", is_vacuous=True, checker="within-some-bound")
        first, last = max(first_and_last, key=lambda ends: ends[1].time - ends[0].time)
        took_ns = last.time - first.time
        metadata: dict[str, Any] = {"checker": "within-some-bound", "evidence": {"took_ns": took_ns}}
        if took_ns <= max(self.bounds_ns):
            return Upheld(**metadata)
        bounds = ", ".join(map(milliseconds, self.bounds_ns))
        lines = (
            f"{first.node} merged an update at {milliseconds(first.time)}",
            f"The last replica, {last.node}, merged it at {milliseconds(last.time)}",
            f"That took {milliseconds(took_ns)}, longer than any of the bounds {bounds}",
        )
        return Refuted(Anomaly(kind="late", explanation=lines, facts=(first, last)), **metadata)


def _check(due_updates: list[DueUpdate], trace: Trace, final_ns: int) -> Verdict:
    tracker = UpdateTracker()
    for note in trace:
        tracker.observe(note)
    nodes = list(trace.nodes or tracker.of_node)
    metadata: dict[str, Any] = {
        "checker": "taken-in-everywhere",
        "method": "sets of updates when the final phase begins",
        "evidence": {"updates": len(due_updates), "replicas": len(nodes)},
    }
    for due in due_updates:
        for node in nodes:
            if identity(due.update) not in tracker.at(node).updates:
                return Refuted(_explain_missing(due, node, trace, final_ns), **metadata)
    return Upheld(**metadata)


def _explain_missing(due: DueUpdate, node: str, trace: Trace, final_ns: int) -> Anomaly:
    update = to_json(due.update)
    first = (
        f"{due.first.node} merged {update} at {milliseconds(due.first.time)}"
        if due.first
        else "No replica ever merged it"
    )
    contact = _last_contact(due, node, trace)
    lines = (
        f"{due.operation} was acknowledged at event {due.operation.completion}" if due.operation else "",
        first,
        f"{node} has not merged it when the final phase begins at {milliseconds(final_ns)}",
        f"The last message from {contact.fact('sender')} reached {node} at {milliseconds(contact.time)}"
        if contact
        else "",
    )
    return Anomaly(
        kind="missing-update",
        explanation=tuple(line for line in lines if line),
        operations=(due.operation,) if due.operation else (),
        facts=tuple(note for note in (due.first, contact) if note),
    )


def _last_contact(due: DueUpdate, node: str, trace: Trace) -> Note | None:
    """Return the last message to `node` from the replica that first merged the update. Requires a full trace."""
    delivered = (note for note in reversed(trace.of_kind("deliver")) if note.node == node)
    return next((note for note in delivered if due.first and note.fact("sender") == due.first.node), None)
