"""The log of one node, reconstructed from the sparse notes of `RaftNotes`.

Unlike with complete notes:

- An entry that replaces one of another term deletes all later entries, and a gap in the log holds unknown entries.
- After a restart the log is unknown, until `restored` and `log_terms` describe it.
- A snapshot need not be noted when it is taken, and `committed` may come before the `appended` of its entry.
"""

from __future__ import annotations

from msgspec import UNSET

from ...histories.trace import Note
from ..runs.notes import malformed_note, number
from .log_state import UNCHANGED, LogChange, LogEntry, Prefixes
from .replica import NotedReplica


class SparseReplica(NotedReplica):
    """The state of one node with sparse notes. Unless it notes truncations, it may have lost entries of `log`."""

    def __init__(self, prefixes: Prefixes) -> None:
        super().__init__(prefixes)
        self._before_restart: list[LogEntry] = []

    def append(self, note: Note) -> LogChange:
        index, term = number(note, "index"), number(note, "term")
        existing = self.log.get(index)
        if self.leads is not None and term > number(self.leads, "term"):
            self.leads = None
        if existing is not None and existing.term == term:
            change = super().append(note)
            return LogChange(change.placed) if existing.command is UNSET else change
        if index > self.last_index:
            self._extend_with_unknown(index - 1)
            return super().append(note)
        is_open = existing is None and (self.is_open or index < self.last_index)  # the unknown entry may have matched
        removed = self.truncate(index)
        self.is_open = is_open
        placed = super().append(note).placed
        return LogChange(placed) if existing is None else LogChange(placed, removed.lost, removed.lost_from)

    def commit(self, note: Note) -> LogChange:
        """Mark the entries up to the noted one as committed. If the log lacks it, the rest of the log is unknown."""
        index, term = number(note, "index"), number(note, "term")
        entry = self.log.get(index)
        if entry is None or entry.term != term:
            self._replace_log([LogEntry(index, term, UNSET, note, None)], index, is_open=True)
        return super().commit(note)

    def install(self, note: Note) -> LogChange:
        index, term = number(note, "index"), number(note, "term")
        if not self.may_hold(index, term):
            self.is_open = False
        elif index not in self.log:  # the later entries may or may not have stayed
            self._replace_log([], 0, is_open=True)
        change = super().install(note)
        self.unknown = range(1, self.last_index + 1)
        return change

    def start(self) -> None:
        super().start()
        self._before_restart = [*self.log.values()] or self._before_restart
        self._replace_log([], 0, is_open=self.is_open or self.last_index > 0)

    def restore(self, last_index: int, snapshot_index: int = 0) -> LogChange:
        kept = [entry for entry in self._before_restart if snapshot_index < entry.index <= last_index]
        self._before_restart = []
        self._replace_log(kept, max(last_index, snapshot_index), is_open=False)
        return LogChange(lost_from=1)

    def confirm(self, note: Note) -> LogChange:
        """Process a `log_terms` note, which corrects the entries that changed between their sync and their note."""
        first, terms = number(note, "first_index"), note.fact("terms")
        if not isinstance(terms, tuple):
            raise malformed_note(note, "terms", "are not an array")
        entries = []
        for index, term in enumerate(terms, first):
            if not isinstance(term, int):
                raise malformed_note(note, "terms", "are not integers")
            entry = self.log.get(index)
            entries.append(entry if entry and entry.term == term else LogEntry(index, term, UNSET, note, None))
        self._replace_log(entries, first + len(terms) - 1, is_open=False)
        return UNCHANGED

    def _replace_log(self, entries: list[LogEntry], last_index: int, *, is_open: bool) -> None:
        """Replace the log with these entries. Those at the other indices up to `last_index` are unknown."""
        self._remove_from(0)
        for entry in entries:
            self._store(entry)
        self.unknown = range(1, last_index + 1)
        self.is_open, self._committed = is_open, 0
