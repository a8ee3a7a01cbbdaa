"""A history that is too large for memory and can only be streamed to a writer."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager

import numpy as np

from ..columnar.columns import NO_TIME
from ..columnar.matching import Matcher, Where, validate_completions
from ..columnar.numbers import normalize_columns
from ..columnar.pages import Page, Paged
from ..columnar.pairing import times_go_back
from ..columnar.real_time import require_times
from ..errors import MalformedHistory
from ..header import Header
from ..history import BACKWARD_TIMES_NOTE


class StreamedHistory:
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
        self.recorded_header = header
        self.pages = pages
        self._size, self._in_order = size, in_order
        self._matcher = Matcher(lambda index: where(page.first - page.carried_over + index))
        self._problems: dict[int, MalformedHistory] = {}
        latest, goes_back = np.array([NO_TIME]), False
        for page in pages():
            self._pair_page(page)
            times = np.append(latest, page.own.time)
            goes_back |= times_go_back(times)
            latest = times[times != NO_TIME][-1:]
        if self._problems:
            raise self._problems[min(self._problems)]
        self.remarks = (
            *notes,
            *self._matcher.remarks,
            *((BACKWARD_TIMES_NOTE,) if goes_back and header.order == "lines" and header.real_time else ()),
        )

    def _pair_page(self, page: Page) -> None:
        """Pair the events of `page`, and store any errors by rank.

        The ranks are 0 for a missing time, 1 for an event that cannot be paired, and 2 for an invalid completion. The
        error with the lowest rank is reported, whichever page it is on.
        """
        if self.recorded_header.order == "time":
            with self._catching(0):
                require_times(page.own, self._matcher.where)
        if 1 not in self._problems:
            with self._catching(1):
                pairs = self._matcher.pair_unchecked(page.columns, page.carried_over)
                with self._catching(2):
                    validate_completions(normalize_columns(page.columns), *pairs, self._matcher.where)

    @contextmanager
    def _catching(self, rank: int) -> Iterator[None]:
        """Catch a `MalformedHistory`, and store it if it is the first of its rank."""
        try:
            yield
        except MalformedHistory as problem:
            self._problems.setdefault(rank, problem)

    def __len__(self) -> int:
        return self._size

    @property
    def has_late_completion(self) -> bool:
        """Whether any process completed an operation after an `info`."""
        return bool(self._matcher.late)

    def in_order(self) -> Paged:
        """Return the history in real-time order."""
        if self._in_order is None or not (self.has_late_completion or self.recorded_header.order == "time"):
            return self
        return self._in_order(self.has_late_completion)
