"""How likely a guess is to fail later."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from ..retreats import luck
from .guess import CacheGuess
from .moment import CacheMoment
from .timetable import HIT, NEVER, PUT
from .upcoming import Upcoming

SURE: Final = 1 << 10
"""A chance or a nearness at its greatest."""

OWED, STAYING, USED_PUT, USED_HIT, WANTED, FAILING = 32, 16, 8, 32, 8, 64
"""The weights of a put without a place, and of a key that has to go, as they come due; of a put and a hit that were done, while they
could have been done later; of an entry that is wanted yet; and of one that comes to be evicted too early or too late."""

USUAL: Final = 16
"""The stress on each of them where nothing has failed."""

KEYS: Final = 128
"""So many keys are told apart."""


class Risks:
    """Weighs guesses by the operations to come.

    Attributes:
        span: how long a put or a hit is open, on average.
        failures: how often no guess was left at this place. Each time other things are stressed.
    """

    def __init__(self, at: CacheMoment) -> None:
        spans = [(row.key % KEYS, row.began, row.due) for row in at.rows if row.role in {PUT, HIT}]
        self.span, self.failures = 1 + sum(due - began for _, began, due in spans) // (1 + len(spans)), 0
        self._at, self._uses, self._next = at, Upcoming(spans), list[tuple[int, int]]()

    def look_ahead(self, failures: int) -> None:
        """Find the next uses of each key."""
        self.failures = failures
        self._next = [self._uses.after(key, self._at.now) for key in range(min(self._at.keys, KEYS))]

    def of(self, guess: CacheGuess) -> int:
        """The sum of its risks."""
        at, risk = self._at, 0
        for each in guess.used:
            if (row := at.rows[each]).due != NEVER:
                weight = USED_PUT if row.role == PUT else USED_HIT
                risk += weight * (SURE - self._near(row.due)) * self._stress(row.began)
        for put in guess.owed:
            risk += OWED * self._near(at.rows[put].due) * self._stress(at.rows[put].due)
        return guess.paid + (risk + self._of_entries(guess)) // USUAL

    def _of_entries(self, guess: CacheGuess) -> int:
        """An entry goes when as many other keys were used since as there is room for. Some will be used in time, and more may."""
        at, risk, room = self._at, 0, self._at.room
        usable = _told(at.rows[each].key for each in at.open if guess.can_do(at, each))
        owed = [(at.rows[put].key, at.rows[put].due) for put in guess.owed]
        waiting = _told(key for key, _ in owed) | _told(each.key for each in guess.kept if each.wanted_from < at.now)
        owed += ((entry.key, entry.wanted_by) for entry in guess.kept)
        for depth, (key, put, gone_by, wanted_from, wanted_by) in enumerate(reversed(guess.kept)):
            newer = _told(entry.key for entry in guess.kept[-1 - depth :])
            early = 0 if wanted_by == NEVER else SURE * WANTED * (1 + 4 * depth // room)
            if at.now < wanted_from < NEVER:
                sure = newer | _told(other for other, due in owed if due < wanted_from)
                least, most = self._used_by(wanted_from, sure, usable)
                early += _chance(room - least, most - room)
            late = STAYING * self._near(gone_by)
            if gone_by != NEVER and at.rows[put].whole < at.now:
                least, most = self._used_by(gone_by, newer | waiting if wanted_by == NEVER else _told([key]), usable)
                late += _chance(most - room - 1, room + 1 - least)
            risk += early * self._stress(wanted_by) + late * self._stress(gone_by)
        return risk

    def _used_by(self, time: int, sure: set[int], usable: set[int]) -> tuple[int, int]:
        """How many keys will be at least, and at most."""
        must = (key for key, (_, due) in enumerate(self._next) if due < time)
        may = (key for key, (began, _) in enumerate(self._next) if began < time)
        return len(sure.union(must)), len(sure.union(usable, may))

    def _near(self, time: int) -> int:
        half = 1 + self.span // 2
        return 0 if time == NEVER else SURE * half // (half + time - self._at.now)

    def _stress(self, time: int) -> int:
        """From none to 16 times the usual."""
        return 1 << luck(self.failures, time) % 10 >> 1 if self.failures else USUAL


def _told(keys: Iterable[int]) -> set[int]:
    return {key % KEYS for key in keys}


def _chance(slack: int, need: int) -> int:
    """Of failing, where so many keys may go the wrong way, and so many have to go the right one."""
    if slack < 0:
        return FAILING * SURE * (1 - 2 * slack)
    return FAILING * SURE * need // (need + slack + 1) if need > 0 else 0
