"""Paxos, judged from what its acceptors and learners noted (Lamport, "Paxos Made Simple", section 2).

An acceptor notes a promise and an acceptance when they are durable. When it starts again, it notes once more what it has
accepted and still has, then `restored` with its promise: the ballot as term and candidate (0 and null: none). So the same
acceptance noted twice is no second one, and what a node does not note again before `restored` is lost.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, NamedTuple, TypeAlias

from ...histories.trace import Note
from ...histories.values import identity, to_json
from ..runs.monitor import SafetyProperty
from ..runs.notes import malformed_note, number, tell
from ..verdict import Anomaly

Ballot: TypeAlias = tuple[int, str]


def ballot_of(note: Note) -> Ballot:
    """The ballot that the note speaks of.

    Raises:
        MalformedHistory: it is no pair of a number and a node.
    """
    told = (note.fact("term"), note.fact("voted") or "") if note.kind == "restored" else note.fact("ballot")
    match told:
        case (int(count), str(node)) if not isinstance(count, bool):
            return count, node
    hint = "Note a ballot as [number, node]; ballots are compared in that order"
    raise malformed_note(note, "ballot", "is no number with a node", hint)


def called(ballot: Ballot) -> str:
    """A ballot as stories name it."""
    return f"({ballot[0]}, {ballot[1]})" if ballot[1] else f"({ballot[0]})"


class _Bound(NamedTuple):
    ballot: Ballot
    note: Note


class PromisesKept(SafetyProperty):
    """An acceptor accepts nothing below what it has promised, and its promises never go back, crash or no crash (P1a).

    A promise is of the slot that it names, or else of all. An acceptance promises nothing: who has accepted at one ballot may
    still accept at a lower one, as long as nobody has asked it for a promise.
    """

    name = "promises-kept"
    looks_at = ("promised", "accepted")

    def _begin(self) -> None:
        self._bounds: dict[str, dict[int | None, _Bound]] = {}
        self._accepted: set[tuple[str, int, Ballot]] = set()

    def observe(self, note: Note, /) -> Anomaly | None:
        """Take in a note; what an acceptor does is held against what it has promised."""
        if note.kind not in {"promised", "accepted", "restored"}:
            return None
        ballot, bounds = ballot_of(note), self._bounds.setdefault(note.node, {})
        if note.kind == "accepted" and self._is_told_again(note, ballot):
            return None
        slot = _slot_of(note)
        binding = [
            bound
            for place, bound in bounds.items()
            if place is None or place == slot or (slot is None and note.kind == "promised")
        ]
        bound = max(binding, key=lambda each: each.ballot, default=None)
        self.judged += bound is not None
        if bound is not None and ballot < bound.ballot:
            return _broken(bound, ballot, note)
        if note.kind != "accepted":
            bounds[slot] = _Bound(ballot, note)
        return None

    def _is_told_again(self, note: Note, ballot: Ballot) -> bool:
        place = (note.node, number(note, "slot"), ballot)
        is_known = place in self._accepted
        self._accepted.add(place)
        return is_known


def _slot_of(note: Note) -> int | None:
    """Which slot the note is about; None for all."""
    is_of_all = note.kind == "restored" or (note.kind == "promised" and len(note.facts) == 1)
    return None if is_of_all else number(note, "slot")


def _broken(bound: _Bound, ballot: Ballot, note: Note) -> Anomaly:
    did, kind = {
        "promised": ("promises", "promise-went-back"),
        "accepted": ("accepts at", "accepted-below-promise"),
        "restored": ("comes back with a promise of", "promise-lost"),
    }[note.kind]
    headline = f"{note.node} {did} {called(ballot)} when it had promised {called(bound.ballot)}:"
    return tell(kind, headline, bound.note, note, because="Below what it has promised, an acceptor does nothing.")


_Votes: TypeAlias = dict[Ballot, dict[Any, dict[str, Note]]]
"""Who accepted what in one slot: by ballot, then by value, then by node."""


class _Cluster(SafetyProperty):
    """What checkers share that count acceptances."""

    def _begin(self) -> None:
        self._votes: dict[int, _Votes] = {}
        self._seen: dict[str, None] = {}

    def _add(self, note: Note) -> tuple[Ballot, dict[str, Note]]:
        """Count an acceptance; answers its ballot, and all that are like it."""
        self._seen[note.node] = None
        votes, ballot = self._votes.setdefault(number(note, "slot"), {}), ballot_of(note)
        alike = votes.setdefault(ballot, {}).setdefault(identity(note.fact("value")), {})
        alike.setdefault(note.node, note)
        return ballot, alike

    @property
    def _size(self) -> int:
        return len(self.nodes or self._seen)

    def _is_majority(self, voters: Iterable[str]) -> bool:
        return 2 * len(tuple(voters)) > self._size


class OneValuePerBallot(_Cluster):
    """What is accepted in a slot at one ballot is one value (B1: a ballot belongs to one proposer, which proposes once)."""

    name = "one-value-per-ballot"
    looks_at = ("accepted",)

    def observe(self, note: Note, /) -> Anomaly | None:
        """Take in a note; an acceptance is held against the first one of its slot and ballot."""
        if note.kind != "accepted":
            return None
        ballot, _ = self._add(note)
        values = list(self._votes[number(note, "slot")][ballot].values())
        self.judged += 1
        if len(values) == 1:
            return None
        first = next(iter(values[0].values()))
        headline = f"In slot {number(note, 'slot')}, two values are accepted at ballot {called(ballot)}:"
        return tell("two-values", headline, first, note, because="All that is accepted at a ballot is one value.")


class ChosenByQuorum(_Cluster):
    """What is decided was accepted by a majority at one ballot."""

    name = "chosen-by-quorum"
    looks_at = ("decided", "accepted")

    def observe(self, note: Note, /) -> Anomaly | None:
        """Take in a note; a decision is held against the acceptances so far."""
        match note.kind:
            case "accepted":
                self._add(note)
            case "decided":
                return self._decide(note)
        return None

    def _decide(self, note: Note) -> Anomaly | None:
        self.judged += 1
        slot, wanted = number(note, "slot"), identity(note.fact("value"))
        ballots = self._votes.get(slot, {})
        voters = {ballot: values[wanted] for ballot, values in ballots.items() if wanted in values}
        if any(self._is_majority(each) for each in voters.values()):
            return None
        most = max(voters.values(), key=len, default={})
        headline = (
            f"{note.node} decides {to_json(note.fact('value'))} for slot {slot}, which {len(most)} of {self._size} nodes "
            "had accepted at one ballot, not more:"
        )
        rule = "A value is chosen when a majority has accepted it at one ballot."
        return tell("no-quorum", headline, *most.values(), note, because=rule)


class _Chosen(NamedTuple):
    ballot: Ballot
    value: Any
    notes: tuple[Note, ...]


class ChosenStays(_Cluster):
    """Once a value is chosen in a slot, all that is accepted there at higher ballots is that value (P2, P2a).

    Whatever the order in which they happen: an acceptance at a higher ballot keeps another value from being chosen below.
    """

    name = "chosen-stays"
    looks_at = ("accepted",)

    def _begin(self) -> None:
        super()._begin()
        self._chosen: dict[int, _Chosen] = {}

    def observe(self, note: Note, /) -> Anomaly | None:
        """Take in a note; an acceptance is held against what is chosen, and may itself make something chosen."""
        if note.kind != "accepted":
            return None
        slot, value = number(note, "slot"), identity(note.fact("value"))
        ballot, alike = self._add(note)
        chosen = self._chosen.get(slot)
        if chosen is not None:
            self.judged += 1
        if chosen is not None and ballot > chosen.ballot and value != chosen.value:
            return _overruled(slot, chosen, ballot, note)
        if self._is_majority(alike) and (chosen is None or ballot < chosen.ballot):
            self.judged += 1
            self._chosen[slot] = _Chosen(ballot, value, tuple(alike.values()))
            return self._look_above(slot, self._chosen[slot])
        return None

    def _look_above(self, slot: int, chosen: _Chosen) -> Anomaly | None:
        """What was accepted at higher ballots before this was chosen."""
        for ballot, values in self._votes[slot].items():
            other = next((voters for value, voters in values.items() if value != chosen.value), None)
            if ballot > chosen.ballot and other is not None:
                return _overruled(slot, chosen, ballot, next(iter(other.values())))
        return None


def _overruled(slot: int, chosen: _Chosen, ballot: Ballot, note: Note) -> Anomaly:
    value = to_json(chosen.notes[0].fact("value"))
    headline = (
        f"In slot {slot}, a majority accepts {value} at ballot {called(chosen.ballot)}, and {note.node} accepts "
        f"{to_json(note.fact('value'))} at the higher ballot {called(ballot)}:"
    )
    rule = "Once a value is chosen, every higher ballot has that value."
    return tell("chosen-overruled", headline, *chosen.notes, note, because=rule)
