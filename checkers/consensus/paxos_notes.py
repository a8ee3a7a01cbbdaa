"""Checking the notes of any Paxos implementation, which may record a note earlier or later than the reference does.

A note that precedes its sync describes a write that a crash can still undo. A note that follows its reply is lost if the
node stops in between. Neither may refute a correct implementation, so the adapters here allow for both.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import dropwhile, takewhile
from typing import Any, Final, NamedTuple

from ...histories.evidence import Evidence
from ...histories.trace import Note, Trace
from ...histories.values import Value
from ..runs.delays import delays_of
from ..runs.monitor import SafetyProperty
from ..runs.notes import anomaly_from_notes, malformed_note, number
from ..runs.timeline import ActiveFault
from ..runs.unknown_faults import check_with_possible_pauses
from ..verdict import Anomaly, Refuted, Verdict
from .paxos import Ballot, as_ballot, ballot_of, format_ballot, slot_of

VOTES: Final = ("promised", "accepted", "decided")

SYNCS_PER_HANDLER_MAX: Final = 2
"""How many syncs after a note may pass before its write is durable."""


@dataclass(frozen=True)
class OnSyncedNotes:
    """An adapter that checks a property without the notes whose writes a crash may have undone."""

    checker: SafetyProperty

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Return the checker's verdict on the remaining Paxos notes."""
        return check_with_possible_pauses(self._check, evidence)

    def _check(self, evidence: Evidence, faults: Sequence[ActiveFault]) -> Verdict:
        unsynced = set(map(id, _unsynced(evidence, faults)))
        notes = [note for note in _paxos_notes(evidence.trace) if id(note) not in unsynced]
        return self.checker.check(Trace(notes, nodes=evidence.trace.nodes))


@dataclass(frozen=True)
class OnPossibleVotes:
    """An adapter that adds an `interrupted` note wherever a node may have replied without noting it.

    The notes of one instant are put in protocol order, because a proposer may note its own vote last.
    """

    checker: SafetyProperty

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Return the checker's verdict."""
        return check_with_possible_pauses(self._check, evidence)

    def _check(self, evidence: Evidence, faults: Sequence[ActiveFault]) -> Verdict:
        notes = [note for note in _paxos_notes(evidence.trace) if note.kind in VOTES]
        notes += [Note(note.time, note.node, "interrupted") for note in evidence.trace.of_kind("crash")]
        pauses = [fault for fault in faults if fault.traits.node == "paused"]
        notes += [Note(fault.time.begin_ns, str(fault.target), "interrupted") for fault in pauses]
        notes = [note for note in notes if note.node in evidence.trace.nodes]
        notes.sort(key=lambda note: (note.time, VOTES.index(note.kind) if note.kind in VOTES else -1))
        return self.checker.check(Trace(notes, nodes=evidence.trace.nodes))


def _paxos_notes(trace: Trace) -> list[Note]:
    """Return the Paxos notes of a trace.

    Raises:
        MalformedHistory: Two ballots cannot be compared.
    """
    notes = trace.of_kind(*VOTES, "acceptor_started")
    is_name: dict[int, bool] = {}
    for note in {note.fact("ballot"): note for note in notes if note.kind in {"promised", "accepted"}}.values():
        for place, part in enumerate(ballot_of(note)):
            if is_name.setdefault(place, isinstance(part, str)) != isinstance(part, str):
                hint = "Use the same types in all ballots"
                raise malformed_note(note, "ballot", "cannot be compared with earlier ones", hint)
    return notes


def _unsynced(evidence: Evidence, faults: Sequence[ActiveFault]) -> Iterator[Note]:
    """Yield the notes of each node's last instant before a crash, unless there was time to sync them."""
    stalls = [fault for fault in faults if fault.traits.node in {"paused", "slow", "slow-disk"}]
    syncs_ns = SYNCS_PER_HANDLER_MAX * delays_of(evidence).sync_ns
    latest: dict[str, list[Note]] = {}
    for note in evidence.trace.of_kind(*VOTES, "crash"):
        notes = latest.setdefault(note.node, [])
        if note.kind == "crash":
            if notes and (note.time - notes[0].time <= syncs_ns or _is_stalled(stalls, notes[0], syncs_ns)):
                yield from notes
            notes.clear()
        else:
            if notes and notes[0].time < note.time:
                notes.clear()
            notes.append(note)


