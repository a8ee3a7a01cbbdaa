"""The conditions on reads, and what the reads say about the versions of each key."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator
from typing import NamedTuple

from ..table import FAIL, OK, READ_LIST, UNWRITTEN, Table


class ReadAnomaly(NamedTuple):
    """A read that violates a condition: the kind of anomaly, the reading step, and the other steps involved."""

    kind: str
    read: int
    others: tuple[int, ...] = ()


class Read(NamedTuple):
    """A read of the initial value or of another transaction's version.

    Attributes:
        seen: The other transactions' writing steps that it shows.
        source: The writer of the version, or None for the initial value.
    """

    step: int
    reader: int
    key: int
    seen: tuple[int, ...]
    source: int | None
    follows_own_append: bool


class Shown(NamedTuple):
    """Evidence of order in a list: the step `read` shows the append `earlier`, and `later` either after it or not at all."""

    read: int
    earlier: int
    later: int


class Observations:
    """The reads and writes of a table.

    An indeterminate transaction committed if a read shows one of its writes. Otherwise it is left out, which only removes
    dependencies. If dirty reads are allowed, it is always left out.
    """

    def __init__(self, table: Table, *, allows_dirty_reads: bool) -> None:
        self.table, self.allows_dirty_reads = table, allows_dirty_reads
        self.owner: list[int] = table.owner.tolist()
        self.key: list[int] = table.key.tolist()
        self.outcome: list[int] = table.outcome.tolist()
        self.sources = {step: table.sources_of(step) for step in table.is_read.nonzero()[0].tolist()}
        self.observer = {
            self.owner[write]: self.owner[read]
            for read, writes in self.sources.items()
            for write in writes
            if write != UNWRITTEN
        }
        self.committed = {
            number
            for number, outcome in enumerate(self.outcome)
            if outcome == OK or (outcome != FAIL and number in self.observer and not allows_dirty_reads)
        }
        self.writes: defaultdict[int, dict[int, list[int]]] = defaultdict(dict)
        """For each key, the writing steps of each committed transaction."""
        for step in table.is_write.nonzero()[0].tolist():
            if self.owner[step] in self.committed:
                self.writes[self.key[step]].setdefault(self.owner[step], []).append(step)
        self.updaters = {writer for writers in self.writes.values() for writer in writers}
        self.lists = {
            read: [write for write in writes if write != UNWRITTEN and self.owner[write] in self.committed]
            for read, writes in self.sources.items()
            if table.kind[read] == READ_LIST
        }
        self.longest = {self.key[read]: read for read in sorted(self.lists, key=lambda read: len(self.lists[read]))}

    def anomalies(self) -> Iterator[ReadAnomaly]:
        """Yield violations of the conditions on reads. Each check assumes that the earlier ones found none."""
        for read, writes in self.sources.items():
            if UNWRITTEN in writes:
                yield ReadAnomaly("thin-air-read", read)
            if len({*writes}) < len(writes):
                yield ReadAnomaly("duplicate-element", read, (Counter(writes).most_common(1)[0][0],))
        for read in () if self.allows_dirty_reads else self.sources:
            yield from self.dirty_reads(read)
        for read, elements in self.lists.items():
            other = self.longest[self.key[read]]
            for element, expected in zip(elements, self.lists[other], strict=False):
                if element != expected:
                    yield ReadAnomaly("incompatible-order", read, (element, expected, other))
        for key, read in self.longest.items():
            remaining = {writer: iter(steps) for writer, steps in self.writes[key].items()}
            for element in self.lists[read]:
                if element != (expected := next(remaining[self.owner[element]])):
                    yield ReadAnomaly("incompatible-order", read, (element, expected))

    def dirty_reads(self, read: int) -> Iterator[ReadAnomaly]:
        """Yield what read committed forbids in one read. Take only the first."""
        writes = self.sources[read]
        for write in writes:
            if self.owner[write] not in self.committed:
                yield ReadAnomaly("G1a", read, (write,))
            if self.owner[write] == self.owner[read] and write > read:
                yield ReadAnomaly("own-future-read", read, (write,))
        if own := self._own_writes(read):
            if writes[-1:] != own[-1:]:
                yield ReadAnomaly("internal-read", read, (own[-1], *writes[-1:]))
        elif writes and writes[-1] != (final := self.writes[self.key[read]][self.owner[writes[-1]]][-1]):
            yield ReadAnomaly("G1b", read, (writes[-1], final))

    def _own_writes(self, read: int) -> list[int]:
        return [step for step in self.writes[self.key[read]].get(self.owner[read], ()) if step < read]

    def external_reads(self) -> Iterator[Read]:
        """Yield the reads that cause dependencies."""
        for read, writes in () if self.allows_dirty_reads else self.sources.items():
            own, reader = self._own_writes(read), self.owner[read]
            if read in self.lists or not own:
                seen = tuple(write for write in writes if write != UNWRITTEN and self.owner[write] != reader)
                yield Read(read, reader, self.key[read], seen, self.owner[seen[-1]] if seen else None, bool(own))

    def list_orders(self) -> Iterator[Shown]:
        """Yield every pair of appends by different transactions whose order a read shows."""
        for key, read in self.longest.items():
            remaining = dict.fromkeys(step for steps in self.writes[key].values() for step in steps)
            for earlier in self.lists[read]:
                del remaining[earlier]
                yield from (
                    Shown(read, earlier, later) for later in remaining if self.owner[later] != self.owner[earlier]
                )
