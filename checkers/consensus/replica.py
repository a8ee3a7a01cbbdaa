"""The log, term and configuration of one node, reconstructed from its notes."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from typing import Final

from ...histories.trace import Note
from ...histories.values import Value
from ..runs.notes import number
from .log_state import UNCHANGED, Configurations, KnownLog, LogChange, LogEntry, LogPrefix, Prefixes, is_same

EMPTY_RANGE: Final = range(0)


class NotedReplica:
    """The state of one node, reconstructed from its notes.

    Attributes:
        log: The known entries by index, including those covered by a snapshot.
        unknown: Indices that are occupied; those missing from `log` have unknown contents.
        snapshot_index: The last index that its snapshot covers, or 0.
        is_silent: Whether it has noted nothing since its crash, because it is down or has just restarted.
        term: Its current term, or None if this incarnation has not reported one.
        leads: Its `leads` note, until it notes a higher term or its incarnation ends.
        configurations: The configurations in force at the node.
    """

    def __init__(self, prefixes: Prefixes) -> None:
        self._prefixes = prefixes
        self._held: list[LogEntry] = []
        self._indices: list[int] = []
        self.log: dict[int, LogEntry] = {}
        self.unknown = EMPTY_RANGE
        self.snapshot_index = 0
        self.is_silent = False
        self.term: int | None = None
        self.leads: Note | None = None
        self.configurations = Configurations()
        self._committed = 0

    @property
    def last_index(self) -> int:
        """The last index of the log, or 0 if it is empty."""
        known = self._held[-1].index if self._held else 0
        return max(known, self.unknown.stop - 1) if self.unknown else known

    def may_hold(self, index: int, term: int) -> bool:
        """Return whether the disk might have an entry of this term at this index."""
        held = self.log.get(index)
        if held is not None:
            return held.term == term
        return index in self.unknown or (self.is_silent and index > self.last_index)

    def current_log(self) -> KnownLog:
        """Return a copy of the current log."""
        return KnownLog(dict(self.log), self.unknown, self.last_index + 1 if self.is_silent else None)

    # --- note handlers

    def append(self, note: Note) -> LogChange:
        """Store the entry of an `appended` note. Later entries stay, because a node notes truncation separately."""
        index, term, command = number(note, "index"), number(note, "term"), note.facts[2]
        there = self.log.get(index)
        if there is not None and there.term == term and is_same(there.command, command):
            return UNCHANGED
        if self._committed >= index:
            self._committed = index - 1
        if not self._indices or index > self._indices[-1]:
            return LogChange((self._put(index, term, command, note),))
        above = [held for held in self._take(index) if held is not there]
        placed = [self._put(index, term, command, note)]
        placed += [self._put(held.index, held.term, held.command, held.note) for held in above]
        if there is None:
            return LogChange(tuple(placed))
        return LogChange(placed=tuple(placed), lost=(there,), lost_from=index)

    def truncate(self, first: int) -> LogChange:
        """Remove all entries from index `first` on."""
        had = self.last_index
        self.unknown = range(self.unknown.start, max(self.unknown.start, min(self.unknown.stop, first)))
        lost = self._take(first)
        self._committed, self.snapshot_index = min(self._committed, first - 1), min(self.snapshot_index, first - 1)
        self.configurations.truncate(first)
        return LogChange(lost=tuple(lost), lost_from=first) if lost or had >= first else UNCHANGED

    def commit(self, last: int) -> LogChange:
        """Mark all entries up to index `last` as committed."""
        if last <= self._committed:
            return UNCHANGED
        begin, end = bisect_right(self._indices, self._committed), bisect_right(self._indices, last)
        self._committed = last
        self.configurations.commit(last)
        return LogChange((), (), None, tuple(self._held[begin:end]), self.term) if begin < end else UNCHANGED

    def compact(self, index: int) -> LogChange:
        """Record a snapshot up to `index`. Entries in that range that were never noted exist but are unknown."""
        self._extend_snapshot(index)
        self._fill(index)
        return UNCHANGED

    def install(self, note: Note) -> LogChange:
        """Record a received snapshot. Later entries stay if the log has the snapshot's last entry, and are lost otherwise.

        If the entry at that index is unknown, the later entries become unknown too.
        """
        index, term = number(note, "index"), number(note, "term")
        there, had, was_unknown = self.log.get(index), self.last_index, index in self.unknown
        self._extend_snapshot(index)
        if there is not None and there.term == term:
            return UNCHANGED
        lost = self._replace(index, self._prefixes.of(index, term), note)
        if there is None and was_unknown:
            self._fill(had)
            return UNCHANGED
        if not lost and had <= index:
            return UNCHANGED
        lost_from = min([index + 1, *(held.index for held in lost)])
        self._committed = min(self._committed, lost_from - 1)
        return LogChange(lost=tuple(lost), lost_from=lost_from)

    def restore(self, last_index: int, snapshot_index: int = 0) -> LogChange:
        """Keep the entries up to `last_index`, and mark missing ones as unknown.

        Entries covered by a snapshot that was never noted are unknown too, because it may have come from another node.
        """
        last = max(last_index, snapshot_index)
        change = self.truncate(last + 1)
        if last == snapshot_index > self.snapshot_index:
            first = self.snapshot_index + 1
            self._take(first)
            self.unknown = range(min(first, self.unknown.start) if self.unknown else first, last + 1)
        self._fill(last)
        self.snapshot_index = snapshot_index
        self.configurations.commit(snapshot_index)
        return change

    def enter_term(self, term: int) -> None:
        """Set the current term. If the term decreases, the commit index is reset so that commits are reported again."""
        if self.term is not None and term < self.term:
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
        self.configurations.commit(index)

    def _fill(self, last: int) -> None:
        """Extend the log with unknown entries up to index `last`."""
        had = self.last_index
        if had < last:
            self.unknown = range(self.unknown.start if self.unknown else had + 1, last + 1)

    def _replace(self, last: int, prefix: LogPrefix | None, note: Note) -> list[LogEntry]:
        """Replace the log with `prefix` (or, if None, with unknown entries up to `last`), and return the lost entries.

        The old entry at `last` is always lost, because the new one has a different term.
        """
        fresh: list[LogPrefix] = []
        self.unknown = EMPTY_RANGE if prefix else range(1, last + 1)
        while prefix is not None and not ((held := self.log.get(prefix.index)) and held.prefix is prefix):
            fresh.append(prefix)
            prefix = prefix.below
        taken = self._take(prefix.index + 1 if prefix else 1)
        for each in reversed(fresh):
            self._hold(LogEntry(each.index, each.term, each.command, note, each))
        return [held for held in taken if held.index == last or not self.may_hold(held.index, held.term)]

    def _take(self, first: int) -> list[LogEntry]:
        if not self._held or self._indices[-1] < first:
            return []
        at = bisect_left(self._indices, first)
        taken = self._held[at:]
        del self._held[at:], self._indices[at:]
        for held in taken:
            del self.log[held.index]
        return taken

    def _put(self, index: int, term: int, command: Value, note: Note) -> LogEntry:
        return self._hold(LogEntry(index, term, command, note, self._prefix(index, term, command)))

    def _hold(self, held: LogEntry) -> LogEntry:
        self._held.append(held)
        self._indices.append(held.index)
        self.log[held.index] = held
        return held

    def _prefix(self, index: int, term: int, command: Value) -> LogPrefix | None:
        below = self._held[-1] if self._held else None
        if below is not None and below.prefix is None:
            return None
        after = below.index if below is not None else 0
        if self.unknown and max(self.unknown.start, after + 1) < min(self.unknown.stop, index):
            return None
        return self._prefixes.above(below.prefix if below is not None else None, index, term, command)
