"""The Raft log, whose prefix may have been replaced by a snapshot (Raft paper, §5.3, §7)."""

from __future__ import annotations

from collections.abc import Iterable

from .messages import Entry


class RaftEntries:
    """The log entries after `base`, indexed from 1 as in the paper.

    Attributes:
        base: The last index covered by the snapshot, or 0 if there is none.
        entries: A placeholder with the term of the entry at `base`, followed by the later entries.
        last_index: The index of the last entry, or `base` if there is none.
    """

    __slots__ = ("base", "entries", "last_index")

    def __init__(self, base: int = 0, base_term: int = 0) -> None:
        self.base = self.last_index = base
        self.entries = [Entry(base_term)]

    def __getitem__(self, index: int) -> Entry:
        return self.entries[index - self.base]

    @property
    def last_term(self) -> int:
        """The term of the last entry."""
        return self.entries[-1].term

    def has_entry(self, index: int, term: int) -> bool:
        """Return whether the entry at `index`, which may be the snapshot's last, has this term."""
        return self.base <= index <= self.last_index and self.entries[index - self.base].term == term

    def extend(self, entries: Iterable[Entry]) -> None:
        self.entries.extend(entries)
        self.last_index = self.base + len(self.entries) - 1

    def truncate(self, first: int) -> None:
        """Remove the entries from index `first` on."""
        del self.entries[first - self.base :]
        self.last_index = first - 1

    def compact(self, index: int) -> None:
        """Discard the entries up to `index`, keeping only the term of the last one."""
        self.entries = [Entry(self[index].term), *self.entries[index - self.base + 1 :]]
        self.base = index
