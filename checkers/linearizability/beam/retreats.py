"""How far a sweep has come, and where it goes back to when no guess is left."""

from __future__ import annotations

from collections import deque
from typing import Final, Generic, NamedTuple, TypeVar

import numpy as np
import numpy.typing as npt

from ..repair.solver import PATIENCE, STEP

MARKS: Final = 256
"""So many places are kept to go back to."""

DOUBLINGS_MAX: Final = 10
"""So often the number of guesses is doubled."""

_GOLDEN: Final = 0x9E3779B97F4A7C15

Mark = TypeVar("Mark")


class Swept(NamedTuple):
    """What came of it: the operations that were done; or else one that was due where it is `stuck`."""

    deeds: npt.NDArray[np.uint32]
    steps: int
    stuck: int | None


class Retreats(Generic[Mark]):
    """The steps of a sweep, and its places to go back to.

    Args:
        steps_max: for all of it.
        ways: about how many choices there are in one place; it gives up where these have had their share of the steps.

    Attributes:
        work: how much was looked at.
        furthest: the last place that a guess has reached.
        failures: how often no guess was left since.
    """

    def __init__(self, steps_max: int, ways: int) -> None:
        self.work, self.furthest, self.failures, self.marks = 0, 0, 0, deque[Mark](maxlen=MARKS)
        self._steps_max, self._patience = steps_max, min(steps_max // PATIENCE, PATIENCE * ways)
        self._limit = self._patience

    @property
    def steps(self) -> int:
        """How many were taken."""
        return self.work // STEP

    @property
    def is_over(self) -> bool:
        """Whether it has to give up."""
        return self.steps >= self._limit

    @property
    def doublings(self) -> int:
        """Of the number of guesses: more of them after every second failure, and more so after every fourth."""
        return min(min(self.failures, 3) + 3 * self._rarity // 4, DOUBLINGS_MAX)

    @property
    def _rarity(self) -> int:
        return max((self.failures & -self.failures).bit_length() - 1, 0)

    def reach(self, place: int) -> None:
        """A guess has come so far."""
        if place > self.furthest:
            self.furthest, self.failures = place, 0
            self._limit = min(self._steps_max, self.steps + self._patience)

    def back(self) -> Mark:
        """Where to go on, now that no guess is left: mostly near, every second time twice as far, every fourth time more so."""
        self.failures += 1
        for _ in range(min(min(self.failures, 4) // 2 + (2**self._rarity - 1) // 2, len(self.marks) - 1)):
            self.marks.pop()
        return self.marks.pop()


def luck(failures: int, of: int) -> int:
    """32 bits that are others after each failure, so that a sweep does not fail alike again."""
    mixed = of * failures * _GOLDEN % 2**64
    return (mixed ^ mixed >> 32) * _GOLDEN % 2**64 >> 32
