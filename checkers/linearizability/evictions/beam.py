"""Carries the best guesses from end to end, and goes back with more of them where none is left."""

from __future__ import annotations

from collections import deque
from collections.abc import Hashable
from operator import attrgetter
from typing import Final, NamedTuple

import numpy as np
import numpy.typing as npt

from .guess import CacheGuess, Trail
from .moment import CacheMoment
from .risks import Risks
from .timetable import HIT, MISS, NEVER, PUT, CacheCall, Timetable

STEP: Final = 1 << 8
"""So many entries and operations are looked at in one step."""

PATIENCE: Final = 16
"""One of so many parts of the steps may go into one place; fewer where clients and room leave few ways."""

MARKS: Final = 256
"""So many places are kept to go back to."""

DOUBLINGS_MAX: Final = 10
"""So often the number of guesses is doubled."""


class Swept(NamedTuple):
    """What came of it: the operations that were done, each with its time; or else one that was due where it is `stuck`."""

    deeds: npt.NDArray[np.uint32]
    steps: int
    stuck: int | None


class _Mark(NamedTuple):
    passed: int
    open: list[int]
    begun: int
    guesses: list[CacheGuess]
    trail: int


def sweep(timetable: Timetable, room: int, steps_max: int) -> Swept:
    """Look for deeds by which all operations have their places."""
    return _Beam(CacheMoment([*map(CacheCall._make, timetable.tolist())], room)).run(steps_max)


class _Beam:
    def __init__(self, at: CacheMoment) -> None:
        self.at, self.risks, self.work, self.doublings = at, Risks(at), 0, 0
        self.guesses, self.passed, self.trail = [CacheGuess((0,) * len(at.lost))], 0, Trail()
        self.marks = deque[_Mark](maxlen=MARKS)

    def run(self, steps_max: int) -> Swept:
        at, risks = self.at, self.risks
        ends = sorted({row.due: each for each, row in enumerate(at.rows) if row.role in {PUT, HIT, MISS}}.items())
        patience = min(steps_max // PATIENCE, PATIENCE * (at.room * risks.span) ** 2)
        furthest, limit, gap = 0, patience, 4 + at.room + risks.span // 8
        while self.passed < len(ends):
            if self.work // STEP >= limit:
                return Swept(np.zeros((0, 2), dtype=np.uint32), self.work // STEP, ends[furthest][1])
            if self.passed % gap == 0:
                self.marks.append(_Mark(self.passed, at.open, at.begun, self.guesses, len(self.trail)))
            self.guesses = [guess.settled(at, self.trail) for guess in self.passing(ends[self.passed][0])]
            self.passed += 1
            if not self.guesses:
                self.go_back()
            elif self.passed > furthest:
                furthest, risks.failures, self.doublings = self.passed, 0, 0
                limit = min(steps_max, self.work // STEP + patience)
        deeds, link = list[list[int]](), self.guesses[0].trail
        while link != NEVER:
            link, *deed = self.trail[link]
            deeds.append(deed)
        return Swept(np.array(deeds[::-1], dtype=np.uint32).reshape(-1, 2), self.work // STEP, None)

    def go_back(self) -> None:
        """Mostly a little; every second time twice as far and with more guesses, every fourth time more so."""
        failures = self.risks.failures = self.risks.failures + 1
        rarity = (failures & -failures).bit_length() - 1
        self.doublings = min(min(failures, 3) + 3 * rarity // 4, DOUBLINGS_MAX)
        for _ in range(min(min(failures, 4) // 2 + (2**rarity - 1) // 2, len(self.marks) - 1)):
            self.marks.pop()
        self.passed, self.at.open, self.at.begun, self.guesses, length = self.marks.pop()
        del self.trail[length:]

    def passing(self, now: int) -> list[CacheGuess]:
        """The best guesses by which all has a place that is due now. Each round adds one move to those that are busy."""
        at, width, puts = self.at, 1 << self.doublings, self.at.advance(now)
        guesses = [guess._replace(owed=guess.owed + puts) for guess in self.guesses]
        self.work += 4 * len(guesses)
        if all(guess.is_in_time(at) and not guess.lets_pass(at) for guess in guesses):
            return guesses
        self.risks.look_ahead()
        passing, seen, spare_rounds = list[CacheGuess](), set[Hashable](), 1 + self.doublings // 2
        for _ in range(8 + 2 * at.room):
            self.work += len(guesses) * (8 + at.room + len(at.open) // 4 + (at.room**2 + len(at.losing)) // 32)
            weighed = [(guess._replace(risk=self.risks.of(guess)), guess.is_in_time(at)) for guess in guesses]
            passing = _best(passing + [guess for guess, is_in_time in weighed if is_in_time], width)
            busy = [guess for guess, is_in_time in weighed if not is_in_time or guess.lets_pass(at)]
            if seen and len(passing) == width:
                busy = [guess for guess in busy if guess.risk < passing[-1].risk]
            busy = _best([guess for guess in busy if guess.identity() not in seen], width)
            spare_rounds -= bool(passing)
            if not busy or spare_rounds < 0:
                break
            seen.update(map(CacheGuess.identity, busy))
            guesses = [moved for guess in busy for moved in guess.moves(at, width) if moved is not None]
        return passing


def _best(guesses: list[CacheGuess], width: int) -> list[CacheGuess]:
    """So many with the least risk; but a second one of the same outlook only where there is space left."""
    first, alike, identities = dict[Hashable, CacheGuess](), list[CacheGuess](), set[Hashable]()
    for guess in sorted(guesses, key=attrgetter("risk")):
        if len(first) < width and guess.identity() not in identities:
            identities.add(guess.identity())
            if first.setdefault(guess.outlook(), guess) is not guess:
                alike.append(guess)
    return sorted([*first.values(), *alike][:width], key=attrgetter("risk"))
