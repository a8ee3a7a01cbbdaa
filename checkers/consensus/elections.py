"""Terms, votes and leaders, and how leaders commit (Ongaro and Ousterhout, 'In Search of an Understandable Consensus Algorithm', 5.1 to 5.4)."""

from __future__ import annotations

from typing import ClassVar, Final

from ...histories.trace import LIFECYCLE, Note
from ...histories.values import Value
from ..runs.monitor import SafetyProperty
from ..runs.notes import number, tell
from ..verdict import Anomaly
from .log_state import HeldEntry, LogChange, Quorum
from .replicas import LogProperty


class ElectionSafety(SafetyProperty):
    """At most one node leads in a term. The same node may be elected in it again, after a crash."""

    name = "election-safety"
    looks_at = ("leads",)
    heeds = frozenset(looks_at)

    def _begin(self) -> None:
        self._leaders: dict[int, Note] = {}

    def observe(self, note: Note, /) -> Anomaly | None:
        """Take in a note; only `leads` says anything here."""
        if note.kind != "leads":
            return None
        self.judged += 1
        term = number(note, "term")
        leader = self._leaders.setdefault(term, note)
        if leader.node == note.node:
            return None
        rule = "A term has at most one leader."
        return tell(
            "two-leaders", f"Both {leader.node} and {note.node} lead in term {term}:", leader, note, because=rule
        )


class VotesOnce(SafetyProperty):
    """A node votes for one candidate in a term, whatever crash comes between. The vote that it restored is its vote."""

    name = "votes-once"
    looks_at = ("voted",)
    heeds = frozenset({"voted", "restored"})

    def _begin(self) -> None:
        self._votes: dict[tuple[str, int], tuple[Value, Note]] = {}

    def observe(self, note: Note, /) -> Anomaly | None:
        """Take in a note; `voted` and `restored` tell of votes."""
        if note.kind not in self.heeds:
            return None
        candidate = note.fact("candidate" if note.kind == "voted" else "voted")
        if candidate is None:
            return None
        self.judged += 1
        term = number(note, "term")
        first, earlier = self._votes.setdefault((note.node, term), (candidate, note))
        if first == candidate:
            return None
        headline = f"In term {term}, {note.node} votes for {first} and for {candidate}:"
        return tell("voted-twice", headline, earlier, note, because="A node has one vote in a term, crash or no crash.")


class TermMonotone(SafetyProperty):
    """The current term of a node never goes back, not over a restart either."""

    name = "term-monotone"
    looks_at = ("term", "voted", "leads")
    heeds = frozenset({*looks_at, "restored"})

    def _begin(self) -> None:
        self._highest: dict[str, Note] = {}

    def observe(self, note: Note, /) -> Anomaly | None:
        """Take in a note; every kind that tells the current term counts."""
        if note.kind not in self.heeds:
            return None
        self.judged += 1
        term = number(note, "term")
        highest = self._highest.get(note.node)
        if highest is None or term >= number(highest, "term"):
            self._highest[note.node] = note
            return None
        headline = f"{note.node} is in term {term} after it was in term {number(highest, 'term')}:"
        return tell("term-went-back", headline, highest, note, because="The current term of a node only grows.")


RULE: Final = "A write is acknowledged by the one leader of its entry's term."


class EntitledAnswers(SafetyProperty):
    """Every acknowledged write was acknowledged by the one leader of its entry's term.

    The node that notes `acknowledged` has noted before, in the same incarnation, that it leads in that term; and no other
    node ever does. An acknowledgement without an index is of something that has no entry, and is not judged.
    """

    name = "entitled-answers"
    looks_at = ("acknowledged",)
    heeds = frozenset({"acknowledged", "leads", *LIFECYCLE})

    def _begin(self) -> None:
        self._led: dict[str, dict[int, Note]] = {}
        self._leaders: dict[int, dict[str, Note]] = {}
        self._answers: dict[int, Note] = {}

    def observe(self, note: Note, /) -> Anomaly | None:
        """Take in a note; answers are held against leaders, and leaders against answers."""
        if note.kind in LIFECYCLE:
            self._led.pop(note.node, None)
        elif note.kind == "leads":
            return self._lead(note)
        elif note.kind == "acknowledged" and note.fact("index") is not None:
            return self._answer(note)
        return None

    def _lead(self, note: Note) -> Anomaly | None:
        term = number(note, "term")
        self._led.setdefault(note.node, {})[term] = note
        self._leaders.setdefault(term, {}).setdefault(note.node, note)
        answer = self._answers.get(term)
        return _two_leaders(answer, note) if answer is not None and answer.node != note.node else None

    def _answer(self, note: Note) -> Anomaly | None:
        self.judged += 1
        term = number(note, "term")
        self._answers.setdefault(term, note)
        others = (leads for node, leads in self._leaders.get(term, {}).items() if node != note.node)
        if other := next(others, None):
            return _two_leaders(note, other)
        return None if term in self._led.get(note.node, {}) else _no_leader(note)


