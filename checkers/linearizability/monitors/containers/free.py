"""Tracks the moments that no element blocks."""

from __future__ import annotations

from collections.abc import Iterator


class FreeMoments:
    """A union-find structure that maps each moment up to `count` to the next free moment."""

    def __init__(self, count: int) -> None:
        self._next = list(range(count + 1))

    def next(self, moment: int) -> int:
        """Return the first free moment from `moment` on."""
        following = self._next
        while following[moment] != moment:
            following[moment] = following[following[moment]]
            moment = following[moment]
        return moment

    def block(self, after: int, before: int) -> None:
        """Block the moments strictly between `after` and `before`."""
        for _ in self.take_range(after + 1, before):
            pass

    def take_range(self, first: int, before: int) -> Iterator[int]:
        """Yield and block each free moment in `range(first, before)`."""
        moment = self.next(first)
        while moment < before:
            yield moment
            self._next[moment] = moment + 1
            moment = self.next(moment)
