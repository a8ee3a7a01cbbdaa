"""Checkers for how nodes apply log entries to their state machines.

A node notes `applied` when its state machine executes a command. An entry without effect (a new leader's no-op, or a
duplicate command) is either not noted or noted with the command None. An index is therefore a gap only if one node
applies it and another skips it.
"""

from __future__ import annotations

from bisect import bisect_right, insort
from typing import NamedTuple

from ...histories.trace import LIFECYCLE, Note, Trace
from ..runs.notes import anomaly_from_notes, number
from ..verdict import Anomaly
from .log_state import is_same
from .raft_property import RaftProperty


class StateMachineSafety(RaftProperty):
    """State machine safety: no two entries are applied at one index (Ongaro and Ousterhout, section 5.4.3).

    This covers different nodes and one node over time. Entries of different terms differ, even if one is a no-op. Within
    a term, the command None may stand for a skipped duplicate, so it matches any command.

    A term of None, which the log interface notes, matches any term. That interface notes the command of a duplicate, so
    the command None is then a no-op, unless the node's state machine already has that index.
    """

    name = "state-machine-safety"
    required_notes = ("applied",)
    observed_notes = frozenset({"applied", "log_store_loaded", *LIFECYCLE})

    def _begin(self) -> None:
        self._reached: dict[str, int] = {}
        self._first_with_term: dict[int, Note] = {}
        self._first_with_command: dict[int, Note] = {}

    def observe(self, note: Note, /) -> Anomaly | None:
        if note.kind not in self.observed_notes:
            return None
        if note.kind != "applied":  # the state machine is replaced
            self._reached[note.node] = 0 if note.kind in LIFECYCLE else number(note, "index")
            return None
        index = number(note, "index")
        reached = self._reached.get(note.node, 0)
        self._reached[note.node] = max(index, reached)
        if note.facts[1] is not None:
            first = self._first_with_term.setdefault(index, note)
            if first.facts[1] != note.facts[1]:
                return _explain_two_entries(first, note)
        if note.fact("command") is not None:
            self.checked += 1
        elif note.facts[1] is not None or index <= reached:
            return None
        first = self._first_with_command.setdefault(index, note)
        if first is note or all(map(is_same, first.facts[2:], note.facts[2:])):
            return None
        return _explain_two_entries(first, note)


def _explain_two_entries(first: Note, second: Note) -> Anomaly:
    headline = f"{first.node} and {second.node} apply different entries at index {number(first, 'index')}:"
    rule = "All state machines must apply the same entry at an index."
    return anomaly_from_notes("two-commands", headline, first, second, because=rule)


class _Position(NamedTuple):
    """The last index that a node's state machine reached, and the note that reported it."""

    last_index: int
    note: Note


class _Skip(NamedTuple):
    """The indices strictly between `after` and `before`, which a node skipped with this note."""

    after: int
    before: int
    note: Note


