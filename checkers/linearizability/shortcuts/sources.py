"""Whose write each operation found in a cell, as far as values and times leave no choice."""

from __future__ import annotations

from bisect import bisect
from collections import defaultdict
from collections.abc import Hashable, Iterator, Sequence
from itertools import accumulate, compress, count, islice
from typing import Any, Final, NamedTuple

from ....histories.event import MISSING, Missing
from ....histories.values import identity
from ....specs.model import Touch, member
from ...reads_from.traced import Outside
from ..prepare import NEVER, Forms, Shard

BEGINNING: Final = -1
"""In place of an operation: it wrote what cells hold at first, before all others began."""


class CellRead(NamedTuple):
    """A value that was found in a cell, by identity, and who may have written it: two of them at most."""

    cell: Hashable
    value: Any
    writers: Sequence[int]

    @property
    def writer(self) -> int | None:
        """Who did, where there is no choice."""
        return self.writers[0] if len(self.writers) == 1 else None


class Sources:
    """Who read from whom; operations are places in the shard.

    With a start that is `outside`, cells may have held anything; in an excerpt others may write, too, what nobody inside does.

    Attributes:
        reads: what each operation found that certainly took effect: it completed, or somebody found what it wrote.
        writes: by operation, the cells that it changes if it takes effect.
        shown_by: for an operation of which only its reader tells what it did: that reader.
        wanted: the operations whose values somebody may have found.
        unwritten: those that found what nobody wrote.
    """

    def __init__(self, shard: Shard, forms: Forms, outside: Outside = "nothing") -> None:
        self._outside = outside
        self._began, self._ended = [*shard.began.tolist(), -2], [*shard.ended.tolist(), -1]
        self._start = identity(member(forms.model, "cells_start"))
        touches = member(forms.model, "touches")
        codes = shard.form.tolist()
        by_form = {code: [*map(_plain, touches(forms[code].call, forms[code].result))] for code in dict.fromkeys(codes)}
        self._touches: list[list[Touch]] = [by_form[code] for code in codes]
        self.writes = [[touch.cell for touch in mine if touch.left is not MISSING] for mine in self._touches]
        self._completed = [forms[code].result is not MISSING for code in codes]
        self.reads: dict[int, list[CellRead]] = {}
        self.shown_by: dict[int, int] = {}
        self.wanted: set[int] = set()
        self.unwritten: list[int] = []
        self._index()
        self._resolve()

    def _index(self) -> None:
        """Writers by cell and value, and those of each cell that completed by their ends."""
        self._writers: dict[tuple[Hashable, Any, bool], list[int]] = defaultdict(list)
        self._latest: dict[tuple[Hashable, Any], tuple[list[int], list[tuple[int, ...]]]] = {}
        spans: dict[Hashable, list[tuple[int, int]]] = defaultdict(lambda: [(-1, -2)])
        for each, mine in enumerate(self._touches):
            for touch in mine:
                of_cell = spans[touch.cell]
                if touch.left is not MISSING:
                    self._writers[touch.cell, touch.left, touch.appends].append(each)
                    of_cell.append((self._ended[each] if self._completed[each] else NEVER, self._began[each]))
        self._lengths = sorted({len(value) for _, value, appends in self._writers if appends})
        self._overwritten = {}
        for cell, some in spans.items():
            ends, begins = zip(*sorted(some), strict=True)
            self._overwritten[cell] = ends, [*accumulate(begins, max)]

    def _resolve(self) -> None:
        """Begin with what completed, and go on with what that shows of others."""
        completed = compress(count(), self._completed)
        waiting = [found for each in completed for found in self._certain(each)]
        for reader, cell, value in waiting:
            read = CellRead(cell, value, self._candidates(reader, cell, value))
            self.reads[reader].append(read)
            if not read.writers and self._outside == "nothing":
                self.unwritten.append(reader)
            writer = read.writer
            if writer is None or writer == BEGINNING or writer in self.shown_by:
                continue
            if writer not in self.reads:
                self.shown_by[writer] = reader
                waiting.extend(self._certain(writer))
            for touch in self._touches[writer]:
                if touch.appends and touch.cell == cell:
                    self.shown_by[writer] = reader
                    waiting.extend((writer, cell, each) for each in self._before(cell, value.removesuffix(touch.left)))

    def _before(self, cell: Hashable, rest: str) -> Sequence[str | None]:
        """What an append found that left this before its own string, if it is known: an empty string may have been null."""
        if rest or self._outside != "nothing":
            return [rest] if rest else []
        may_be = [each for each in ("", None) if each == self._start or [*islice(self._writers_of(cell, each), 1)]]
        return may_be if len(may_be) == 1 else []

    def _certain(self, each: int) -> list[tuple[int, Hashable, Any]]:
        """This operation took effect; what it found."""
        self.reads[each] = []
        return [(each, touch.cell, touch.found) for touch in self._touches[each] if touch.found is not MISSING]

    def _candidates(self, reader: int, cell: Hashable, value: Any) -> Sequence[int]:
        """Two whom it may have read from, or the only one. Where the times allow none, the one that comes nearest."""
        if (cell, value) not in self._latest:
            writers = sorted(self._writers_of(cell, value))
            self.wanted.update(writers)
            if {"nothing": value == self._start, "start": True, "anything": bool(writers)}[self._outside]:
                writers.insert(0, BEGINNING)
            self._latest[cell, value] = writers, [*accumulate(writers, self._last_two, initial=tuple[int, ...]())]
        writers, latest = self._latest[cell, value]
        two = latest[bisect(writers, self._ended[reader], key=self._began.__getitem__)]
        ends, begins = self._overwritten[cell]
        since = begins[bisect(ends, self._began[reader]) - 1]
        return [each for each in two if self._ended[each] > since] or two[:1] or writers[:1]

    def _last_two(self, two: tuple[int, ...], more: int) -> tuple[int, ...]:
        return tuple(sorted((*two, more), key=self._ended.__getitem__, reverse=True)[:2])

    def _writers_of(self, cell: Hashable, value: Any) -> Iterator[int]:
        yield from self._writers.get((cell, value, False), ())
        for length in self._lengths if isinstance(value, str) else ():
            if length <= len(value):
                yield from self._writers.get((cell, value[len(value) - length :], True), ())


def _plain(touch: Touch) -> Touch:
    """The same by identities; to write back what was found is to read it."""
    found, left = (MISSING if isinstance(each, Missing) else identity(each) for each in (touch.found, touch.left))
    return Touch(identity(touch.cell), found, MISSING if left == found else left, touch.appends)
