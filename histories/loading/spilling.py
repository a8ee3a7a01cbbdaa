"""Reading a history that may not fit in memory: only the latest page is kept, and earlier ones are spilled to disk."""

from __future__ import annotations

from array import array
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from functools import partial
from typing import Any, Final

import msgspec
import numpy as np

from ..columnar.builder import ColumnsBuilder
from ..columnar.columns import CODES, Columns
from ..columnar.event_batches import add_batch, batch_of
from ..columnar.external_sort import Batch, Sorter, size_of, take
from ..columnar.pages import Page, PageBuffer, Paged, PageFile
from ..columnar.time_sort import TimeSorter
from ..coverage import IGNORED_SO_FAR, CoverageEntry
from ..errors import MalformedHistory
from ..event import Kind, Process
from ..formats.codec import SORTED_BY_INDEX_NOTE, PartialHistory
from ..formats.parsing.key_value_pairs import TRANSACTION, are_pairs, split_pairs
from ..formats.transactions import find_uninvoked
from ..header import Header
from ..history import History
from ..io.sources import Limits
from .streamed_history import StreamedHistory

PAGE_EVENTS: Final = 1 << 14
"""The number of events after which a page is spilled."""


class SpillingHistory(PartialHistory):
    """A `PartialHistory` that spills its events to a temporary file, page by page. See `convert_history` for `warn`."""

    def __init__(self, file: PageFile, limits: Limits, warn: Callable[[str], object], **options: Any) -> None:
        super().__init__(limits, **options)
        self._file, self._warn = file, warn
        self._clients: set[Process] = set()
        self._reported: set[tuple[str, str]] = set()
        self._has_transactions = False
        self._begin_file()

    def _begin_file(self) -> None:
        self._file.clear()
        self._spilled = self._carried_over = self._indexed_count = 0
        self._index_max, self._indices_ascend = -(2**63), True

    def __len__(self) -> int:
        return self._spilled + super().__len__()

    def skip_or_raise(self, problem: MalformedHistory) -> None:
        super().skip_or_raise(problem)
        if problem.code == "outcome":
            self._warn(self.notes[-1])

    def finish_paged(self, header: Header, path: str | None = None) -> History | StreamedHistory:
        """Return the finished history: a `StreamedHistory` if any page was spilled, and otherwise a `History`.

        Raises:
            MalformedHistory: The events cannot be paired.
        """
        self._report_doubts((*self.tally.entries(), *self.coverage))
        if self.record is not None:
            self._warn("only the history is written, without the notes and the claims that were kept with it")
        if len(self._file):
            self._spill()
            if (
                self.uses_index
                and not self._indices_ascend
                and self._indexed_count == len(self)
                and self._has_distinct_indices()
            ):
                self._sort()
            if not self._lacks_invocations():
                return self._build_streamed(self.final_header(header), path)
        return History.of_draft(self, header, path)

    def _report_doubts(self, entries: Iterable[CoverageEntry]) -> None:
        """Warn once of each entry that could change a verdict, because the written file has no coverage."""
        for entry in entries:
            is_doubt = entry.treatment == "unchecked" or entry.code == IGNORED_SO_FAR
            if is_doubt and (entry.kind, entry.name) not in self._reported:
                self._reported.add((entry.kind, entry.name))
                self.notes.append(str(entry))
                self._warn(str(entry))

    def _lacks_invocations(self) -> bool:
        """Return whether some transaction may have no invocation. Only `finish` can add them."""
        return self._has_transactions and any(
            len(find_uninvoked(page.columns, lenient=self.lenient)) for page, _, _ in self._file
        )

    def _has_distinct_indices(self) -> bool:
        sorter, last = Sorter(("index",), self.spill_buffer()), np.array([], dtype=np.int64)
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
        self.notes.append(SORTED_BY_INDEX_NOTE)
        sorter = Sorter(("index",), self.spill_buffer())
        for page, lines, indices in self._file:
            sorter.add({**batch_of(page.own), "line": lines, "index": indices})
        self._begin_file()
        self._begin_page()
        self._spill_batches(sorter)

    def _spill_batches(self, batches: Iterable[Batch]) -> None:
        """Spill the events of `batches`, with their lines and indices."""
        for batch in batches:
            for begin in range(0, size_of(batch), PAGE_EVENTS):
                part = take(batch, slice(begin, begin + PAGE_EVENTS))
                add_batch(part, self._builder)
                self._lines.frombytes(part["line"].tobytes())
                self._indices.frombytes(part["index"].tobytes())
                self._after_add()
        self._spill()

    def _build_streamed(self, header: Header, path: str | None) -> StreamedHistory:
        if self.pairs is None and are_pairs((page.columns, page.columns.values) for page in self._pages()):
            self.pairs = True
        self._report_doubts(self._lookalikes.find_in_pages(self._pages_with_lines))
        in_order = partial(self._in_real_time, header, path)
        where = partial(self._where, path)
        return StreamedHistory(
            self._pages, size=len(self), header=header, notes=self.notes, where=where, in_order=in_order
        )

    def _where(self, path: str | None, index: int) -> dict[str, Any]:
        """Return the location of an event, as `History.where` does."""
        nearby_lines = {}
        for page, lines, _ in self._file:
            indices_on_page = range(max(index - 1, page.first), min(index + 2, page.first + len(page)))
            nearby_lines.update({each: int(lines[each - page.first]) for each in indices_on_page})
        is_shared = nearby_lines[index] in (nearby_lines.get(index - 1), nearby_lines.get(index + 1))
        return {"path": path, "line": nearby_lines[index], "event": index + 1 if is_shared else None}

    def _in_real_time(self, header: Header, path: str | None, has_late_completion: bool) -> Paged:  # noqa: FBT001  # a positional callback
        """Return the history in real-time order.

        A completion after an `info` may be arbitrarily far from its invocation, so that case loads the whole history.
        """
        if not has_late_completion:
            with suppress(MalformedHistory):
                return self._sort_by_time(header)
        return History.of_draft(self, header, path).in_order()

    def _sort_by_time(self, header: Header) -> Paged:
        events = TimeSorter(self._pages(), header.time_error_ns, self.spill_buffer)
        pages = self._spill_to_new_file(events.in_order())
        if not events.keeps_own_order:
            pages = self._spill_to_new_file(events.as_timed())
        history = StreamedHistory(pages, size=len(self), header=header, notes=())
        if history.has_late_completion:
            raise MalformedHistory("the timestamps put a completion before its invocation")
        return history

    def _spill_to_new_file(self, batches: Iterable[Batch]) -> Callable[[], Iterator[Page]]:
        """Spill `batches` to a new file and return a function that iterates over its pages."""
        draft = SpillingHistory(self._file.new_sibling(), self.limits, self._warn)
        draft._spill_batches(batches)  # same class
        return draft._pages

    def finish(self) -> Columns:
        """Load all events back into memory and return them."""
        self._load_all()
        columns = super().finish()
        self._report_doubts(self.coverage)
        return columns

    def batches_so_far(self) -> Iterator[Columns]:
        yield from (page.own for page, _, _ in self._file)
        yield self._builder.columns().take(slice(self._carried_over, None))

    def spill_buffer(self) -> PageBuffer:
        return self._file.new_sibling()

    def _after_add(self) -> None:
        if len(self._lines) >= PAGE_EVENTS:
            self._spill()

    def _spill(self) -> None:
        """Spill the current page, and start the next one with the invocations that are still open."""
        columns = self._builder.columns()
        lines, indices = np.array(self._lines, dtype=np.int64), np.array(self._indices, dtype=np.int64)
        self._file.put((Page(columns=columns, carried_over=self._carried_over, first=self._spilled), lines, indices))
        self._clients.update(
            name for name, is_client in zip(columns.processes, columns.clients, strict=True) if is_client
        )
        self._has_transactions |= TRANSACTION in columns.actions
        self._indices_ascend &= bool(np.all(indices > np.append([self._index_max], indices)[:-1]))
        self._index_max = int(indices.max(initial=self._index_max))
        self._indexed_count += len(indices)
        self._spilled += len(lines)
        self._begin_page()
        for row in _open_invocations(columns):
            self._builder.add_event(columns.event(row))
        self._carried_over = len(self._builder)

    def _begin_page(self) -> None:
        self._builder, self._lines, self._indices = ColumnsBuilder(), array("q"), array("q")

    def _load_all(self) -> None:
        if not len(self._file):
            return
        self._spill()
        self._begin_page()
        for page, lines, indices in self._file:
            self._builder.add_columns(page.own)
            self._lines.frombytes(lines.tobytes())
            self._indices.frombytes(indices.tobytes())
        self._begin_file()

    def _pages(self) -> Iterator[Page]:
        for page, _, _ in self._file:
            yield self._adjust(page)

    def _pages_with_lines(self) -> Iterator[tuple[Columns, Sequence[int]]]:
        for page, lines, _ in self._file:
            yield self._adjust(page).own, lines

    def _adjust(self, page: Page) -> Page:
        """Return the page with client flags, times and keys adjusted for what the whole history revealed."""
        clients = np.array([process in self._clients for process in page.columns.processes], dtype=np.bool_)
        columns = self._relative_times(msgspec.structs.replace(page.columns, clients=clients))
        return msgspec.structs.replace(page, columns=split_pairs(columns) if self.pairs else columns)


def _open_invocations(columns: Columns) -> list[int]:
    """Return the rows of invocations that are the last event of their process."""
    last = np.full(len(columns.processes), -1)
    last[columns.process] = np.arange(len(columns.process))  # the last assignment wins
    return sorted(row for row in last.tolist() if columns.kind[row] == CODES[Kind.INVOKE])
