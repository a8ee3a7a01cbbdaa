"""Safety checkers for the notes of Paxos acceptors and learners (Lamport, "Paxos Made Simple", section 2).

An acceptor notes a promise or an acceptance once it is durable. After a restart it notes its surviving acceptances
again, then `restored` with its promised ballot as term and candidate (0 and null if it has none). A repeated acceptance
therefore counts once, and an acceptance that is not repeated before `restored` is lost.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Any, Final, NamedTuple, TypeAlias

from ...histories.trace import Note
from ...histories.values import Value, identity, same, to_json
from ..runs.monitor import SafetyProperty
from ..runs.notes import anomaly_from_notes, malformed_note, number
from ..verdict import Anomaly

Ballot: TypeAlias = tuple[Any, ...]
"""A number, followed by any numbers or names that break ties."""

BALLOT_PARTS: Final = frozenset({int, float, str})


def ballot_of(note: Note) -> Ballot:
    """Return the ballot of a note.

    Raises:
        MalformedHistory: The ballot is neither a number nor a tuple that starts with one.
    """
    ballot = (note.fact("term"), note.fact("voted") or "") if note.kind == "restored" else note.fact("ballot")
    return as_ballot(ballot, note)


def as_ballot(value: Value, note: Note) -> Ballot:
    """Return a value of a note as a ballot.

    Raises:
        MalformedHistory: The value is neither a number nor a tuple that starts with one.
    """
    parts = value if isinstance(value, tuple) else (value,)
    if parts and type(parts[0]) in {int, float} and BALLOT_PARTS.issuperset(map(type, parts)):
        return parts
    hint = "Note a ballot as a number, or as a tuple such as (number, node), which is compared in that order"
    raise malformed_note(note, "ballot", "is neither a number nor a tuple that starts with one", hint)


def format_ballot(ballot: Ballot) -> str:
    return f"({', '.join(str(part) for part in ballot if part != '')})"


def slot_of(note: Note) -> int | None:
    """Return the slot of a note, or None if it applies to all slots or is a note of single-decree Paxos."""
    applies_to_all_slots = note.kind == "restored" or (note.kind == "promised" and len(note.facts) == 1)
    has_null_slot = note.kind in {"accepted", "decided"} and note.facts[:1] == (None,)
    return None if applies_to_all_slots or has_null_slot else number(note, "slot")


def _in_slot(slot: int | None, clause: str) -> str:
    """Return a sentence that begins with the slot, if there is one."""
    return clause[0].upper() + clause[1:] if slot is None else f"In slot {slot}, {clause}"


class _Promise(NamedTuple):
    ballot: Ballot
    note: Note


class PromisesKept(SafetyProperty):
    """Checks that an acceptor never accepts or promises below an earlier promise, even across crashes (P1a).

    A promise applies to the slot that it names, or otherwise to all slots. By default an acceptance is not a promise:
    an acceptor may still accept a lower ballot, provided that it keeps reporting the highest one, which no note shows.

    Attributes:
        acceptance_promises: Whether an acceptance is also a promise for its slot.
    """

    name = "promises-kept"
    required_notes = ("promised", "accepted")

    def __init__(self, *, nodes: Sequence[str] = (), acceptance_promises: bool = False) -> None:
        self.acceptance_promises = acceptance_promises
        super().__init__(nodes=nodes)

    def _begin(self) -> None:
        self._promises: dict[str, dict[int | None, _Promise]] = {}
        self._accepted: dict[tuple[str, int | None, Ballot], list[Value]] = {}

    def observe(self, note: Note, /) -> Anomaly | None:
        if note.kind not in {"promised", "accepted", "restored"}:
            return None
        ballot, promises = ballot_of(note), self._promises.setdefault(note.node, {})
        if note.kind == "accepted" and self._is_repeated(note, ballot):
            return None
        slot = slot_of(note)
        slots = list(promises) if slot is None and note.kind == "promised" else [None, slot]
        applicable = [promises[each] for each in slots if each in promises]
        promise = max(applicable, key=lambda each: each.ballot, default=None)
        self.checked += promise is not None
        if promise is not None and ballot < promise.ballot:
            return _explain_broken_promise(promise, ballot, note)
        if note.kind != "accepted" or self.acceptance_promises:
            promises[slot] = _Promise(ballot, note)
        return None

    def _is_repeated(self, note: Note, ballot: Ballot) -> bool:
        """Record an acceptance, and return whether the node has already accepted this value at this ballot."""
        values = self._accepted.setdefault((note.node, slot_of(note), ballot), [])
        value = note.fact("value")
        if values and any(same(value, earlier) for earlier in values):
            return True
        values.append(value)
        return False


def _explain_broken_promise(promise: _Promise, ballot: Ballot, note: Note) -> Anomaly:
    verb, kind = {
        "promised": ("promises", "promise-went-back"),
        "accepted": ("accepts at", "accepted-below-promise"),
        "restored": ("restarts with a promise of", "promise-lost"),
    }[note.kind]
    earlier = "accepting at" if promise.note.kind == "accepted" else "promising"
    headline = f"{note.node} {verb} {format_ballot(ballot)} after {earlier} {format_ballot(promise.ballot)}:"
    return anomaly_from_notes(
        kind, headline, promise.note, note, because="An acceptor must ignore ballots below its promise."
    )


_Votes: TypeAlias = dict[Ballot, dict[Any, dict[str, Note]]]
"""The acceptances in one slot, indexed by ballot, value and node."""


class _AcceptanceCounter(SafetyProperty):
    """Base class of the checkers that count acceptances."""

    def _begin(self) -> None:
        self._votes: dict[int | None, _Votes] = {}
        self._acceptors: dict[str, None] = {}

    def _add(self, note: Note) -> tuple[Ballot, dict[str, Note]]:
        """Record an acceptance, and return its ballot and all acceptances of the same slot, ballot and value."""
        self._acceptors[note.node] = None
        votes, ballot = self._votes.setdefault(slot_of(note), {}), ballot_of(note)
        voters = votes.setdefault(ballot, {}).setdefault(identity(note.fact("value")), {})
        voters.setdefault(note.node, note)
        return ballot, voters

    @property
    def _size(self) -> int:
        return len(self.nodes or self._acceptors)

    def _is_majority(self, voters: Iterable[str]) -> bool:
        return 2 * len(tuple(voters)) > self._size


class OneValuePerBallot(_AcceptanceCounter):
    """Checks that only one value is accepted per slot and ballot (B1: a ballot has one proposer, which proposes once)."""

    name = "one-value-per-ballot"
    required_notes = ("accepted",)

    def observe(self, note: Note, /) -> Anomaly | None:
        if note.kind != "accepted":
            return None
        ballot, _ = self._add(note)
        values = list(self._votes[slot_of(note)][ballot].values())
        self.checked += 1
        if len(values) == 1:
            return None
        first = next(iter(values[0].values()))
        headline = _in_slot(slot_of(note), f"two values are accepted at ballot {format_ballot(ballot)}:")
        return anomaly_from_notes(
            "two-values", headline, first, note, because="Only one value may be accepted at a ballot."
        )


class ChosenByQuorum(_AcceptanceCounter):
    """Checks that each decided value was accepted by a majority at one ballot.

    A node with an `interrupted` note may have voted without noting it, and counts as a voter from then on.
    """

    name = "chosen-by-quorum"
    required_notes = ("decided", "accepted")

    def _begin(self) -> None:
        super()._begin()
        self._interrupted: set[str] = set()

    def observe(self, note: Note, /) -> Anomaly | None:
        match note.kind:
            case "accepted":
                self._add(note)
            case "interrupted":
                self._interrupted.add(note.node)
            case "decided":
                return self._decide(note)
        return None

    def _decide(self, note: Note) -> Anomaly | None:
        slot, value = slot_of(note), identity(note.fact("value"))
        ballots = self._votes.get(slot, {})
        voters = {ballot: values[value] for ballot, values in ballots.items() if value in values}
        self.checked += not self._is_majority(self._interrupted)
        if any(self._is_majority(self._interrupted.union(each)) for each in (*voters.values(), ())):
            return None
        largest_group = max(voters.values(), key=len, default={})
        where = "" if slot is None else f" for slot {slot}"
        headline = (
            f"{note.node} decides {to_json(note.fact('value'))}{where}, "
            f"which only {len(largest_group)} of {self._size} nodes had accepted at one ballot:"
        )
        rule = "A value is chosen when a majority has accepted it at one ballot."
        return anomaly_from_notes("no-quorum", headline, *largest_group.values(), note, because=rule)


class _Chosen(NamedTuple):
    ballot: Ballot
    value: Any
    notes: tuple[Note, ...]


class ChosenStays(_AcceptanceCounter):
    """Checks that once a value is chosen in a slot, every higher ballot accepts that value (P2, P2a).

    The order of events does not matter: an acceptance at a higher ballot also forbids choosing another value at a lower
    one.
    """

    name = "chosen-stays"
    required_notes = ("accepted",)

    def _begin(self) -> None:
        super()._begin()
        self._chosen: dict[int | None, dict[Any, _Chosen]] = {}  # two values may have a majority at one ballot

    def observe(self, note: Note, /) -> Anomaly | None:
        """Compare an acceptance with the chosen value, and record whether it completes a majority."""
        if note.kind != "accepted":
            return None
        slot, value = slot_of(note), identity(note.fact("value"))
        ballot, voters = self._add(note)
        chosen = self._chosen.setdefault(slot, {})
        if chosen:
            self.checked += 1
        for earlier in chosen.values():
            if ballot > earlier.ballot and value != earlier.value:
                return _explain_overruled(slot, earlier, ballot, note)
        if self._is_majority(voters) and (value not in chosen or ballot < chosen[value].ballot):
            self.checked += 1
            chosen[value] = _Chosen(ballot, value, tuple(voters.values()))
            return self._check_higher_ballots(slot, chosen[value])
        return None

    def _check_higher_ballots(self, slot: int | None, chosen: _Chosen) -> Anomaly | None:
        """Check the acceptances at higher ballots that were made before this value was chosen."""
        for ballot, values in self._votes[slot].items():
            other = next((voters for value, voters in values.items() if value != chosen.value), None)
            if ballot > chosen.ballot and other is not None:
                return _explain_overruled(slot, chosen, ballot, next(iter(other.values())))
        return None


def _explain_overruled(slot: int | None, chosen: _Chosen, ballot: Ballot, note: Note) -> Anomaly:
    value = to_json(chosen.notes[0].fact("value"))
    headline = _in_slot(
        slot,
        f"a majority accepts {value} at ballot {format_ballot(chosen.ballot)}, and {note.node} accepts "
        f"{to_json(note.fact('value'))} at the higher ballot {format_ballot(ballot)}:",
    )
    rule = "Once a value is chosen, every higher ballot must have that value."
    return anomaly_from_notes("chosen-overruled", headline, *chosen.notes, note, because=rule)
