"""What has been settled about who comes before whom, why, and what follows from it."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from itertools import chain
from typing import NamedTuple, TypeAlias

from .lineup import Lineup
from .remedies import Pair, Remedies

Name: TypeAlias = tuple[int, int]
"""The last choice that a precedence rests on, from 1, and its number among those that do."""


class _Settled(NamedTuple):
    """The first comes before the second for these reasons, `unless` one of some dear remedies is applied."""

    first: int
    second: int
    reasons: Sequence[Name]
    unless: Remedies


class Precedences:
    """The order always keeps them. `work` counts the operations that were walked by or played."""

    def __init__(self, lineup: Lineup) -> None:
        self._lineup, self.work = lineup, 0
        self._levels: list[list[_Settled]] = [[]]
        self._behind: dict[int, dict[int, Name]] = defaultdict(dict)
        self._ahead: dict[int, set[int]] = defaultdict(set)

    def choose(self, first: int, second: int) -> None:
        """Settle a pair by choice."""
        self._levels.append([])
        self._add(len(self._levels) - 1, _Settled(first, second, (), Remedies(self._lineup)))

    def conclude(self, first: int, second: int, reasons: Sequence[Name], unless: Remedies) -> None:
        """Settle a pair that follows from others."""
        level = max((level for level, _ in reasons), default=0)
        for _, number in reasons if level == 0 else ():
            unless.extend(self._levels[0][number].unless)
        self._add(level, _Settled(first, second, reasons, unless.tidied()))

    def _add(self, level: int, settled: _Settled) -> None:
        self._behind[settled.first][settled.second] = level, len(self._levels[level])
        self._ahead[settled.second].add(settled.first)
        self._levels[level].append(settled)

    def retract(self, level: int) -> None:
        """Take back this choice and all later ones; 0 is everything. The order stays as it is."""
        for first, second, _, _ in chain.from_iterable(self._levels[level:]):
            del self._behind[first][second]
            self._ahead[second].remove(first)
        self._levels[level:] = [] if level else [[]]

    def leads(self, start: int, goal: int, reasons: list[Name]) -> bool:
        """Whether the one has to come before the other, as it does now; adds why to `reasons`."""
        lineup, soonest = self._lineup, start
        reached: dict[int, tuple[int, Name | None]] = {start: (start, None)}
        for each in lineup.order[lineup.places[start] : lineup.places[goal]]:
            self.work += 1
            if lineup.ended[soonest] < lineup.began[each]:
                reached[each] = soonest, None
            elif each not in reached:
                continue
            if lineup.ended[each] < lineup.ended[soonest]:
                soonest = each
            if lineup.ended[each] < lineup.began[goal]:
                reached[goal] = each, None
            for other, name in self._behind[each].items():
                reached.setdefault(other, (each, name))
            if goal in reached:
                while goal != start:
                    goal, reason = reached[goal]
                    reasons += [reason] if reason else []
                return True
        return False

    def bring_forward(self, first: int, second: int) -> list[int]:
        """Move the first, with all that has to come before it, to where the second stands; answers those."""
        lineup, needed, latest = self._lineup, {first}, 0
        moved, others = list[int](), list[int]()
        for each in reversed(lineup.order[lineup.places[second] : lineup.places[first] + 1]):
            if each in needed or lineup.ended[each] < latest:
                latest = max(latest, lineup.began[each])
                needed |= self._ahead[each]
                moved.append(each)
            else:
                others.append(each)
        for place, each in enumerate(reversed(others + moved), lineup.places[second]):
            lineup.order[place], lineup.places[each] = each, place
        return moved[::-1]

    def learn(self, reasons: Sequence[Name], lesson: Remedies) -> Remedies:
        """These cannot all hold: take back the last choice among them, and answer what is learnt.

        What rests on that choice is replaced by its reasons until one is left, so that the lesson turns this one round.
        """
        left, pairs, last = {*reasons}, list[Pair](), 0
        while left:
            level, number = max(left)
            left.remove((level, number))
            settled = self._levels[level][number]
            if level == 0:
                lesson.extend(settled.unless)
            elif not last and left and max(left)[0] == level:
                lesson.extend(settled.unless)
                left.update(settled.reasons)
            else:
                last = last or level
                lesson.proof |= {settled.first, settled.second}
                pairs.append((0, settled.second, settled.first))
        self.retract(last)
        lesson.tidied().pairs[:0] = pairs
        return lesson