def _is_stalled(stalls: Sequence[ActiveFault], note: Note, syncs_ns: int) -> bool:
    """Return whether a fault may have held up the sync that followed a note. A fault without names affects all nodes."""
    return any(
        (fault.target == note.node or not isinstance(fault.target, str))
        and fault.time.overlaps(note.time, note.time + syncs_ns)
        for fault in stalls
    )


class PromisedByQuorum(SafetyProperty):
    """Checks that a majority has promised a ballot before it is accepted.

    The lowest ballot of a slot needs no promises. It may differ between slots, as in Mencius.

    A node with an `interrupted` note may have promised without noting it, and counts as a voter from then on. A
    restored promise counts, because a crash may have prevented its note.
    """

    name = "promised-by-quorum"
    required_notes = ("promised", "accepted")
    observed_notes = frozenset({*required_notes, "restored", "interrupted"})

    def _begin(self) -> None:
        self._promises: dict[tuple[Ballot, int | None], dict[str, Note]] = {}
        self._interrupted: set[str] = set()
        self._lowest: dict[int | None, Ballot] = {}  # by slot, or None for the notes that cover all slots
        self._unless_lowest: dict[int | None, tuple[Ballot, Anomaly]] = {}  # violations if a lower ballot appears

    def observe(self, note: Note, /) -> Anomaly | None:
        """Record a promise, or count the promises for an acceptance."""
        if note.kind == "interrupted":
            self._interrupted.add(note.node)
        if note.kind not in {"promised", "accepted", "restored"}:
            return None
        ballot, slot = ballot_of(note), slot_of(note)
        if anomaly := self._record_ballot(ballot, slot):
            return anomaly
        if note.kind != "accepted":
            self._promises.setdefault((ballot, slot), {}).setdefault(note.node, note)
            return None
        if 2 * len(self._interrupted) > len(self.nodes):
            return None
        anomaly = self._count_promises(note, ballot, slot)
        if ballot > min(self._lowest[slot], self._lowest.get(None, ballot)):
            self.checked += 1
            return anomaly
        if anomaly is not None:
            self._unless_lowest.setdefault(slot, (ballot, anomaly))
        return None

    def _record_ballot(self, ballot: Ballot, slot: int | None) -> Anomaly | None:
        """Return the violation of an earlier acceptance whose ballot now turns out not to be the lowest of its slot."""
        if slot in self._lowest and self._lowest[slot] <= ballot:
            return None
        self._lowest[slot] = ballot
        excused = self._unless_lowest.values() if slot is None else filter(None, [self._unless_lowest.get(slot)])
        return next((anomaly for higher, anomaly in excused if ballot < higher), None)

    def _count_promises(self, note: Note, ballot: Ballot, slot: int | None) -> Anomaly | None:
        promises = self._promises.get((ballot, None), {}) | self._promises.get((ballot, slot), {})
        if 2 * len(self._interrupted.union(promises)) > len(self.nodes):
            return None
        headline = (
            f"{note.node} accepts at ballot {format_ballot(ballot)}, "
            f"which only {len(promises)} of {len(self.nodes)} nodes had promised:"
        )
        rule = "A proposer must wait until a majority has promised its current ballot."
        return anomaly_from_notes("no-promises", headline, *promises.values(), note, because=rule)


class _Vote(NamedTuple):
    ballot: Ballot
    note: Note


