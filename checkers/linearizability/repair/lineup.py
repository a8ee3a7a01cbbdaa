"""The order as it stands."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Sequence
from itertools import compress
from typing import Final, TypeAlias

NONE: Final = 2**32 - 1
"""No operation, no place; and where a pending operation ends."""

Times: TypeAlias = tuple[int, int]


class Lineup:
    """Operations in an order that keeps real time. Each has a *switch*, whose number is `count` higher.

    One that nobody answered takes no effect where its switch stands before it. So whether it did is a matter of order, too.

    Attributes:
        places: NONE for those that are not in the order: they come behind it.
        due: those that end, by their ends; so many of them are `passed`, and in the order.
        crowd: how many operations end while one is open, on average, and a few more.
    """

    def __init__(self, spans: Sequence[Times], optional: Sequence[bool]) -> None:
        self.count, numbers = len(spans), range(len(spans))
        self.began, self.ended = zip(*spans, *[(0, NONE)] * self.count, strict=True)
        self.optional = {*compress(numbers, optional), *(each for each in numbers if self.ended[each] == NONE)}
        self.due = sorted((each for each in numbers if self.ended[each] != NONE), key=self.ended.__getitem__)
        ends = [self.ended[each] for each in self.due]
        overlaps = sum(at - bisect_left(ends, self.began[each]) for at, each in enumerate(self.due))
        self.crowd = 8 + overlaps // max(len(ends), 1)
        self.order, self.places, self.passed = list[int](), [NONE] * (2 * self.count), 0

    @property
    def now(self) -> int:
        """Where the last one ended that is passed."""
        return int(self.ended[self.due[self.passed - 1]])

    def counts(self, each: int) -> bool:
        """Whether what stands in the order is an operation that takes effect."""
        return each < self.count and self.places[each] < self.places[each + self.count]

    def is_before(self, one: int, other: int) -> bool:
        """Whether the one takes effect before the other."""
        return self.places[one] < self.places[other] and self.counts(one)

    def advance(self) -> None:
        """Pass the next end."""
        self.passed += 1
        self._append(self.due[self.passed - 1])

    def admit(self, each: int) -> None:
        """Put it into the order, behind all that ended before it began."""
        while self.passed < len(self.due) and self.ended[self.due[self.passed]] < self.began[each]:
            self.advance()
        self._append(each)

    def _append(self, each: int) -> None:
        if self.places[each] == NONE:
            self.places[each] = len(self.order)
            self.order.append(each)
