"""Raft's log properties: leader append-only, log matching and leader completeness.

Source: Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm", sections 5.3 and 5.4.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, ClassVar, Final, NamedTuple

from msgspec import UNSET

from ...histories.trace import Note
from ..runs.notes import anomaly_from_notes, number
from ..verdict import Anomaly
from .log_state import KnownLog, LogChange, LogEntry, LogPrefix, describe_command
from .replicas import LogProperty

SUFFIX_RULE: Final = "A node must discard the entries after a snapshot that conflicts with its log."


class LeaderAppendOnly(LogProperty):
    """Leader append-only: a leader never deletes or overwrites entries in its own log.

    A node is the leader from its `leads` note until it notes a higher term or crashes. With sparse notes, also only
    until a later leader is elected.
    """

    name = "leader-append-only"
    sparse_name = "leader-only-appends"
    required_notes = ("leads", "appended")
    examined_notes = frozenset({"appended", "truncated", "installed"})

    def examine(self, note: Note, change: LogChange) -> Anomaly | None:
        if change.leads is None:
            return None
        self.checked += 1
        return None if change.lost_from is None else _explain_rewrite(change.leads, note, change)


def _explain_rewrite(leads: Note, note: Note, change: LogChange) -> Anomaly:
    verb = "overwrites" if note.kind == "appended" else "deletes"
    headline = (
        f"{note.node} leads in term {number(leads, 'term')}, and {verb} its log from index {change.lost_from} on:"
    )
    lost = [entry.note for entry in change.lost[:1]]
    return anomaly_from_notes(
        f"leader-{verb}", headline, leads, *lost, note, because="A leader may only append to its log."
    )


class LogMatching(LogProperty):
    """Log matching: two logs that have an entry with the same index and term are identical up to that entry.

    Logs from any two moments are compared, because only the leader of a term creates its entries, and they never
    change. Prefixes are interned, so each note costs one lookup. If a prefix is unknown, the terms of the previous
    entries are compared, from which the property follows by induction.

    A snapshot stands for the committed entries, so the entry that a node restores after it must follow those. With
    sparse notes this needs an `acknowledged` note: other nodes may note a restored log before they repair it.
    """

    name = "log-matching"
    sparse_name = "entries-match"
    required_notes = ("appended",)
    examined_notes = frozenset(
        {*required_notes, "committed", "restored", "log_terms", "acknowledged", "installed", "compacted"}
    )

    def _begin(self) -> None:
        super()._begin()
        self._snapshot_ends: set[tuple[str, int, int]] = set()
        self._installs: dict[str, Note] = {}
        self._first: dict[tuple[int, int], LogEntry] = {}
        self._committed: dict[tuple[int, int], LogEntry] = {}
        self._restarts: dict[str, Note] = {}
        self._notes_repaired_logs = not self.sparse
        self._after_snapshots: dict[tuple[str, int], tuple[Note, LogEntry | None]] = {}

    def examine(self, note: Note, change: LogChange) -> Anomaly | None:
        """Compare each added entry with the first entry seen at its index and term."""
        if note.kind == "committed":
            self._committed |= {(entry.index, entry.term): entry for entry in change.committed}
        elif note.kind == "acknowledged":
            self._notes_repaired_logs = True
        elif note.kind in {"installed", "compacted"}:
            self._snapshot_ends.add((note.node, number(note, "index"), number(note, "term")))
            if note.kind == "installed":
                self._installs[note.node] = note
            return None
        elif note.kind != "appended":
            self._restore(note, change)
        for entry in change.placed:
            if entry.command is UNSET:
                continue
            self.checked += 1
            anomaly = self._compare(entry, note)
            if anomaly is not None:
                return anomaly
        return None

    def _restore(self, note: Note, change: LogChange) -> None:
        """Record the entry after the snapshot of a restarted node. A `log_terms` note may correct it."""
        if note.kind == "restored":
            self._restarts[note.node] = note
        if (restart := self._restarts.get(note.node)) is not None and change.all_logs is not None:
            entry = change.all_logs[note.node].known.get(number(restart, "snapshot_index") + 1)
            self._after_snapshots[note.node, restart.time] = restart, entry

    def conclude(self) -> Anomaly | None:
        """Return an anomaly if a node restored an entry that does not follow its snapshot."""
        if not self._notes_repaired_logs or not self._after_snapshots:
            return None
        by_index = {entry.index: entry for entry in self._committed.values()}
        for restart, entry in self._after_snapshots.values():
            first = self._first.get((entry.index, entry.term)) if entry else None
            last = by_index.get(number(restart, "snapshot_index"))
            if first is None or last is None or first.previous_term is None:
                continue
            # If agreement is violated, the snapshot may end in another entry than the last one committed at its index.
            end = last.index, first.previous_term
            if end not in self._committed and (restart.node, *end) not in self._snapshot_ends:
                headline = (
                    f"{first.note.node} has the entry of index {first.index}, term {first.term}, after an entry of term "
                    f"{first.previous_term}; {restart.node} restores it after a snapshot that ends in term {last.term}:"
                )
                return anomaly_from_notes("two-prefixes", headline, first.note, last.note, restart, because=SUFFIX_RULE)
        return None

    def _compare(self, entry: LogEntry, note: Note) -> Anomaly | None:
        key = entry.index, entry.term
        first = self._first.setdefault(key, entry)
        if first is entry or (first.prefix is entry.prefix and entry.prefix is not None):
            return None
        if not first.is_same_entry(entry):
            return _explain_two_entries(first, entry)
        install = self._installs.get(note.node)
        if install and install.time == note.time and number(install, "index") == entry.index - 1:
            note = install  # the node has kept the entry, and the snapshot has replaced its prefix
        if first.prefix is not None and entry.prefix is not None:
            return _explain_two_prefixes(first, entry, note, *map(_describe, _lowest_difference(first, entry)))
        terms = first.previous_term, entry.previous_term
        if None not in terms and terms[0] != terms[1]:
            return _explain_two_prefixes(first, entry, note, *(f"an entry of term {term}" for term in terms))
        if first.prefix is None and (entry.prefix is not None or entry.previous_term is not None):
            self._first[key] = entry
        return None


def _explain_two_entries(first: LogEntry, second: LogEntry) -> Anomaly:
    return anomaly_from_notes(
        "two-entries",
        f"At index {first.index}, term {first.term}, {first.note.node} has {first.command_text} "
        f"and {second.note.node} has {second.command_text}:",
        first.note,
        second.note,
        because="An index and a term must identify one entry.",
    )


def _explain_two_prefixes(first: LogEntry, second: LogEntry, last: Note, *below: str) -> Anomaly:
    return anomaly_from_notes(
        "two-prefixes",
        f"{first.note.node} has the entry of index {first.index}, term {first.term}, after {below[0]}; "
        f"{second.note.node} has it after {below[1]}:",
        *dict.fromkeys((first.note, last) if last.kind == "installed" else (first.note, second.note, last)),
        because=SUFFIX_RULE
        if last.kind == "installed"
        else "Logs that share an entry must be identical up to that entry.",
    )


def _lowest_difference(left: LogEntry, right: LogEntry) -> tuple[LogPrefix | None, LogPrefix | None]:
    """Return the entries at the lowest index at which two logs differ, with None for a missing entry."""
    lefts, rights = _entries(left.prefix), _entries(right.prefix)
    for index in sorted({*lefts, *rights}):
        left_entry, right_entry = lefts.get(index), rights.get(index)
        if left_entry is not right_entry:
            return left_entry, right_entry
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
    return f"{describe_command(entry.command)} of term {entry.term} at index {entry.index}"


class _Commit(NamedTuple):
    """An entry, the lowest term in which a node reported it as committed, and that note."""

    log_entry: LogEntry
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
    no later than in the node's current term, and in a term that has had a leader. Every leader of a higher term must
    have them from its election on. The commit and the election may be noted in either order.
    """

    name = "leader-completeness"
    sparse_name = "leaders-are-complete"
    required_notes = ("committed", "leads", "appended")
    examined_notes = frozenset({"committed", "leads"})
    entry_status: ClassVar[str] = "committed"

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
        return self._find_missing_entry(self._commits.values(), [election])

    def _commit(self, note: Note, term: int, committed: Sequence[LogEntry]) -> Anomaly | None:
        new_commits = [_Commit(entry, term, note) for entry in committed if self._is_new(entry, term)]
        self._commits.update({_key(commit.log_entry): commit for commit in new_commits})
        return self._find_missing_entry(new_commits, self._elections) if term < self._highest_term else None

    def _is_new(self, entry: LogEntry, term: int) -> bool:
        previous = self._commits.get(_key(entry))
        return previous is None or term < previous.term

    def _find_missing_entry(self, commits: Iterable[_Commit], elections: Sequence[_Election]) -> Anomaly | None:
        for commit in commits:
            for election in elections:
                if election.term > commit.term:
                    self.checked += 1
                    if _is_missing(commit.log_entry, election):
                        return _explain_incomplete(commit, election, self.entry_status)
        return None


