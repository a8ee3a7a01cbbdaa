"""Raft's safety rules for terms, votes, leaders and commitment.

Source: Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm", sections 5.1 to 5.4.
"""

from __future__ import annotations

from typing import ClassVar, Final

from ...histories.trace import LIFECYCLE, Note
from ...histories.values import Value
from ..runs.monitor import SafetyProperty
from ..runs.notes import anomaly_from_notes, number
from ..verdict import Anomaly
from .log_state import LogChange, LogEntry, Quorum
from .replicas import LogProperty


class ElectionSafety(SafetyProperty):
    """Election safety: each term has at most one leader. The same node may be reelected in it after a crash."""

    name = "election-safety"
    required_notes = ("leads",)
    observed_notes = frozenset(required_notes)

    def _begin(self) -> None:
        self._leaders: dict[int, Note] = {}

    def observe(self, note: Note, /) -> Anomaly | None:
        if note.kind != "leads":
            return None
        self.checked += 1
        term = number(note, "term")
        leader = self._leaders.setdefault(term, note)
        if leader.node == note.node:
            return None
        rule = "A term has at most one leader."
        return anomaly_from_notes(
            "two-leaders", f"Both {leader.node} and {note.node} lead in term {term}:", leader, note, because=rule
        )


class VotesOnce(SafetyProperty):
    """Checks that a node votes for at most one candidate per term, across crashes. A restored vote counts."""

    name = "votes-once"
    required_notes = ("voted",)
    observed_notes = frozenset({"voted", "restored"})

    def _begin(self) -> None:
        self._votes: dict[tuple[str, int], tuple[Value, Note]] = {}

    def observe(self, note: Note, /) -> Anomaly | None:
        if note.kind not in self.observed_notes:
            return None
        candidate = note.fact("candidate" if note.kind == "voted" else "voted")
        if candidate is None:
            return None
        self.checked += 1
        term = number(note, "term")
        first, earlier = self._votes.setdefault((note.node, term), (candidate, note))
        if first == candidate:
            return None
        headline = f"In term {term}, {note.node} votes for {first} and for {candidate}:"
        return anomaly_from_notes(
            "voted-twice", headline, earlier, note, because="A node may vote only once per term, even across crashes."
        )


class TermMonotone(SafetyProperty):
    """Checks that a node's current term never decreases, even across restarts."""

    name = "term-monotone"
    required_notes = ("term", "voted", "leads")
    observed_notes = frozenset({*required_notes, "restored"})

    def _begin(self) -> None:
        self._highest: dict[str, Note] = {}

    def observe(self, note: Note, /) -> Anomaly | None:
        if note.kind not in self.observed_notes:
            return None
        self.checked += 1
        term = number(note, "term")
        highest = self._highest.get(note.node)
        if highest is None or term >= number(highest, "term"):
            self._highest[note.node] = note
            return None
        headline = f"{note.node} is in term {term} after it was in term {number(highest, 'term')}:"
        return anomaly_from_notes(
            "term-went-back", headline, highest, note, because="A node's current term must never decrease."
        )


RULE: Final = "Only the leader of an entry's term may acknowledge it."


class AcknowledgedByLeader(SafetyProperty):
    """Checks that every write is acknowledged by the only leader of its entry's term.

    The acknowledging node must have noted `leads` for that term in the same incarnation, and no other node may ever
    lead in that term. An acknowledgement without an index has no log entry and is not checked.
    """

    name = "entitled-answers"
    required_notes = ("acknowledged",)
    observed_notes = frozenset({"acknowledged", "leads", *LIFECYCLE})

    def _begin(self) -> None:
        self._led: dict[str, dict[int, Note]] = {}
        self._leaders: dict[int, dict[str, Note]] = {}
        self._acks: dict[int, Note] = {}

    def observe(self, note: Note, /) -> Anomaly | None:
        if note.kind in LIFECYCLE:
            self._led.pop(note.node, None)
        elif note.kind == "leads":
            return self._lead(note)
        elif note.kind == "acknowledged" and note.fact("index") is not None:
            return self._acknowledge(note)
        return None

    def _lead(self, note: Note) -> Anomaly | None:
        term = number(note, "term")
        self._led.setdefault(note.node, {})[term] = note
        self._leaders.setdefault(term, {}).setdefault(note.node, note)
        ack = self._acks.get(term)
        return _explain_two_leaders(ack, note) if ack is not None and ack.node != note.node else None

    def _acknowledge(self, note: Note) -> Anomaly | None:
        self.checked += 1
        term = number(note, "term")
        self._acks.setdefault(term, note)
        others = (leads for node, leads in self._leaders.get(term, {}).items() if node != note.node)
        if other := next(others, None):
            return _explain_two_leaders(note, other)
        return None if term in self._led.get(note.node, {}) else _explain_not_leader(note)


