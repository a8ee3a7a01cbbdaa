"""Streaming computation of real-time order from timestamps, for histories that do not fit in memory."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from typing import Any, Final

import numpy as np

from ..event import Kind
from .columns import CODES, NO_TIME, Columns
from .event_batches import batch_of
from .external_sort import Batch, Sorter, concatenate, size_of, take
from .matching import Rows
from .pages import Page, PageBuffer
from .real_time import EventTimes, is_end, positions_by_time, session_numbers, session_successions, widen

_FIRST_PROCESS_SESSION: Final = 1 << 40
"""The first session number used for processes; named sessions have lower numbers."""


class TimeSorter:
    """Sorts the events of a history by time. Takes its pages in line order.

    Attributes:
        keeps_own_order: Whether the events yielded by `in_order` so far preserve the order of each session.
    """

    def __init__(self, pages: Iterable[Page], clock_error_ns: int, spill_buffer: Callable[[], PageBuffer]) -> None:
        self.keeps_own_order = True
        self._clock_error_ns = clock_error_ns
        self._in_order = Sorter(("widened", "is_later", "row"), spill_buffer())
        self._as_timed = Sorter(("time", "row"), spill_buffer())
        self._sessions: dict[Any, int] = {}
        self._processes: dict[Any, int] = {}
        for page in pages:
            self._in_order.add(self._batch(page))

    def _batch(self, page: Page) -> Batch:
        columns = page.own
        is_later = columns.kind != CODES[Kind.INVOKE]
        row = np.arange(page.first, page.first + len(page))
        return {
            **batch_of(columns),
            "row": row,
            "line": row,
            "index": row,
            "code": columns.kind,
            "is_later": is_later,
            "widened": widen(columns.time, is_later, self._clock_error_ns),
            "is_client": columns.is_client(),
            "session_number": self._session_numbers(page.columns)[page.carried_over :],
        }

    def _session_numbers(self, columns: Columns) -> Rows:
        """Return a session number for each row that is consistent across pages."""
        session_numbers_by_code = [self._sessions.setdefault(name, len(self._sessions)) for name in columns.sessions]
        process_numbers = [
            self._processes.setdefault(name, _FIRST_PROCESS_SESSION + len(self._processes))
            for name in columns.processes
        ]
        return np.array([*session_numbers_by_code, *process_numbers], dtype=np.int64)[session_numbers(columns)]

    def as_timed(self) -> Iterator[Batch]:
        """Return all events ordered by their recorded times, ignoring the clock error."""
        for batch in self._in_order:
            self._as_timed.add(batch)
        return iter(self._as_timed)

    def in_order(self) -> Iterator[Batch]:
        """Yield all events in real-time order.

        Events that may be concurrent are ordered together, in a window that also holds their sessions' other events
        within the clock error.
        """
        buffered: list[Batch] = []
        yielded = 0
        for batch in self._in_order:
            buffered.append(batch)
            rows = concatenate(buffered)
            cut = self._last_safe_cut(rows)
            if cut > yielded:
                yield self._ordered_slice(rows, yielded, cut)
                window_start = int(np.searchsorted(rows["widened"], self._safe_horizon(rows["widened"][cut])))
                rows, yielded = take(rows, slice(window_start, None)), cut - window_start
            buffered = [rows]
        if buffered:
            rows = concatenate(buffered)
            yield self._ordered_slice(rows, yielded, size_of(rows))

    def _last_safe_cut(self, rows: Batch) -> int:
        """Return the last row at which an invocation follows a completion and enough later events are buffered."""
        ends = is_end(rows["code"])
        begins = np.flatnonzero(ends[:-1] & ~ends[1:]) + 1
        safe_cuts = begins[rows["widened"][begins] < self._safe_horizon(rows["widened"][-1])]
        return int(safe_cuts[-1]) if len(safe_cuts) else 0

    def _safe_horizon(self, time: int) -> int:
        """Return the time before which an event certainly precedes events at `time`."""
        return max(int(time) - 2 * self._clock_error_ns, NO_TIME)

    def _ordered_slice(self, rows: Batch, begin: int, end: int) -> Batch:
        """Return the rows at positions `begin` to `end` of the real-time order."""
        line_order = np.argsort(rows["row"])
        by_line = take(rows, line_order)
        events = EventTimes(
            index=by_line["row"],
            time=by_line["time"],
            kind=by_line["code"],
            is_client=by_line["is_client"],
            session=by_line["session_number"],
        )
        positions = positions_by_time(events, self._clock_error_ns)
        completions, next_invocations = session_successions(events)
        in_range = (positions[next_invocations] >= begin) & (positions[next_invocations] < end)
        self.keeps_own_order &= bool(np.all(positions[completions[in_range]] < positions[next_invocations[in_range]]))
        return take(by_line, np.argsort(positions)[begin:end])
