"""Agreement and validity: all nodes and clients learn the same values, and those values were proposed.

A protocol reports a decision with the note `decided(slot, value)`. In a Raft log the slot is the index and the value is
the command; a node learns the decision when it notes `committed` (for its own log) or `applied`.
"""

from __future__ import annotations

from typing import Any, NamedTuple

from msgspec import UNSET

from ...histories.trace import Note
from ...histories.values import Value, identity, to_json
from ..runs.notes import anomaly_from_notes, number
from ..verdict import Anomaly
from .log_state import LogChange, describe_command, is_same
from .raft_property import RaftProperty
from .replicas import LogProperty


class _Decision(NamedTuple):
    slot: Any
    value: Value
    note: Note


class Agreement(LogProperty):
    """Agreement: no slot is decided with two different values, on one node or across nodes.

    Committed entries are compared with committed entries, and applied entries with applied entries. An entry without
    effect has no command in its `applied` note. It differs from a command of another term, but within one term it may be
    a skipped duplicate.
    """

    name = "agreement"
    required_notes = ("decided", "committed", "applied")
    examined_notes = frozenset(required_notes)

    def _begin(self) -> None:
        super()._begin()
        self._first: dict[str, dict[Any, _Decision]] = {source: {} for source in self.required_notes}
        self._without_effect: dict[int, dict[Value, Note]] = {}  # by index and term

    def examine(self, note: Note, change: LogChange) -> Anomaly | None:
        """Compare each decision in the note with the first decision for its slot."""
        match note.kind:
            case "applied":
                return self._apply(note)
            case "decided":
                return self._decide("decided", note.fact("slot"), note.fact("value"), note)
        for entry in change.committed:
            if entry.command is not UNSET and (anomaly := self._decide("committed", entry.index, entry.command, note)):
                return anomaly
        return None

    def _apply(self, note: Note) -> Anomaly | None:
        index, term, command = number(note, "index"), note.facts[1], note.facts[2]
        if command is None:
            self._without_effect.setdefault(index, {}).setdefault(term, note)
            first = self._first["applied"].get(identity(index))
            if first is not None and _terms_differ(first.note, note):
                return _explain_disagreement(first, _Decision(index, None, note))
            return None
        if index in self._without_effect:
            for earlier in self._without_effect[index].values():
                if _terms_differ(earlier, note):
                    return _explain_disagreement(_Decision(index, None, earlier), _Decision(index, command, note))
        return self._decide("applied", index, command, note)

    def _decide(self, source: str, slot: Value, value: Value, note: Note) -> Anomaly | None:
        self.checked += 1
        decisions, key = self._first[source], identity(slot)
        first = decisions.get(key)
        if first is None:
            decisions[key] = _Decision(slot, value, note)
        elif not is_same(first.value, value):
            return _explain_disagreement(first, _Decision(slot, value, note))
        return None


def _terms_differ(first: Note, second: Note) -> bool:
    terms = first.facts[1], second.facts[1]
    return None not in terms and terms[0] != terms[1]


def _explain_disagreement(first: _Decision, second: _Decision) -> Anomaly:
    where, each = ("", "") if first.slot is None else (f" for slot {to_json(first.slot)}", " for a slot")
    headline = (
        f"{first.note.node} decides {to_json(first.value)}{where}, "
        f"and {second.note.node} decides {to_json(second.value)}:"
    )
    rule = f"All nodes must decide the same value{each}."
    return anomaly_from_notes("two-decisions", headline, first.note, second.note, because=rule)


class Validity(RaftProperty):
    """Validity: only proposed values are decided.

    A node notes `proposed` before it sends the value, so a decision without an earlier proposal refutes. An applied
    command must have been `appended` by a leader of its term. Terms in which a leader crashed are not checked, because
    that leader's notes may be missing. With sparse notes any node may have appended it, because a leader may sync an
    entry after its followers have.
    """

    name = "validity"
    required_notes = ("decided", "applied")
    observed_notes = frozenset({"proposed", "decided", "leads", "crash", "appended", "applied"})

    def _begin(self) -> None:
        self._proposed: set[Any] = set()
        self._leads: dict[str, int] = {}
        self._leaders: dict[int, Note] = {}
        self._crashed_terms: set[int] = set()
        self._appended: dict[Any, list[Value]] = {}

    def observe(self, note: Note, /) -> Anomaly | None:
        match note.kind:
            case "appended":
                if self.sparse or self._leads.get(note.node) == note.facts[1]:
                    self._appended.setdefault(note.facts[:2], []).append(note.facts[2])
            case "applied":
                return self._apply(note)
            case "proposed":
                self._proposed.add(identity(note.fact("value")))
            case "decided":
                return self._decide(note)
            case "leads":
                self._leads[note.node] = number(note, "term")
                self._leaders.setdefault(number(note, "term"), note)
            case "crash":
                self._crashed_terms.add(self._leads.pop(note.node, 0))
        return None

    def _decide(self, note: Note) -> Anomaly | None:
        self.checked += 1
        value = note.fact("value")
        if identity(value) in self._proposed:
            return None
        headline = f"{note.node} decides {to_json(value)}, which was never proposed:"
        return anomaly_from_notes("not-proposed", headline, note, because="Only a proposed value may be decided.")

    def _apply(self, note: Note) -> Anomaly | None:
        term, command = number(note, "term"), note.facts[2]
        leader = self._leaders.get(term)
        if command is None or leader is None or term in self._crashed_terms:
            return None
        self.checked += 1
        if any(is_same(command, proposed) for proposed in self._appended.get(note.facts[:2], ())):
            return None
        headline = f"{note.node} applies {describe_command(command)} of term {term}, which no leader of that term had appended:"
        rule = "Only entries that a leader appended may be applied."
        return anomaly_from_notes("not-proposed", headline, leader, note, because=rule)
