"""Computes removal deadlines: an element must be gone before an operation observes something that it would hide."""

from __future__ import annotations

from .contents import Contents


class EarliestEnd:
    """A Fenwick tree that finds the earliest end among the windows that start after a given moment.

    It is indexed by window start, in reverse, and initially holds the operations that found the container empty.
    """

    def __init__(self, contents: Contents) -> None:
        self._ends = [contents.moments.never] * (contents.moments.never + 2)
        for each in contents.empty_takes:
            self.add(*contents.moments.windows[each])

    def add(self, first: int, last: int) -> None:
        at = len(self._ends) - 1 - first
        while at < len(self._ends):
            self._ends[at] = min(self._ends[at], last)
            at += at & -at

    def after(self, moment: int) -> int:
        """Return the earliest end of a window that starts after `moment`, or `never` if there is none."""
        at, earliest_end = len(self._ends) - 2 - moment, self._ends[0]
        while at > 0:
            earliest_end = min(earliest_end, self._ends[at])
            at &= at - 1
        return earliest_end
