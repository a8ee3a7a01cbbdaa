"""Checkers that compare replica states: simultaneous updates (impossible with message delays) and a conserved total."""

from __future__ import annotations

from typing import ClassVar, Final

from ....checkers.runs.monitor import SafetyProperty
from ....checkers.runs.notes import anomaly_from_notes, milliseconds, number
from ....checkers.verdict import Anomaly
from ....histories.trace import Note
from ....histories.values import Map

RULE: Final = "The claim requires all replicas to hold the same data at every instant."


class Simultaneous(SafetyProperty):
    """Checks that all nodes apply each log entry at the same instant.

    The first entry that two nodes apply at different times refutes this, since their data differs in between.
    """

    name = "simultaneous"
    required_notes = ("applied",)
    observed_notes = frozenset(required_notes)

    def _begin(self) -> None:
        self._first: dict[int, Note] = {}

    def observe(self, note: Note, /) -> Anomaly | None:
        """Compare the note with that of the first node that applied the entry."""
        index = number(note, "index")
        first = self._first.setdefault(index, note)
        if first.node == note.node:
            return None
        self.checked += 1
        if first.time == note.time:
            return None
        delay = milliseconds(note.time - first.time)
        headline = f"{first.node} applied index {index}, and {note.node} applied it {delay} later:"
        return anomaly_from_notes("different-data", headline, first, note, because=RULE)


TOTAL_RULE: Final = "A transfer must be atomic: every visible state has the same total."


class Conserved(SafetyProperty):
    """Checks that the integer fields of every `state` note, at any node, add up to the total of the first. O(notes)."""

    name = "conserved"
    required_notes = ("state",)
    observed_notes: ClassVar = frozenset({"state"})

    def _begin(self) -> None:
        self._first: Note | None = None
        self._last: dict[str, Note] = {}

    def observe(self, note: Note, /) -> Anomaly | None:
        """Compare the total with the first state's. An anomaly also quotes the node's previous state."""
        if self._first is None:
            self._first = note
        previous = self._last.get(note.node, self._first)
        self._last[note.node] = note
        if previous is note:
            return None
        self.checked += 1
        total, expected = _total(note), _total(self._first)
        if total == expected:
            return None
        headline = f"{note.node} has a total of {total} instead of {expected}:"
        return anomaly_from_notes("wrong-total", headline, previous, note, because=TOTAL_RULE)


def _total(note: Note) -> int:
    fields = note.fact("fields")
    values = fields.values() if isinstance(fields, Map) else ()
    return sum(value for value in values if type(value) is int)
