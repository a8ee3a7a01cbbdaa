"""Raft's log properties: leader append-only, log matching and leader completeness.

Source: Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm", sections 5.3 and 5.4.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, ClassVar, Final, NamedTuple

from ...histories.trace import LIFECYCLE, Note
from ...histories.values import to_json
from ..runs.notes import anomaly_from_notes, number
from ..verdict import Anomaly
from .log_state import KnownLog, LogChange, LogEntry, LogPrefix
from .replicas import LogProperty


class LeaderAppendOnly(LogProperty):
    """Leader append-only: a leader never deletes or overwrites entries in its own log.

    A node is the leader from its `leads` note until it notes a higher term or crashes.
    """

    name = "leader-append-only"
    required_notes = ("leads", "appended")

    def _begin(self) -> None:
        super()._begin()
        self._leads: dict[str, Note] = {}

    def examine(self, note: Note, change: LogChange) -> Anomaly | None:
        kind = note.kind
        if kind == "leads":
            self._leads[note.node] = note
        leads = self._leads.get(note.node)
        if leads is None:
            return None
        if kind not in REWRITES:
            if kind in LIFECYCLE or _is_in_higher_term(note, than=leads):
                del self._leads[note.node]
            return None
        self.judged += 1
        return None if change.lost_from is None else _explain_rewrite(leads, note, change)


REWRITES: Final = frozenset({"appended", "truncated", "installed"})
"""The kinds of note with which a running node changes its log."""


def _is_in_higher_term(note: Note, *, than: Note) -> bool:
    return note.kind in {"term", "voted", "restored"} and number(note, "term") > number(than, "term")


def _explain_rewrite(leads: Note, note: Note, change: LogChange) -> Anomaly:
    verb = "overwrites" if note.kind == "appended" else "deletes"
    headline = (
        f"{note.node} leads in term {number(leads, 'term')}, and {verb} its log from index {change.lost_from} on:"
    )
    lost = [held.note for held in change.lost[:1]]
    return anomaly_from_notes(
        f"leader-{verb}", headline, leads, *lost, note, because="A leader may only append to its log."
    )


class LogMatching(LogProperty):
    """Log matching: two logs that have an entry with the same index and term are identical up to that entry.

    Logs from any two moments are compared, because only the leader of a term creates its entries, and they never
    change. Prefixes are interned, so each note costs one lookup.
    """

    name = "log-matching"
    required_notes = ("appended",)

    def _begin(self) -> None:
        super()._begin()
        self._first: dict[tuple[int, int], LogEntry] = {}

    def examine(self, note: Note, change: LogChange) -> Anomaly | None:
        """Compare each added entry with the first entry seen at its index and term."""
        for held in change.placed:
            self.judged += 1
            anomaly = self._compare(held, note)
            if anomaly is not None:
                return anomaly
        return None

    def _compare(self, held: LogEntry, note: Note) -> Anomaly | None:
        where = held.index, held.term
        first = self._first.setdefault(where, held)
        if first is held or (first.prefix is held.prefix and held.prefix is not None):
            return None
        if not first.is_same_entry(held):
            return _two_entries(first, held)
        if first.prefix is None:
            self._first[where] = held
        elif held.prefix is not None and held.prefix is not first.prefix:
            return _two_prefixes(first, held, note)
        return None


def _two_entries(first: LogEntry, second: LogEntry) -> Anomaly:
    return anomaly_from_notes(
        "two-entries",
        f"At index {first.index}, term {first.term}, {first.note.node} has {to_json(first.command)} "
        f"and {second.note.node} has {to_json(second.command)}:",
        first.note,
        second.note,
        because="An index and a term must identify one entry.",
    )


def _two_prefixes(first: LogEntry, second: LogEntry, last: Note) -> Anomaly:
    mine, theirs = _lowest_difference(first.prefix, second.prefix)
    notes = dict.fromkeys((first.note, second.note, last))
    return anomaly_from_notes(
        "two-prefixes",
        f"{first.note.node} has the entry of index {first.index}, term {first.term}, after {_describe(mine)}; "
        f"{second.note.node} has it after {_describe(theirs)}:",
        *notes,
        because="Logs that share an entry must be identical up to that entry.",
    )


def _lowest_difference(left: LogPrefix | None, right: LogPrefix | None) -> tuple[LogPrefix | None, LogPrefix | None]:
    """Return the entries at the lowest index at which two logs differ, with None for a missing entry."""
    lefts, rights = _entries(left), _entries(right)
    for index in sorted({*lefts, *rights}):
        mine, theirs = lefts.get(index), rights.get(index)
        if mine is not theirs:
            return mine, theirs
    return None, None


def _entries(prefix: LogPrefix | None) -> Mapping[int, LogPrefix]:
    entries = {}
    while prefix is not None:
        entries[prefix.index] = prefix
        prefix = prefix.below
    return entries


def _describe(entry: LogPrefix | None) -> str:
    if entry is None:
        return "a missing entry"
    return f"{to_json(entry.command)} of term {entry.term} at index {entry.index}"


class _Commit(NamedTuple):
    """An entry, the lowest term in which a node reported it as committed, and that note."""

    held: LogEntry
    term: int
    note: Note


class _Election(NamedTuple):
    """A leader's log at the moment of its election."""

    term: int
    note: Note
    log: KnownLog