class AppliesInOrder(RaftProperty):
    """Checks that each node applies indices in ascending order, without gaps, once per incarnation.

    The state machine is lost in a crash. A node that restores its log starts at its snapshot, or at index 0, and
    reapplies the later entries. With `installed` it jumps to the index of a snapshot. Only indices that a snapshot
    covers may be skipped. If a restarted node restores nothing, its position is unknown and it may start at any index.
    """

    name = "applies-in-order"
    required_notes = ("applied",)
    observed_notes = frozenset({"applied", "installed", "restored", "log_store_loaded", *LIFECYCLE})

    def _begin(self) -> None:
        self._positions: dict[str, _Position] = {}
        self._restarted: dict[str, None] = {}
        self._effects: dict[int, Note] = {}
        self._indices: list[int] = []
        self._skips: list[_Skip] = []

    def watch(self, trace: Trace) -> Anomaly | None:
        return super().watch(state_machine_notes(trace) if self.sparse else trace)

    def observe(self, note: Note, /) -> Anomaly | None:
        match note.kind:
            case "applied":
                return self._apply(note)
            case "installed":
                return self._install(note)
            case "restored":
                self._positions[note.node] = _Position(number(note, "snapshot_index"), note)
            case "log_store_loaded":
                self._positions[note.node] = _Position(number(note, "index"), note)
            case kind if kind in LIFECYCLE:
                self._positions.pop(note.node, None)
                if kind != "start":
                    self._restarted[note.node] = None
        return None

    def _install(self, note: Note) -> Anomaly | None:
        self.checked += 1
        index, before = number(note, "index"), self._positions.get(note.node)
        self._positions[note.node] = _Position(index, note)
        return _explain_regression(before, note) if before is not None and index < before.last_index else None

    def _apply(self, note: Note) -> Anomaly | None:
        self.checked += 1
        index, before = number(note, "index"), self._positions.get(note.node)
        self._positions[note.node] = _Position(index, note)
        if before is not None and index <= before.last_index:
            return _explain_regression(before, note)
        gap = self._record_effect(index, note)
        if gap is not None:
            return gap
        may_start_anywhere = before is None and note.node in self._restarted
        return None if may_start_anywhere else self._record_skip(_Skip(before.last_index if before else 0, index, note))

    def _record_effect(self, index: int, note: Note) -> Anomaly | None:
        """Record the first effect at an index, which turns any earlier skip of that index into a gap."""
        if note.fact("command") is None or index in self._effects:
            return None
        self._effects[index] = note
        insort(self._indices, index)
        return next((_explain_gap(skip, note) for skip in self._skips if skip.after < index < skip.before), None)

    def _record_skip(self, skip: _Skip) -> Anomaly | None:
        if skip.before <= skip.after + 1:
            return None
        at = bisect_right(self._indices, skip.after)
        if at < len(self._indices) and self._indices[at] < skip.before:
            return _explain_gap(skip, self._effects[self._indices[at]])
        self._skips.append(skip)
        return None


def state_machine_notes(trace: Trace) -> Trace:
    """Return the sparse notes that show how each state machine moved.

    `restored` is left out, because a durable state machine may resume anywhere. `installed` is left out if the node
    carries on with its next entry, because a snapshot that matches the log need not be loaded (figure 13). The log interface
    has the state machine itself, and notes each of its jumps as `log_store_loaded`.
    """
    if trace.of_kind("log_store_loaded"):
        return Trace(trace.of_kind("applied", "log_store_loaded"), nodes=trace.nodes)
    notes: list[Note] = []
    last_applied: dict[str, int] = {}
    installed: dict[str, Note] = {}
    for note in trace.of_kind("applied", "installed", *LIFECYCLE):
        if note.kind == "installed":
            installed[note.node] = note
            continue
        snapshot, previous = installed.pop(note.node, None), last_applied.pop(note.node, 0)
        if note.kind == "applied":
            index = last_applied[note.node] = number(note, "index")
            if snapshot is not None and index == number(snapshot, "index") + 1 != previous + 1:
                notes.append(snapshot)
            elif snapshot is not None and index != previous + 1:
                notes.append(Note(note.time, note.node, "restart"))  # any of several snapshots may have been loaded
        notes.append(note)
    return Trace(notes, nodes=trace.nodes)


def _explain_regression(before: _Position, note: Note) -> Anomaly:
    index, verb = number(note, "index"), "applies" if note.kind == "applied" else "jumps to"
    if before.note.kind != "applied":
        headline = f"{note.node} {verb} index {index} after a snapshot at index {before.last_index}:"
        kind = "out-of-order"
    elif index == before.last_index:
        headline, kind = f"{note.node} applies index {index} twice:", "applied-twice"
    else:
        headline, kind = f"{note.node} {verb} index {index} after index {before.last_index}:", "out-of-order"
    rule = "A node must apply indices in ascending order, once per incarnation."
    return anomaly_from_notes(kind, headline, before.note, note, because=rule)


def _explain_gap(skip: _Skip, effect: Note) -> Anomaly:
    index, skipping = number(effect, "index"), skip.note
    before = f"after index {skip.after}" if skip.after else "first"
    return anomaly_from_notes(
        "gap",
        f"{skipping.node} applies index {skip.before} {before} but skips index {index}, which {effect.node} applied:",
        skipping,
        effect,
        because="A node must apply every index that has an effect.",
    )
