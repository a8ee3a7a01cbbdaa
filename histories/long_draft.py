"""The draft of a history that may be longer than the memory: what was read last is held, and the rest waits in a file."""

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
"""After so many events a page ends."""


class LongDraft(Draft):
    """A draft that puts page after page into a file."""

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
        """The same, page by page where it is long.

        Raises:
            MalformedHistory: its events cannot be paired.
        """
        if len(self._file):
            self._put_away()
            if self.heeds_index and not self._ascends and self._indexed == len(self) and self._have_own_index():
                self._sort()
            return self._long(header, path)
        return History.of_draft(self, header, path)

    def _have_own_index(self) -> bool:
        """Whether no two events have the same index."""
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
        """Put the events into the order of their indices."""
        self.notes.append(INDEXED)
        sorter = Sorter(("index",), self.shelf())
        for page, lines, indices in self._file:
            sorter.add({**batch_of(page.own), "line": lines, "index": indices})
        self._begin_file()
        self._begin()
        self._take(sorter)

    def _take(self, batches: Iterable[Batch]) -> None:
        """Put the events of these batches into the file, each with its line and its index."""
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
        """The path and line of an event, as a history tells them; its number, too, where others share the line."""
        near = {}
        for page, lines, _ in self._file:
            places = range(max(index - 1, page.first), min(index + 2, page.first + len(page)))
            near.update({place: int(lines[place - page.first]) for place in places})
        is_shared = near[index] in (near.get(index - 1), near.get(index + 1))
        return {"path": path, "line": near[index], "event": index + 1 if is_shared else None}

    def _in_real_time(self, header: Header, path: str | None, is_late: bool) -> Paged:  # noqa: FBT001  # told by a history
        """The history in real-time order; as a whole where somebody answered late, since what had been asked is far away."""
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
            raise MalformedHistory("somebody answers before being asked, as times tell it")
        return found

    def _ordered(self, batches: Iterable[Batch]) -> Callable[[], Iterator[Page]]:
        """The pages of the same events in the order of these batches."""
        draft = LongDraft(self._file.another(), self.limits)
        draft._take(batches)  # a draft, too
        return draft._pages

    def told(self) -> Columns:
        """All events that were read, which are held again."""
        self._take_back()
        return super().told()

    def so_far(self) -> Iterator[Columns]:
        """All that was read so far, in the order of lines, part by part."""
        yield from (page.own for page, _, _ in self._file)
        yield self._builder.columns().take(slice(self._before, None))

    def shelf(self) -> PageBuffer:
        """Where pages may wait until all of the file is read."""
        return self._file.another()

    def _grown(self) -> None:
        if len(self._lines) >= PAGE_EVENTS:
            self._put_away()

    def _put_away(self) -> None:
        """End the page; the next one begins with what was asked and not answered."""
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
        """Hold all events again."""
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
        """The pages, which know of all others who is a client, and what is a key."""
        for page, _, _ in self._file:
            clients = np.array([process in self._clients for process in page.columns.processes], dtype=np.bool_)
            columns = self._counted(msgspec.structs.replace(page.columns, clients=clients))
            yield msgspec.structs.replace(page, columns=split(columns) if self.pairs else columns)


def _unanswered(columns: Columns) -> list[int]:
    """The rows in which processes asked something, and did nothing after."""
    last = np.full(len(columns.processes), -1)
    last[columns.process] = np.arange(len(columns.process))  # the last one written stays
    return sorted(row for row in last.tolist() if columns.kind[row] == CODES[Kind.INVOKE])