class KeepsAcknowledged(LeaderCompleteness):
    """Checks that each leader has the entries acknowledged in lower terms before its election, committed or not."""

    name = "keeps-acknowledged"
    required_notes = ("acknowledged", "leads", "appended")
    examined_notes = frozenset({"acknowledged", "leads"})
    entry_status = "acknowledged"

    def examine(self, note: Note, change: LogChange) -> Anomaly | None:
        if change.elected is not None:
            return super().examine(note, change)
        if note.kind == "acknowledged" and change.quorum is not None and change.quorum.log_entry is not None:
            entry = change.quorum.log_entry
            self._commits.setdefault(_key(entry), _Commit(entry, number(note, "term"), note))
        return None


def _key(entry: LogEntry) -> Any:
    """Return a key that identifies the entry and, if known, the log before it."""
    return entry.entry if entry.prefix is None else entry.prefix


def _is_missing(entry: LogEntry, election: _Election) -> bool:
    leader_entry = election.log.known.get(entry.index)
    if leader_entry is None:
        return not election.log.may_hold(entry.index, entry.term)
    return not entry.is_same_entry(leader_entry)


def _explain_incomplete(commit: _Commit, election: _Election, status: str) -> Anomaly:
    index, leader = commit.log_entry.index, election.note.node
    leader_entry = election.log.known.get(index)
    has = f"has {leader_entry.command_text} of term {leader_entry.term}" if leader_entry else "has nothing"
    notes = [commit.log_entry.note, commit.note, *([leader_entry.note] if leader_entry else []), election.note]
    command = commit.log_entry.command_text
    subject = command.capitalize() if command.startswith("a") else command  # no JSON starts with this letter
    return anomaly_from_notes(
        "incomplete-leader",
        f"{subject} of term {commit.log_entry.term} is {status} at index {index} "
        f"in term {commit.term} at the latest, and {leader}, elected in term {election.term}, {has} there:",
        *dict.fromkeys(notes),
        because=f"An entry {status} in a term must be in the log of every leader of a higher term.",
    )
