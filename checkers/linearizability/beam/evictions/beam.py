"""Carries the best guesses from end to end."""

from __future__ import annotations

from collections.abc import Hashable
from operator import attrgetter
from typing import NamedTuple

import numpy as np

from ..retreats import Retreats, Swept
from .guess import CacheGuess, Trail
from .moment import CacheMoment
from .risks import Risks
from .timetable import HIT, MISS, NEVER, PUT, CacheCall, Timetable


class _Mark(NamedTuple):
    passed: int
    open: list[int]
    begun: int
    guesses: list[CacheGuess]
    trail: int


def sweep_cache(timetable: Timetable, room: int, steps_max: int) -> Swept:
    """Look for deeds by which all operations have their places; each is an operation and its time, one after the other."""
    return _Beam(CacheMoment([*map(CacheCall._make, timetable.tolist())], room), steps_max).run()


class _Beam:
    def __init__(self, at: CacheMoment, steps_max: int) -> None:
        self.at, self.risks = at, Risks(at)
        self.guesses, self.passed, self.trail = [CacheGuess((0,) * len(at.lost))], 0, Trail()
        self.retreats = Retreats[_Mark](steps_max, (at.room * self.risks.span) ** 2)

    def run(self) -> Swept:
        at, retreats, gap = self.at, self.retreats, 4 + self.at.room + self.risks.span // 8
        ends = sorted({row.due: each for each, row in enumerate(at.rows) if row.role in {PUT, HIT, MISS}}.items())
        while self.passed < len(ends):
            if retreats.is_over:
                return Swept(np.zeros(0, dtype=np.uint32), retreats.steps, ends[retreats.furthest][1])
            if self.passed % gap == 0:
                retreats.marks.append(_Mark(self.passed, at.open, at.begun, self.guesses, len(self.trail)))
            self.guesses = [guess.settled(at, self.trail) for guess in self.passing(ends[self.passed][0])]
            self.passed += 1
            if self.guesses:
                retreats.reach(self.passed)
            else:
                self.passed, at.open, at.begun, self.guesses, length = retreats.back()
                del self.trail[length:]
        deeds, link = list[list[int]](), self.guesses[0].trail
        while link != NEVER:
            link, *deed = self.trail[link]
            deeds.append(deed)
        return Swept(np.array(deeds[::-1], dtype=np.uint32).ravel(), retreats.steps, None)

    def passing(self, now: int) -> list[CacheGuess]:
        """The best guesses by which all has a place that is due now. Each round adds one move to those that are busy."""
        at, retreats, puts = self.at, self.retreats, self.at.advance(now)
        guesses = [guess._replace(owed=guess.owed + puts) for guess in self.guesses]
        retreats.work += 4 * len(guesses)
        if all(guess.is_in_time(at) and not guess.lets_pass(at) for guess in guesses):
            return guesses
        self.risks.look_ahead(retreats.failures)
        width, spare_rounds = 1 << retreats.doublings, 1 + retreats.doublings // 2
        passing, seen = list[CacheGuess](), set[Hashable]()
        for _ in range(8 + 2 * at.room):
            retreats.work += len(guesses) * (8 + at.room + len(at.open) // 4 + (at.room**2 + len(at.losing)) // 32)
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