class AcceptorsDurable(SafetyProperty):
    """Checks that an acceptor starts with every promise and acceptance that it noted before, or with higher ones."""

    name = "acceptors-durable"
    required_notes = ("acceptor_started", "promised", "accepted")

    def _begin(self) -> None:
        self._votes: dict[str, dict[tuple[str, int | None], _Vote]] = {}

    def observe(self, note: Note, /) -> Anomaly | None:
        """Record a vote, or compare a starting acceptor with its votes."""
        votes = self._votes.setdefault(note.node, {})
        if note.kind in {"promised", "accepted"}:
            slot, vote = slot_of(note), _Vote(ballot_of(note), note)
            if votes.setdefault((note.kind, slot), vote).ballot < vote.ballot:
                votes[note.kind, slot] = vote
        elif note.kind == "acceptor_started":
            return self._compare(votes, note)
        return None

    def _compare(self, votes: dict[tuple[str, int | None], _Vote], started: Note) -> Anomaly | None:
        state = {kind: _ballots(started, kind) for kind in ("promised", "accepted")}
        discarded = started.fact("compacted") if len(started.facts) > 2 else None
        if discarded is True:  # the only decree is final
            return None
        compacted = None if discarded is None else number(started, "compacted")
        for (kind, slot), vote in votes.items():
            if compacted is not None and slot is not None and slot <= compacted:
                continue
            self.checked += 1
            kept = [state[kind][key] for key in (slot, None) if key in state[kind]]
            if kind == "promised":  # an acceptor may store an acceptance in place of a promise
                kept += [ballot for key, ballot in state["accepted"].items() if slot in {key, None}]
            if not any(_rank(ballot) >= _rank(vote.ballot) for ballot in kept):
                return _explain_loss(kind, slot, vote, started)
        return None


def _ballots(started: Note, kind: str) -> dict[Value, Ballot]:
    """Return the ballots of a starting acceptor by slot.

    The note has None, one ballot, or pairs of a slot and a ballot. An initial ballot may have None in place of a node.
    """
    pairs: Any = started.fact(kind)
    if not (isinstance(pairs, tuple) and all(isinstance(pair, tuple) and len(pair) == 2 for pair in pairs)):
        pairs = () if pairs is None else ((None, pairs),)
    given = {slot: tuple(filter(_is_set, ballot)) if isinstance(ballot, tuple) else ballot for slot, ballot in pairs}
    return {slot: as_ballot(ballot, started) for slot, ballot in given.items() if ballot != ()}


def _is_set(part: Value) -> bool:
    return part is not None


def _rank(ballot: Ballot) -> list[tuple[bool, Any]]:
    """Return a sort key under which an initial ballot of any shape can be compared."""
    return [(isinstance(part, str), part) for part in ballot]


def check_acceptors_durable(evidence: Evidence) -> Verdict:
    """Check `AcceptorsDurable` on the synced notes, and tell a vote that was overwritten from one that was not synced.

    The overwriting vote may be a note directly before the crash, so it is sought among all notes.
    """
    verdict = OnSyncedNotes(AcceptorsDurable())(evidence)
    if not isinstance(verdict, Refuted):
        return verdict
    vote, started = verdict.anomaly.facts
    state, slot = _ballots(started, vote.kind), slot_of(vote)
    kept = state.get(slot, state.get(None))
    later = dropwhile(lambda note: note is not vote, evidence.trace.of_kind(vote.kind))
    for note in takewhile(lambda note: note.time <= started.time, later):
        if note.node == vote.node and slot_of(note) == slot and ballot_of(note) == kept:
            return replace(verdict, anomaly=_explain_overwrite(vote, note, started))
    return verdict


def _explain_overwrite(vote: Note, lower: Note, started: Note) -> Anomaly:
    """Explain that the acceptor itself replaced a vote with a lower one, which a restart only reveals."""
    slot = slot_of(vote)
    noun, where = "promise" if vote.kind == "promised" else "acceptance", "" if slot is None else f" in slot {slot}"
    headline = (
        f"{started.node} replaces its {noun} of ballot {format_ballot(ballot_of(vote))}{where} "
        f"with one of the lower ballot {format_ballot(ballot_of(lower))}:"
    )
    rule = "An acceptor must raise its promise to every ballot that it promises or accepts, and ignore lower ballots."
    because = f"{rule} The restart only reveals the state."
    return anomaly_from_notes(f"{noun}-overwritten", headline, vote, lower, started, because=because)


def _explain_loss(kind: str, slot: int | None, vote: _Vote, started: Note) -> Anomaly:
    noun, where = "promise" if kind == "promised" else "acceptance", "" if slot is None else f" in slot {slot}"
    headline = f"{started.node} restarts without its {noun} of ballot {format_ballot(vote.ballot)}{where}:"
    rule = f"An acceptor must store and sync its {noun} before it replies, and read it back when it starts."
    return anomaly_from_notes(f"{noun}-lost", headline, vote.note, started, because=rule)
