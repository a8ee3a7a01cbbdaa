"""Long histories in real-time order where times tell it, worked out for some events after the others."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from typing import Any, Final

import numpy as np

from .columns import CODES, NO_TIME, Columns
from .event import Kind
from .event_batches import batch_of
from .pages import Page, PageBuffer
from .real_time import EventTimes, goes_on, is_end, places_by_time, sessions, widened
from .sorting import Batch, Sorter, joined, size_of, take
from .turns import Rows

_PROCESSES: Final = 1 << 40
"""Where the numbers of sessions begin that are those of processes: sessions with names come first."""


class ByTime:
    """Takes the events of a history page by page, in the order of its lines.

    Attributes:
        keeps_own_order: whether all that was given in real-time order has what each session did one after the other.
    """

    def __init__(self, pages: Iterable[Page], clock_error_ns: int, shelf: Callable[[], PageBuffer]) -> None:
        self.keeps_own_order = True
        self._error = clock_error_ns
        self._in_order = Sorter(("widened", "is_later", "row"), shelf())
        self._as_timed = Sorter(("time", "row"), shelf())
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
            "widened": widened(columns.time, is_later, self._error),
            "is_client": columns.is_client(),
            "whose": self._whose(page.columns)[page.before :],
        }

    def _whose(self, columns: Columns) -> Rows:
        """A number for the session of each row, the same on all pages."""
        named = [self._sessions.setdefault(name, len(self._sessions)) for name in columns.sessions]
        others = [self._processes.setdefault(name, _PROCESSES + len(self._processes)) for name in columns.processes]
        return np.array([*named, *others], dtype=np.int64)[sessions(columns)]

    def as_timed(self) -> Iterator[Batch]:
        """All events at the very time that their lines say."""
        for batch in self._in_order:
            self._as_timed.add(batch)
        return iter(self._as_timed)

    def in_order(self) -> Iterator[Batch]:
        """All events in real-time order.

        What may have been at once is looked at together, with what others of its sessions did in the time by which clocks may be
        apart.
        """
        held: list[Batch] = []
        done = 0
        for batch in self._in_order:
            held.append(batch)
            rows = joined(held)
            cut = self._cut(rows)
            if cut > done:
                yield self._part(rows, done, cut)
                kept = int(np.searchsorted(rows["widened"], self._long_before(rows["widened"][cut])))
                rows, done = take(rows, slice(kept, None)), cut - kept
            held = [rows]
        if held:
            rows = joined(held)
            yield self._part(rows, done, size_of(rows))

    def _cut(self, rows: Batch) -> int:
        """The last row with which something begins after something else has ended, and after which enough is known."""
        ends = is_end(rows["code"])
        begins = np.flatnonzero(ends[:-1] & ~ends[1:]) + 1
        known = begins[rows["widened"][begins] < self._long_before(rows["widened"][-1])]
        return int(known[-1]) if len(known) else 0

    def _long_before(self, time: int) -> int:
        """Until when events were certainly before those at this time."""
        return max(int(time) - 2 * self._error, NO_TIME)

    def _part(self, rows: Batch, begin: int, end: int) -> Batch:
        """The rows between these, in real-time order."""
        in_lines = np.argsort(rows["row"])
        told = take(rows, in_lines)
        events = EventTimes(
            index=told["row"],
            time=told["time"],
            kind=told["code"],
            is_client=told["is_client"],
            session=told["whose"],
        )
        places = places_by_time(events, self._error)
        answered, went_on = goes_on(events)
        mine = (places[went_on] >= begin) & (places[went_on] < end)
        self.keeps_own_order &= bool(np.all(places[answered[mine]] < places[went_on[mine]]))
        return take(told, np.argsort(places)[begin:end])
