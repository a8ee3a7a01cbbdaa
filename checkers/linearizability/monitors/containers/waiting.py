"""Finds and removes windows that contain a given moment."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Sequence

from .moments import Window


class WindowTree:
    """A segment tree over windows. Node n has the children 2n and 2n + 1, and the second half are the leaves."""

    def __init__(self, windows: Sequence[Window]) -> None:
        self._size = 1 << max(0, len(windows) - 1).bit_length()
        self._first = [window.first for window in windows]
        self._last = [-1] * (2 * self._size)  # the latest end below each node, or -1 if no window is left
        self._last[self._size : self._size + len(windows)] = [window.last for window in windows]
        for node in range(self._size - 1, 0, -1):
            self._last[node] = max(self._last[2 * node], self._last[2 * node + 1])

    def take(self, among: range, moment: int) -> int | None:
        """Remove and return the first window in `among` that contains `moment`. The range must be sorted by start."""
        started = bisect_right(self._first, moment, among.start, among.stop)
        if started == among.start:
            return None
        node = self._size + among.start
        while self._last[node] < moment:
            while node % 2:  # climb until there is a right sibling
                node //= 2
            if not node:
                return None
            node += 1
        while node < self._size:
            node = 2 * node + (self._last[2 * node] < moment)
        index = node - self._size
        if index >= started:
            return None
        self._last[node] = -1
        while node > 1:
            node //= 2
            self._last[node] = max(self._last[2 * node], self._last[2 * node + 1])
        return index