class LeaderCompleteness(LogProperty):
    """Leader completeness: an entry committed in a term is in the log of every leader of a higher term.

    The relevant term is that of the commit, not of the entry. A `committed` note shows that the entries were committed
    in the node's current term at the latest, so every leader of a higher term must have them from its election on. The
    commit and the election may be noted in either order.
    """

    name = "leader-completeness"
    required_notes = ("committed", "leads", "appended")
    settled: ClassVar[str] = "committed"

    def _begin(self) -> None:
        super()._begin()
        self._commits: dict[Any, _Commit] = {}
        self._elections: list[_Election] = []
        self._highest_term = 0

    def examine(self, note: Note, change: LogChange) -> Anomaly | None:
        if change.elected is not None:
            return self._elect(_Election(number(note, "term"), note, change.elected))
        return self._commit(note, change.term, change.committed) if change.term is not None else None

    def _elect(self, election: _Election) -> Anomaly | None:
        self._elections.append(election)
        self._highest_term = max(self._highest_term, election.term)
        return self._first_gap(self._commits.values(), [election])

    def _commit(self, note: Note, term: int, committed: Sequence[LogEntry]) -> Anomaly | None:
        new_commits = [_Commit(held, term, note) for held in committed if self._is_new(held, term)]
        self._commits.update({_key(commit.held): commit for commit in new_commits})
        return self._first_gap(new_commits, self._elections) if term < self._highest_term else None

    def _is_new(self, held: LogEntry, term: int) -> bool:
        known = self._commits.get(_key(held))
        return known is None or term < known.term

    def _first_gap(self, commits: Iterable[_Commit], elections: Sequence[_Election]) -> Anomaly | None:
        for commit in commits:
            for election in elections:
                if election.term > commit.term:
                    self.judged += 1
                    if _is_missing(commit.held, election):
                        return _explain_incomplete(commit, election, self.settled)
        return None


class KeepsAcknowledged(LeaderCompleteness):
    """Checks that each leader has the entries acknowledged in lower terms before its election, committed or not."""

    name = "keeps-acknowledged"
    required_notes = ("acknowledged", "leads", "appended")
    settled = "acknowledged"

    def examine(self, note: Note, change: LogChange) -> Anomaly | None:
        if change.elected is not None:
            return super().examine(note, change)
        if note.kind == "acknowledged" and change.quorum is not None and change.quorum.held is not None:
            held = change.quorum.held
            self._commits.setdefault(_key(held), _Commit(held, number(note, "term"), note))
        return None


def _key(held: LogEntry) -> Any:
    """Return a key that identifies the entry and, if known, the log before it."""
    return held.entry if held.prefix is None else held.prefix


def _is_missing(held: LogEntry, election: _Election) -> bool:
    there = election.log.known.get(held.index)
    if there is None:
        return held.index not in election.log.unknown
    return not held.is_same_entry(there)


def _explain_incomplete(commit: _Commit, election: _Election, settled: str) -> Anomaly:
    index, leader = commit.held.index, election.note.node
    there = election.log.known.get(index)
    has = f"has {to_json(there.command)} of term {there.term}" if there else "has nothing"
    notes = [commit.held.note, commit.note, *([there.note] if there else []), election.note]
    return anomaly_from_notes(
        "incomplete-leader",
        f"{to_json(commit.held.command)} of term {commit.held.term} is {settled} at index {index} in term {commit.term} "
        f"at the latest, and {leader}, elected in term {election.term}, {has} there:",
        *notes,
        because=f"An entry {settled} in a term must be in the log of every leader of a higher term.",
    )