def _explain_two_leaders(ack: Note, leads: Note) -> Anomaly:
    headline = f"{ack.node} acknowledges an entry of term {number(leads, 'term')}, in which {leads.node} leads:"
    return anomaly_from_notes("not-the-leader", headline, ack, leads, because=RULE)


def _explain_not_leader(ack: Note) -> Anomaly:
    headline = (
        f"{ack.node} acknowledges an entry of term {number(ack, 'term')}, but has not led that term since it started:"
    )
    return anomaly_from_notes("not-the-leader", headline, ack, because=RULE)


# --- commitment rules (sections 5.3 and 5.4.2)

QUORUM: Final = "A leader may commit only entries that are durable on a majority of the members."
OWN_TERM: Final = "A leader may commit by counting replicas only in its own term; earlier entries commit indirectly."
COMMIT_MONOTONE: Final = "A node's commit index must never decrease within an incarnation."


class CommitIndexMonotone(SafetyProperty):
    """Checks that a node's commit index never decreases within an incarnation (Ongaro and Ousterhout, figure 2).

    An installed snapshot counts as committed. A restart resets the commit index.
    """

    name = "commit-stands"
    required_notes = ("committed",)
    observed_notes: ClassVar = frozenset({"committed", "installed", *LIFECYCLE})

    def _begin(self) -> None:
        self._last: dict[str, Note] = {}

    def observe(self, note: Note, /) -> Anomaly | None:
        if note.kind in LIFECYCLE:
            self._last.pop(note.node, None)
            return None
        if note.kind not in self.observed_notes:
            return None
        before = self._last.get(note.node)
        self._last[note.node] = note
        if before is None:
            return None
        self.checked += 1
        index, previous_index = number(note, "index"), number(before, "index")
        if index >= previous_index:
            return None
        lost = f"index {previous_index}" if index + 1 == previous_index else f"indices {index + 1} to {previous_index}"
        headline = f"{note.node} no longer considers {lost} committed:"
        return anomaly_from_notes("commit-went-back", headline, before, note, because=COMMIT_MONOTONE)


class CommitByQuorum(LogProperty):
    """Checks that a leader commits only entries of its own term that are on a majority of disks.

    A leader's `committed` note commits by counting replicas. The entry must be durable on a majority of the leader's
    current configuration; a node that is down or silent counts as holding any entry that it might hold. An entry of an
    earlier term commits only below an entry of the leader's term, unless some node already knew it to be committed.
    Unknown entries are not checked.
    """

    name = "commit-by-quorum"
    required_notes = ("leads", "committed", "appended")

    def _begin(self) -> None:
        super()._begin()
        self._highest = 0

    def examine(self, note: Note, change: LogChange) -> Anomaly | None:
        if note.kind != "committed":
            return None
        index, previous_highest = number(note, "index"), self._highest
        self._highest = max(previous_highest, index)
        quorum = change.quorum
        if quorum is None or quorum.log_entry is None or quorum.leads is None:
            return None
        self.checked += 1
        return _check_majority(quorum, quorum.log_entry, quorum.leads, note) or (
            _check_term(quorum.log_entry, quorum.leads, note) if index > previous_highest else None
        )


def _check_majority(quorum: Quorum, entry: LogEntry, leads: Note, note: Note) -> Anomaly | None:
    configuration = quorum.in_force[-1]
    if configuration.has_majority(quorum.holders):
        return None
    holders = [node for node in configuration.members if node in quorum.holders]
    copies = f"only {' and '.join(holders)} may have it" if holders else "no member has it"
    headline = (
        f"{note.node} commits index {entry.index} of term {entry.term}; "
        f"{copies}, and the members are {', '.join(configuration.members)}:"
    )
    notes = [copy.note for node in holders if (copy := quorum.holders[node]) is not None]
    return anomaly_from_notes("too-few-disks", headline, leads, *notes, note, because=QUORUM)


def _check_term(entry: LogEntry, leads: Note, note: Note) -> Anomaly | None:
    term = number(leads, "term")
    if entry.term >= term:
        return None
    headline = f"{note.node} leads in term {term}, and commits up to index {entry.index} of term {entry.term}:"
    return anomaly_from_notes("old-term-by-counting", headline, entry.note, leads, note, because=OWN_TERM)
