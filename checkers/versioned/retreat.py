"""A limit on backtracking, for the first pass of the search in `search.py`."""

from __future__ import annotations

from typing import Final

STALL_STEPS_MAX: Final = 100
STEPS_PER_CHOICE: Final = 8
ALTERNATIVES_MAX: Final = 8
"""The limits of a retreat: the steps for an alternative, plus some per later choice, and the alternatives per choice."""


class Retreat:
    """Cuts backtracking short when the search makes no progress.

    A wrong choice may show only after many unrelated ones, and to exhaust those takes exponential time. So each
    alternative to an earlier choice gets just enough steps to pass the furthest point.

    Attributes:
        has_skipped: Whether a part of the search was skipped.
    """

    def __init__(self) -> None:
        self.has_skipped = False
        self._placed_max = -1
        self._peak = self._floor = self._deadline = self._alternatives = 0

    def visit(self, placed: int, depth: int, steps: int) -> None:
        """Record a configuration with this many completed operations."""
        if placed > self._placed_max:
            self._placed_max, self._peak, self._floor, self._deadline = placed, depth, depth, steps + STALL_STEPS_MAX

    def depth_to_keep(self, depth: int, steps: int) -> int:
        """Return the depth at which the search continues."""
        if depth > self._floor:
            if steps <= self._deadline:
                return depth
            self.has_skipped = True
        self._alternatives = 0 if depth < self._floor else self._alternatives + 1
        self._floor = min(depth, self._floor)
        if self._alternatives > ALTERNATIVES_MAX:
            self.has_skipped, self._floor, self._alternatives = True, self._floor - 1, 0
        self._deadline = steps + STALL_STEPS_MAX + STEPS_PER_CHOICE * (self._peak - self._floor)
        return self._floor
