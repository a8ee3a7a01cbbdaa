"""The candidate order that order repair modifies."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Sequence
from itertools import compress
from typing import Final, TypeAlias

NONE: Final = 2**32 - 1
"""Stands for "no operation", "no position", and the completion time of a pending operation."""

Times: TypeAlias = tuple[int, int]


class CandidateOrder:
    """An order of operations that respects real time.

    Each operation `i` has a *switch* `i + count`. A pending operation has no effect if its switch precedes it, so the
    choice of whether it took effect is also an ordering constraint.

    Attributes:
        positions: The position of each operation. NONE if it is not yet in the order, which puts it after all others.
        by_completion: The completed operations in completion order.
        passed: The number of operations in `by_completion` that the order has reached.
        concurrency: The average number of completions during one operation, plus a small constant.
    """

    def __init__(self, spans: Sequence[Times], optional: Sequence[bool]) -> None:
        self.count, numbers = len(spans), range(len(spans))
        self.began, self.ended = zip(*spans, *[(0, NONE)] * self.count, strict=True)
        self.optional = {*compress(numbers, optional), *(each for each in numbers if self.ended[each] == NONE)}
        self.by_completion = sorted((each for each in numbers if self.ended[each] != NONE), key=self.ended.__getitem__)
        ends = [self.ended[each] for each in self.by_completion]
        overlaps = sum(at - bisect_left(ends, self.began[each]) for at, each in enumerate(self.by_completion))
        self.concurrency = 8 + overlaps // max(len(ends), 1)
        self.order, self.positions, self.passed = list[int](), [NONE] * (2 * self.count), 0

    @property
    def now(self) -> int:
        """The time of the last completion passed."""
        return int(self.ended[self.by_completion[self.passed - 1]])

    def takes_effect(self, each: int) -> bool:
        """Return whether this entry of the order is an operation that takes effect."""
        return each < self.count and self.positions[each] < self.positions[each + self.count]

    def is_before(self, one: int, other: int) -> bool:
        """Return whether `one` takes effect before `other`."""
        return self.positions[one] < self.positions[other] and self.takes_effect(one)

    def advance(self) -> None:
        """Pass the next completion."""
        self.passed += 1
        self._append(self.by_completion[self.passed - 1])

    def admit(self, each: int) -> None:
        """Append an operation, after all operations that completed before its invocation."""
        while self.passed < len(self.by_completion) and self.ended[self.by_completion[self.passed]] < self.began[each]:
            self.advance()
        self._append(each)

    def _append(self, each: int) -> None:
        if self.positions[each] == NONE:
            self.positions[each] = len(self.order)
            self.order.append(each)
