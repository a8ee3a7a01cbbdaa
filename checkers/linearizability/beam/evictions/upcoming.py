"""What is still to come."""

from __future__ import annotations

from bisect import bisect
from collections import defaultdict
from collections.abc import Iterable

from .timetable import NEVER


class Upcoming:
    """Spans of time in groups, in the order of their beginnings."""

    def __init__(self, spans: Iterable[tuple[int, int, int]]) -> None:
        self._spans: dict[int, list[tuple[int, int]]] = defaultdict(list)
        for group, began, due in spans:
            self._spans[group].append((began, due))
        for some in self._spans.values():
            for at in reversed(range(1, len(some))):
                some[at - 1] = some[at - 1][0], min(some[at - 1][1], some[at][1])

    def after(self, group: int, now: int) -> tuple[int, int]:
        """The first beginning and the first end of those that begin later; NEVER where there are none."""
        some = self._spans.get(group, [])
        at = bisect(some, (now, NEVER))
        return some[at] if at < len(some) else (NEVER, NEVER)
