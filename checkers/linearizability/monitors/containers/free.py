"""Moments at which nothing is in the way."""

from __future__ import annotations

from collections.abc import Iterator


class Free:
    """From each moment up to `count` on the next such one, as far as it is known (a union-find structure)."""

    def __init__(self, count: int) -> None:
        self._next = list(range(count + 1))

    def next(self, moment: int) -> int:
        """The next free moment from this one on."""
        following = self._next
        while following[moment] != moment:
            following[moment] = following[following[moment]]
            moment = following[moment]
        return moment

    def close(self, after: int, before: int) -> None:
        """From after one moment to before another, something is in the way."""
        for _ in self.taken(after + 1, before):
            pass

    def taken(self, first: int, before: int) -> Iterator[int]:
        """The free moments from one on that are before another, each of which is closed."""
        moment = self.next(first)
        while moment < before:
            yield moment
            self._next[moment] = moment + 1
            moment = self.next(moment)
