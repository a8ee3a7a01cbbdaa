"""Agreement and validity: all nodes and clients are told the same values, and somebody proposed them.

Where a protocol notes `decided(slot, value)`, these are the decisions. A Raft log decides too: the slot is the index, the
value the command, and `committed` (with the node's own log) and `applied` are the moments when a node knows it.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, ClassVar, NamedTuple

from ...histories.event import Kind, Operation
from ...histories.history import History
from ...histories.trace import Note
from ...histories.values import Value, identity, to_json
from ..runs.monitor import SafetyProperty
from ..runs.notes import number, tell
from ..verdict import Anomaly, Refuted, Undecided, Upheld, Verdict
from .log_state import LogChange, is_same
from .replicas import LogProperty


class _Decision(NamedTuple):
    slot: Any
    value: Value
    note: Note


class Agreement(LogProperty):
    """No slot is decided twice with different values, at one node or at two.

    What is `committed` is compared with what is committed, and what is `applied` with what is applied. An entry without
    effect is not told by `applied`, and so it is not compared.
    """

    name = "agreement"
    looks_at = ("decided", "committed", "applied")

    def _begin(self) -> None:
        super()._begin()
        self._first: dict[str, dict[Any, _Decision]] = {source: {} for source in self.looks_at}

    def examine(self, note: Note, change: LogChange) -> Anomaly | None:
        """Take in a note; each decision in it is held against the first one of its slot."""
        match note.kind:
            case "applied" if note.facts[2] is not None:
                return self._decide("applied", number(note, "index"), note.facts[2], note)
            case "decided":
                return self._decide("decided", note.fact("slot"), note.fact("value"), note)
        found = (self._decide("committed", held.index, held.command, note) for held in change.committed)
        return next((anomaly for anomaly in found if anomaly is not None), None) if change.committed else None

    def _decide(self, source: str, slot: Value, value: Value, note: Note) -> Anomaly | None:
        self.judged += 1
        known, key = self._first[source], identity(slot)
        first = known.get(key)
        if first is None:
            known[key] = _Decision(slot, value, note)
        elif not is_same(first.value, value):
            return _disagree(first, _Decision(slot, value, note))
        return None


def _disagree(first: _Decision, second: _Decision) -> Anomaly:
    slot = to_json(first.slot)
    headline = (
        f"{first.note.node} decides {to_json(first.value)} for slot {slot}, "
        f"and {second.note.node} decides {to_json(second.value)}:"
    )
    rule = "All nodes decide the same value for a slot."
    return tell("two-decisions", headline, first.note, second.note, because=rule)


class Validity(SafetyProperty):
    """Only what was proposed is decided.

    A value is `proposed` before it leaves the node that proposes it, so a decision without an earlier proposal refutes.
    A command that is applied was proposed by a leader of its term, which noted it as `appended`; if a leader of that term
    has crashed, its notes may be missing, and nothing is said about what it proposed.
    """

    name = "validity"
    looks_at = ("decided", "applied")
    heeds = frozenset({"proposed", "decided", "leads", "crash", "appended", "applied"})

    def _begin(self) -> None:
        self._proposed: set[Any] = set()
        self._leads: dict[str, int] = {}
        self._leaders: dict[int, Note] = {}
        self._silenced: set[int] = set()
        self._appended: dict[Any, list[Value]] = {}

    def observe(self, note: Note, /) -> Anomaly | None:
        """Take in a note; a decision is held against the proposals so far."""
        match note.kind:
            case "appended":
                if self._leads.get(note.node) == note.facts[1]:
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
                self._silenced.add(self._leads.pop(note.node, 0))
        return None

    def _decide(self, note: Note) -> Anomaly | None:
        self.judged += 1
        value = note.fact("value")
        if identity(value) in self._proposed:
            return None
        headline = f"{note.node} decides {to_json(value)}, which nobody had proposed:"
        return tell("not-proposed", headline, note, because="Only a proposed value is decided.")

    def _apply(self, note: Note) -> Anomaly | None:
        term, command = number(note, "term"), note.facts[2]
        leader = self._leaders.get(term)
        if command is None or leader is None or term in self._silenced:
            return None
        self.judged += 1
        if any(is_same(command, proposed) for proposed in self._appended.get(note.facts[:2], ())):
            return None
        headline = f"{note.node} applies {to_json(command)} of term {term}, which no leader of that term had appended:"
        rule = "Only what a leader put into its log is applied."
        return tell("not-proposed", headline, leader, note, because=rule)


class OneAnswer:
    """Every answer shows one and the same value, which somebody had proposed before it was told; null shows nothing."""

    name: ClassVar[str] = "one-answer"

    def check(self, history: History, /) -> Verdict:
        """Refuted by the first answer that differs, or that nobody had proposed; Undecided where no answer shows a value."""
        answers = list(_answers(history))
        if not answers:
            return Undecided("nothing to judge: no answer shows a value", checker=self.name)
        proposed = self._proposed(history)
        first = answers[0]
        for answer in answers:
            told = identity(answer.result)
            if told != identity(first.result):
                return self._refuted("two-answers", "Two answers differ:", first, answer)
            place = proposed.get(told)
            if place is None or answer.ended is None or place > answer.ended:
                return self._refuted("not-proposed", f"Nobody had proposed {to_json(answer.result)}:", answer)
        return Upheld(checker=self.name, operations=len(answers), evidence={"answers": len(answers)})

    def _proposed(self, history: History) -> dict[Any, int]:
        """When each value was proposed first."""
        found: dict[Any, int] = {}
        for operation in history.operations:
            if operation.action == "propose":
                place = found.setdefault(identity(operation.argument), operation.began)
                found[identity(operation.argument)] = min(place, operation.began)
        return found

    def _refuted(self, kind: str, headline: str, *operations: Operation) -> Verdict:
        rule = "All clients are told one value, which was proposed."
        story = (headline, *(f"  {operation}" for operation in operations), rule)
        return Refuted(Anomaly(kind, story, operations=operations), checker=self.name)


def _answers(history: History) -> Iterator[Operation]:
    """The operations that were answered with a value, in the order of their answers."""
    told = [each for each in history.operations if each.outcome is Kind.OK and each.result is not None]
    yield from sorted(told, key=lambda operation: operation.ended or 0)
