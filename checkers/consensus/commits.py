"""Raft's rules for commitment.

Source: Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm", figure 2 and sections 5.3 and 5.4.2.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from ...histories.trace import LIFECYCLE, Note
from ..runs.notes import anomaly_from_notes, number
from ..verdict import Anomaly
from .log_state import KnownLog, LogChange, LogEntry, Members
from .replicas import LogProperty

QUORUM: Final = "A leader may commit only entries that are durable on a majority of the members."
OWN_TERM: Final = "A leader may commit by counting replicas only in its own term; earlier entries commit indirectly."
COMMIT_MONOTONE: Final = "A node's commit index must never decrease within an incarnation."


class CommitIndexMonotone(LogProperty):
    """Checks that a node's commit index never decreases within an incarnation. An installed snapshot counts as committed.

    With sparse notes only a leader is checked, within its term, because the rule `min(leaderCommit, index of last new
    entry)` of figure 2 can lower the commit index of a follower.
    """

    name = "commit-stands"
    sparse_name = "leader-commit-grows"
    required_notes = ("committed",)
    examined_notes = frozenset({"committed", "installed", "leads", *LIFECYCLE})

    def _begin(self) -> None:
        super()._begin()
        self._last: dict[str, Note] = {}

    def examine(self, note: Note, change: LogChange) -> Anomaly | None:
        if note.kind in LIFECYCLE or (self.sparse and change.leads is None):
            self._last.pop(note.node, None)
            return None
        if note.kind == "leads":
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
    """Checks that a committed entry is on a majority of the committing node's current members.

    It checks the first commit of each index, and with complete notes every commit of a leader. With sparse notes, the
    node must have noted its members in an earlier step, because either configuration may have decided a commit in the
    step that changes them.
    """

    name = "commit-by-quorum"
    sparse_name = "committed-by-members"
    required_notes = ("leads", "committed", "appended")
    examined_notes = frozenset({"committed", "configured", "restart"})

    def _begin(self) -> None:
        super()._begin()
        self._configured_ns: dict[str, int] = {}
        self._suspect: tuple[Note, Anomaly] | None = None

    def examine(self, note: Note, change: LogChange) -> Anomaly | None:
        """Check a commit. With sparse notes it counts once its step is over, because the step may yet note new members."""
        if self._suspect is not None and (note.node, note.time) != (self._suspect[0].node, self._suspect[0].time):
            return self.conclude()
        if note.kind == "configured":
            self._suspect = None
        anomaly = self._check_commit(note, change)
        if anomaly is not None and self.sparse:
            self._suspect = self._suspect or (note, anomaly)
            return None
        return anomaly

    def conclude(self) -> Anomaly | None:
        """Return the violation of the last step, if any."""
        return None if self._suspect is None else self._suspect[1]

    def _check_commit(self, note: Note, change: LogChange) -> Anomaly | None:
        if note.kind == "configured":
            self._configured_ns[note.node] = note.time
        elif note.kind == "restart":
            self._configured_ns.pop(note.node, None)
        quorum = change.quorum
        if quorum is None or (entry := quorum.log_entry) is None:
            return None
        if self.sparse and self._configured_ns.get(note.node, note.time) == note.time:
            return None
        self.checked += 1
        configuration = quorum.in_force[-1]
        if configuration.has_majority(quorum.holders):
            return None
        holders = [node for node in configuration.members if node in quorum.holders]
        copies = f"only {' and '.join(holders)} may have it" if holders else "no member has it"
        headline = (
            f"{note.node} commits index {entry.index} of term {entry.term}; "
            f"{copies}, and the members are {', '.join(configuration.members)}:"
        )
        notes = (change.leads, *(copy.note for node in holders if (copy := quorum.holders[node])), note)
        return anomaly_from_notes("too-few-disks", headline, *dict.fromkeys(filter(None, notes)), because=QUORUM)


class CommitsInOwnTerm(LogProperty):
    """Checks that a leader is never the first to commit up to an entry of an earlier term.

    With sparse notes it may do so if every member has the entry, as section 5.4.2 allows, or if a majority has a later
    entry of the leader's term, because it may note one index at a time.
    """

    name = "commits-in-own-term"
    required_notes = ("leads", "committed", "appended")
    examined_notes = frozenset({"committed"})

    def examine(self, note: Note, change: LogChange) -> Anomaly | None:
        quorum, leads = change.quorum, change.leads
        if quorum is None or leads is None or not quorum.is_first or (entry := quorum.log_entry) is None:
            return None
        self.checked += 1
        term = number(leads, "term")
        if entry.term >= term or (self.sparse and _is_safe(entry, term, quorum.logs, quorum.in_force[-1])):
            return None
        headline = f"{note.node} leads in term {term}, and commits up to index {entry.index} of term {entry.term}:"
        notes = dict.fromkeys((entry.note, leads, note))
        return anomaly_from_notes("old-term-by-counting", headline, *notes, because=OWN_TERM)


def _is_safe(entry: LogEntry, leader_term: int, logs: Mapping[str, KnownLog], configuration: Members) -> bool:
    """Return whether all members might have the entry, or a majority a later entry of the leader's term."""

    def holders(index: int, term: int) -> set[str]:
        return {node for node, log in logs.items() if log.may_hold(index, term)}

    if holders(entry.index, entry.term).issuperset(configuration.members):
        return True
    later = range(entry.index + 1, max(log.last_index for log in logs.values()) + 2)
    return any(configuration.has_majority(holders(index, leader_term)) for index in later)
