"""The log, term and configuration of one node, reconstructed from its notes."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from typing import Final

from msgspec import UNSET, UnsetType

from ...histories.trace import Note
from ...histories.values import Value
from ..runs.notes import number
from .log_state import UNCHANGED, Configurations, KnownLog, LogChange, LogEntry, LogPrefix, Prefixes

EMPTY_RANGE: Final = range(0)


class NotedReplica:
    """The state of one node, reconstructed from its notes.

    Attributes:
        log: The known entries by index, including those covered by a snapshot.
        unknown: Indices that are occupied; those missing from `log` have unknown contents.
        is_open: Whether there may be unknown entries after `last_index`.
        snapshot_index: The last index that its snapshot covers, or 0.
        is_silent: Whether it has noted nothing since its crash, because it is down or has just restarted.
        term: Its current term, or None if this incarnation has not reported one.
        leads: Its `leads` note, until it notes a higher term or its incarnation ends.
        configurations: The configurations in force at the node.
    """

    def __init__(self, prefixes: Prefixes) -> None:
        self._prefixes = prefixes
        self._entries: list[LogEntry] = []
        self._indices: list[int] = []
        self.log: dict[int, LogEntry] = {}
        self.unknown = EMPTY_RANGE
        self.is_open = False
        self.snapshot_index = 0
        self.is_silent = False
        self.term: int | None = None
        self.leads: Note | None = None
        self.configurations = Configurations()
        self._committed = 0

    @property
    def last_index(self) -> int:
        """The last index of the log, or 0 if it is empty."""
        last_known = self._entries[-1].index if self._entries else 0
        return max(last_known, self.unknown.stop - 1) if self.unknown else last_known

    def may_hold(self, index: int, term: int) -> bool:
        """Return whether the disk might have an entry of this term at this index."""
        entry = self.log.get(index)
        if entry is not None:
            return entry.term == term
        return index in self.unknown or (self.is_open and index > self.last_index)

    def current_log(self) -> KnownLog:
        """Return a copy of the current log."""
        return KnownLog(dict(self.log), self.unknown, self.last_index, self.is_open)

    # --- note handlers

    def append(self, note: Note) -> LogChange:
        """Store the entry of an `appended` note. Later entries stay, because a node notes truncation separately."""
        index, term, command = number(note, "index"), number(note, "term"), note.facts[2]
        existing = self.log.get(index)
        if existing is not None and existing.is_known_as(term, command):
            return UNCHANGED
        if self._committed >= index:
            self._committed = index - 1
        if not self._indices or index > self._indices[-1]:
            return LogChange((self._put(index, term, command, note),))
        above = [entry for entry in self._remove_from(index) if entry is not existing]
        placed = [self._put(index, term, command, note)]
        placed += [self._put(entry.index, entry.term, entry.command, entry.note) for entry in above]
        if existing is None:
            return LogChange(tuple(placed))
        return LogChange(placed=tuple(placed), lost=(existing,), lost_from=index)

    def truncate(self, first: int) -> LogChange:
        """Remove all entries from index `first` on."""
        old_last_index = self.last_index
        self.unknown = range(self.unknown.start, max(self.unknown.start, min(self.unknown.stop, first)))
        lost = self._remove_from(first)
        self._committed, self.snapshot_index = min(self._committed, first - 1), min(self.snapshot_index, first - 1)
        self.configurations.truncate(first)
        return LogChange(lost=tuple(lost), lost_from=first) if lost or old_last_index >= first else UNCHANGED

    def commit(self, note: Note) -> LogChange:
        """Mark all entries up to the index of a `committed` note as committed."""
        last = number(note, "index")
        if last <= self._committed:
            return UNCHANGED
        begin, end = bisect_right(self._indices, self._committed), bisect_right(self._indices, last)
        self._committed = last
        self.configurations.commit(last)
        return LogChange(committed=tuple(self._entries[begin:end]))

    def compact(self, index: int) -> LogChange:
        """Record a snapshot up to `index`. Entries in that range that were never noted exist but are unknown."""
        self._extend_snapshot(index)
        self.configurations.commit(index)
        self._extend_with_unknown(index)
        return UNCHANGED

    def install(self, note: Note) -> LogChange:
        """Record a received snapshot.

        Later entries stay if the log has the snapshot's last entry, and are lost if it has another entry or none at
        that index. If the entry at that index is unknown, the later entries become unknown too.
        """
        index, term = number(note, "index"), number(note, "term")
        existing, old_last_index, was_unknown = self.log.get(index), self.last_index, index in self.unknown
        self._extend_snapshot(index)
        if existing is not None and existing.term == term:
            self.configurations.commit(index)  # otherwise the snapshot may have replaced them
            return UNCHANGED
        lost = self._replace(index, self._prefixes.of(index, term), note)
        if index not in self.log:
            self._store(LogEntry(index, term, UNSET, note, None))
        if existing is None and was_unknown:
            self._extend_with_unknown(old_last_index)
            return UNCHANGED
        if not lost and old_last_index <= index:
            return UNCHANGED
        lost_from = min([index + 1, *(entry.index for entry in lost)])
        self._committed = min(self._committed, lost_from - 1)
        return LogChange(lost=tuple(lost), lost_from=lost_from)

    def restore(self, last_index: int, snapshot_index: int = 0) -> LogChange:
        """Keep the entries up to `last_index`, and mark missing ones as unknown.

        Entries covered by a snapshot that was never noted are unknown too, because it may have come from another node.
        For the same reason, it does not show that the configurations noted so far were committed.
        """
        last = max(last_index, snapshot_index)
        change = self.truncate(last + 1)
        if last == snapshot_index > self.snapshot_index:
            first = self.snapshot_index + 1
            self._remove_from(first)
            self.unknown = range(min(first, self.unknown.start) if self.unknown else first, last + 1)
        self._extend_with_unknown(last)
        self.snapshot_index = snapshot_index
        return change

    def enter_term(self, term: int) -> None:
        """Set the current term. If it was higher or unknown, the commits are reported again for the lower term."""
        if self.term is None or term < self.term:
            self._committed = 0
        if self.leads is not None and term > number(self.leads, "term"):
            self.leads = None
        self.term = term

    def lead(self, note: Note) -> LogChange:
        self.enter_term(number(note, "term"))
        self.leads = note
        return LogChange(elected=self.current_log())

    def start(self) -> None:
        """Reset the volatile state, and keep the disk."""
        self.term, self.leads, self._committed = None, None, 0

    # --- log storage

    def _extend_snapshot(self, index: int) -> None:
        self.snapshot_index = max(self.snapshot_index, index)

    def _extend_with_unknown(self, last: int) -> None:
        """Extend the log with unknown entries up to index `last`."""
        old_last_index = self.last_index
        if old_last_index < last:
            self.unknown = range(self.unknown.start if self.unknown else old_last_index + 1, last + 1)

    def _replace(self, last: int, prefix: LogPrefix | None, note: Note) -> list[LogEntry]:
        """Replace the log with `prefix` (or, if None, with unknown entries up to `last`), and return the lost entries.

        The old entry at `last` is always lost, because the new one has a different term.
        """
        missing_prefixes: list[LogPrefix] = []
        self.unknown = EMPTY_RANGE if prefix else range(1, last + 1)
        while prefix is not None and not ((entry := self.log.get(prefix.index)) and entry.prefix is prefix):
            missing_prefixes.append(prefix)
            prefix = prefix.below
        removed = self._remove_from(prefix.index + 1 if prefix else 1)
        for each in reversed(missing_prefixes):
            self._store(LogEntry(each.index, each.term, each.command, note, each))
        return [entry for entry in removed if entry.index == last or not self.may_hold(entry.index, entry.term)]

    def _remove_from(self, first: int) -> list[LogEntry]:
        if not self._entries or self._indices[-1] < first:
            return []
        at = bisect_left(self._indices, first)
        removed = self._entries[at:]
        del self._entries[at:], self._indices[at:]
        for entry in removed:
            del self.log[entry.index]
        return removed

    def _put(self, index: int, term: int, command: Value | UnsetType, note: Note) -> LogEntry:
        previous, prefix = self.log.get(index - 1), self._prefix(index, term, command)
        return self._store(LogEntry(index, term, command, note, prefix, previous.term if previous else None))

    def _store(self, entry: LogEntry) -> LogEntry:
        self._entries.append(entry)
        self._indices.append(entry.index)
        self.log[entry.index] = entry
        return entry

    def _prefix(self, index: int, term: int, command: Value | UnsetType) -> LogPrefix | None:
        below = self._entries[-1] if self._entries else None
        if command is UNSET or (below is not None and below.prefix is None):
            return None
        after = below.index if below is not None else 0
        if self.unknown and max(self.unknown.start, after + 1) < min(self.unknown.stop, index):
            return None
        return self._prefixes.above(below.prefix if below is not None else None, index, term, command)
