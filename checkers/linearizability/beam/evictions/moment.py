"""What all guesses have in common when something is due."""

from __future__ import annotations

from bisect import insort
from collections.abc import Sequence

from .timetable import HIT, LOST_GET, LOST_PUT, MISS, PUT, CacheCall
from .upcoming import Upcoming


def pool(key: int, role: int) -> int:
    """The number of the lost puts of a key, or of its lost gets."""
    return 2 * key + (role == LOST_PUT)


class CacheMoment:
    """A timetable, and how far it has come.

    Attributes:
        hits, misses: by their put, and by their key.
        lost: the operations of each pool.
        losing: the keys that have lost puts.
        open: the puts and hits that have begun and are not past, by when they are due.
        begun: how many operations have begun.
    """

    def __init__(self, rows: Sequence[CacheCall], room: int) -> None:
        self.rows, self.room, self.keys = rows, room, max((row.key + 1 for row in rows), default=0)
        self.hits = Upcoming((row.source, row.began, row.due) for row in rows if row.role == HIT)
        self.misses = Upcoming((row.key, row.began, row.due) for row in rows if row.role == MISS)
        self.lost = [list[int]() for _ in range(2 * self.keys)]
        for each, row in enumerate(rows):
            if row.role in {LOST_PUT, LOST_GET}:
                self.lost[pool(row.key, row.role)].append(each)
        self.losing = [key for key in range(self.keys) if self.lost[pool(key, LOST_PUT)]]
        self.now, self.open, self.begun = 0, list[int](), 0

    def advance(self, now: int) -> tuple[int, ...]:
        """Go on to this time; answers the puts that began meanwhile."""
        rows, before = self.rows, self.begun
        self.now, self.open = now, [each for each in self.open if rows[each].due >= now]
        while self.begun < len(rows) and rows[self.begun].began < now:
            if rows[self.begun].role in {PUT, HIT}:
                insort(self.open, self.begun, key=lambda each: rows[each].due)
            self.begun += 1
        return tuple(each for each in range(before, self.begun) if rows[each].role == PUT)