def _two_leaders(answer: Note, leads: Note) -> Anomaly:
    headline = f"{answer.node} acknowledges an entry of term {number(leads, 'term')}, in which {leads.node} leads:"
    return tell("not-the-leader", headline, answer, leads, because=RULE)


def _no_leader(answer: Note) -> Anomaly:
    headline = (
        f"{answer.node} acknowledges an entry of term {number(answer, 'term')}, and has not led in it since it started:"
    )
    return tell("not-the-leader", headline, answer, because=RULE)


# --- how leaders commit (5.3 and 5.4.2)

QUORUM: Final = "A leader commits what a majority of the members holds durably."
OWN_TERM: Final = "A leader commits by counting only an entry of its own term; earlier ones are committed below it."
STANDS: Final = "What is committed stays so: in one life of a node its commit index never goes back."


class CommitStands(SafetyProperty):
    """In one life of a node its commit index never goes back (Ongaro and Ousterhout, figure 2: it increases monotonically).

    What it installs from a snapshot is committed, too. A node that starts again has forgotten how far it had come.
    """

    name = "commit-stands"
    looks_at = ("committed",)
    heeds: ClassVar = frozenset({"committed", "installed", *LIFECYCLE})

    def _begin(self) -> None:
        self._last: dict[str, Note] = {}

    def observe(self, note: Note, /) -> Anomaly | None:
        """Take in a note."""
        if note.kind in LIFECYCLE:
            self._last.pop(note.node, None)
            return None
        if note.kind not in self.heeds:
            return None
        before = self._last.get(note.node)
        self._last[note.node] = note
        if before is None:
            return None
        self.judged += 1
        index, had = number(note, "index"), number(before, "index")
        if index >= had:
            return None
        lost = f"index {had}" if index + 1 == had else f"indices {index + 1} to {had}"
        headline = f"{note.node} takes back that {lost} {'is' if index + 1 == had else 'are'} committed:"
        return tell("commit-went-back", headline, before, note, because=STANDS)


class CommitByQuorum(LogProperty):
    """What a leader commits is on a majority of the disks of its members, and of its own term.

    `committed` of a node that leads is a commit by counting: up to an entry that a majority of the configuration in force
    at the leader holds durably (who is down or silent counts as holding what it may hold), and whose term is the leader's.
    An entry of an older term is committed together with one of the leader's own above it; where somebody knew before that
    it is committed, saying so is no commit. An entry that nobody knows is not judged.
    """

    name = "commit-by-quorum"
    looks_at = ("leads", "committed", "appended")

    def _begin(self) -> None:
        super()._begin()
        self._highest = 0

    def examine(self, note: Note, change: LogChange) -> Anomaly | None:
        """Take in a note; what a leader commits is judged."""
        if note.kind != "committed":
            return None
        index, known = number(note, "index"), self._highest
        self._highest = max(known, index)
        quorum = change.quorum
        if quorum is None or quorum.held is None or quorum.leads is None:
            return None
        self.judged += 1
        return _by_count(quorum, quorum.held, quorum.leads, note) or (
            _by_term(quorum.held, quorum.leads, note) if index > known else None
        )


def _by_count(quorum: Quorum, held: HeldEntry, leads: Note, note: Note) -> Anomaly | None:
    configuration = quorum.in_force[-1]
    if configuration.has_majority(quorum.holders):
        return None
    holders = [node for node in configuration.members if node in quorum.holders]
    who = f"only {' and '.join(holders)} may have it" if holders else "nobody has it"
    headline = (
        f"{note.node} commits index {held.index} of term {held.term}; "
        f"{who}, and the members are {', '.join(configuration.members)}:"
    )
    notes = [there.note for node in holders if (there := quorum.holders[node]) is not None]
    return tell("too-few-disks", headline, leads, *notes, note, because=QUORUM)


def _by_term(held: HeldEntry, leads: Note, note: Note) -> Anomaly | None:
    term = number(leads, "term")
    if held.term >= term:
        return None
    headline = f"{note.node} leads in term {term}, and commits up to index {held.index} of term {held.term}:"
    return tell("old-term-by-counting", headline, held.note, leads, note, because=OWN_TERM)
