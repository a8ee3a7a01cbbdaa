"""A history that is too large for memory and can only be streamed to a writer."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager

import numpy as np

from .columns import NO_TIME
from .errors import MalformedHistory
from .header import Header
from .history import BACKWARDS
from .pages import Page, Paged
from .pairing import times_go_back
from .real_time import must_have_times
from .turns import Turns, Where, must_match


class LongHistory:
    """A history that is available page by page, in line order. It implements `Paged`.

    Args:
        pages: Returns a new iterator over all pages on each call.
        size: The number of events.
        header: Metadata for the whole history.
        notes: Remarks from reading.
        where: Returns the location of the event at a position.
        in_order: Returns the history in real-time order, if that may differ. Its argument says whether any process
            completed an operation after an `info`.

    Raises:
        MalformedHistory: The events cannot be paired, or lack times although the header orders by time.
    """

    def __init__(
        self,
        pages: Callable[[], Iterator[Page]],
        *,
        size: int,
        header: Header,
        notes: Sequence[str],
        where: Where = lambda _: {},
        in_order: Callable[[bool], Paged] | None = None,
    ) -> None:
        self.header = header
        self.pages = pages
        self._size, self._in_order = size, in_order
        self._turns = Turns(lambda index: where(page.first - page.before + index))
        self._problems: dict[int, MalformedHistory] = {}
        latest, goes_back = np.array([NO_TIME]), False
        for page in pages():
            self._look_at(page)
            times = np.append(latest, page.own.time)
            goes_back |= times_go_back(times)
            latest = times[times != NO_TIME][-1:]
        if self._problems:
            raise self._problems[min(self._problems)]
        self.remarks = (*notes, *self._turns.remarks, *((BACKWARDS,) if goes_back and header.order == "lines" else ()))

    def _look_at(self, page: Page) -> None:
        """Pair the events of `page`. Errors are ranked so that the most fundamental is reported, on whichever page it is."""
        if self.header.order == "time":
            with self._noting(0):
                must_have_times(page.own, self._turns.where)
        if 1 not in self._problems:
            with self._noting(1):
                found = self._turns.take(page.columns, page.before)
                with self._noting(2):
                    must_match(page.columns, *found, self._turns.where)

    @contextmanager
    def _noting(self, rank: int) -> Iterator[None]:
        """Catch a `MalformedHistory`, and store it if it is the first of its rank."""
        try:
            yield
        except MalformedHistory as problem:
            self._problems.setdefault(rank, problem)

    def __len__(self) -> int:
        return self._size

    @property
    def is_late(self) -> bool:
        """Whether any process completed an operation after an `info`."""
        return bool(self._turns.late)

    def in_order(self) -> Paged:
        """Return the history in real-time order."""
        if self._in_order is None or not (self.is_late or self.header.order == "time"):
            return self
        return self._in_order(self.is_late)
