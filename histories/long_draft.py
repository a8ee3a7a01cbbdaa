"""Reading a history that may not fit in memory: only the latest page is kept, and earlier ones are spilled to disk."""

from __future__ import annotations

from array import array
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from functools import partial
from typing import Any, Final

import msgspec
import numpy as np

from .builder import ColumnsBuilder
from .by_time import ByTime
from .columns import CODES, Columns
from .errors import MalformedHistory
from .event import Kind, Process
from .event_batches import add_batch, batch_of
from .formats.codec import INDEXED, Draft
from .formats.pairs import are_pairs, split
from .header import Header
from .history import History
from .long_history import LongHistory
from .pages import Page, PageBuffer, Paged, PageFile
from .sorting import Batch, Sorter, size_of, take
from .sources import Limits

PAGE_EVENTS: Final = 1 << 14
"""The number of events after which a page is spilled."""


class LongDraft(Draft):
    """A `PartialHistory` that spills its events to a temporary file, page by page."""

    def __init__(self, file: PageFile, limits: Limits, **options: Any) -> None:
        super().__init__(limits, **options)
        self._file = file
        self._clients: set[Process] = set()
        self._begin_file()

    def _begin_file(self) -> None:
        self._file.clear()
        self._away = self._before = self._indexed = 0
        self._highest, self._ascends = -(2**63), True

    def __len__(self) -> int:
        return self._away + super().__len__()

    def finish_paged(self, header: Header, path: str | None = None) -> History | LongHistory:
        """Return the finished history: a `StreamedHistory` if any page was spilled, and otherwise a `History`.

        Raises:
            MalformedHistory: The events cannot be paired.
        """
        if len(self._file):
            self._put_away()
            if self.heeds_index and not self._ascends and self._indexed == len(self) and self._have_own_index():
                self._sort()
            return self._long(header, path)
        return History.of_draft(self, header, path)

    def _have_own_index(self) -> bool:
        sorter, last = Sorter(("index",), self.shelf()), np.array([], dtype=np.int64)
        for _, _, indices in self._file:
            sorter.add({"index": indices})
        for batch in sorter:
            following = np.append(last, batch["index"])
            if np.any(following[1:] == following[:-1]):
                return False
            last = following[-1:]
        return True

    def _sort(self) -> None:
        """Sort the events by their `index` field."""
        self.notes.append(INDEXED)
        sorter = Sorter(("index",), self.shelf())
        for page, lines, indices in self._file:
            sorter.add({**batch_of(page.own), "line": lines, "index": indices})
        self._begin_file()
        self._begin()
        self._take(sorter)

    def _take(self, batches: Iterable[Batch]) -> None:
        """Spill the events of `batches`, with their lines and indices."""
        for batch in batches:
            for begin in range(0, size_of(batch), PAGE_EVENTS):
                part = take(batch, slice(begin, begin + PAGE_EVENTS))
                add_batch(part, self._builder)
                self._lines.frombytes(part["line"].tobytes())
                self._indices.frombytes(part["index"].tobytes())
                self._grown()
        self._put_away()

    def _long(self, header: Header, path: str | None) -> LongHistory:
        if self.pairs is None and are_pairs((page.columns, page.columns.values) for page in self._pages()):
            self._take_pairs()
        in_order = partial(self._in_real_time, header, path)
        where = partial(self._where, path)
        return LongHistory(self._pages, size=len(self), header=header, notes=self.notes, where=where, in_order=in_order)

    def _where(self, path: str | None, index: int) -> dict[str, Any]:
        """Return the location of an event, as `History.where` does."""
        near = {}
        for page, lines, _ in self._file:
            places = range(max(index - 1, page.first), min(index + 2, page.first + len(page)))
            near.update({place: int(lines[place - page.first]) for place in places})
        is_shared = near[index] in (near.get(index - 1), near.get(index + 1))
        return {"path": path, "line": near[index], "event": index + 1 if is_shared else None}

    def _in_real_time(self, header: Header, path: str | None, is_late: bool) -> Paged:  # noqa: FBT001  # a positional callback
        """Return the history in real-time order.

        A completion after an `info` may be arbitrarily far from its invocation, so that case loads the whole history.
        """
        if not is_late:
            with suppress(MalformedHistory):
                return self._by_time(header)
        return History.of_draft(self, header, path).in_order()

    def _by_time(self, header: Header) -> Paged:
        events = ByTime(self._pages(), header.clock_error_ns or 0, self.shelf)
        pages = self._ordered(events.in_order())
        if not events.keeps_own_order:
            pages = self._ordered(events.as_timed())
        found = LongHistory(pages, size=len(self), header=header, notes=())
        if found.is_late:
            raise MalformedHistory("the timestamps put a completion before its invocation")
        return found

    def _ordered(self, batches: Iterable[Batch]) -> Callable[[], Iterator[Page]]:
        """Spill `batches` to a new file and return a function that iterates over its pages."""
        draft = LongDraft(self._file.another(), self.limits)
        draft._take(batches)  # same class
        return draft._pages

    def told(self) -> Columns:
        """Load all events back into memory and return them."""
        self._take_back()
        return super().told()

    def so_far(self) -> Iterator[Columns]:
        yield from (page.own for page, _, _ in self._file)
        yield self._builder.columns().take(slice(self._before, None))

    def shelf(self) -> PageBuffer:
        return self._file.another()

    def _grown(self) -> None:
        if len(self._lines) >= PAGE_EVENTS:
            self._put_away()

    def _put_away(self) -> None:
        """Spill the current page, and start the next one with the invocations that are still open."""
        columns = self._builder.columns()
        lines, indices = np.array(self._lines, dtype=np.int64), np.array(self._indices, dtype=np.int64)
        self._file.put((Page(columns=columns, before=self._before, first=self._away), lines, indices))
        self._clients.update(name for name, is_one in zip(columns.processes, columns.clients, strict=True) if is_one)
        self._ascends &= bool(np.all(indices > np.append(self._highest, indices)[:-1]))
        self._highest = int(indices.max(initial=self._highest))
        self._indexed += len(indices)
        self._away += len(lines)
        self._begin()
        for row in _unanswered(columns):
            self._builder.add_event(columns.event(row))
        self._before = len(self._builder)

    def _begin(self) -> None:
        self._builder, self._lines, self._indices = ColumnsBuilder(), array("q"), array("q")

    def _take_back(self) -> None:
        if not len(self._file):
            return
        self._put_away()
        self._begin()
        for page, lines, indices in self._file:
            self._builder.add_columns(page.own)
            self._lines.frombytes(lines.tobytes())
            self._indices.frombytes(indices.tobytes())
        self._begin_file()

    def _pages(self) -> Iterator[Page]:
        """Yield the pages, with client flags, times and keys adjusted for what the whole history revealed."""
        for page, _, _ in self._file:
            clients = np.array([process in self._clients for process in page.columns.processes], dtype=np.bool_)
            columns = self._counted(msgspec.structs.replace(page.columns, clients=clients))
            yield msgspec.structs.replace(page, columns=split(columns) if self.pairs else columns)


def _unanswered(columns: Columns) -> list[int]:
    """Return the rows of invocations that are the last event of their process."""
    last = np.full(len(columns.processes), -1)
    last[columns.process] = np.arange(len(columns.process))  # the last assignment wins
    return sorted(row for row in last.tolist() if columns.kind[row] == CODES[Kind.INVOKE])
