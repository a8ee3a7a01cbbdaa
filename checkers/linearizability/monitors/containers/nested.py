"""Builds a linearization in which element lifetimes nest between marks that they must not cross."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterable, Sequence

from .contents import Contents, Element


class NestedOrder:
    """A partial linearization, as a moment and a position within that moment for each operation.

    It starts with the operations that found the container empty, at moments when no element is certainly present.
    """

    def __init__(self, contents: Contents, empty_takes: Iterable[tuple[int, int]]) -> None:
        self._placed: list[tuple[int, int, int]] = []
        self._before = [0] * (contents.moments.never + 1)  # the positions used at each moment
        self._behind = [0] * (contents.moments.never + 1)
        self._marks: list[int] = []  # the moments that later elements must not cross
        for moment, each in empty_takes:
            self._place_behind(moment, each)
            self.mark(moment)

    def place(self, element: Element, operations: Sequence[tuple[int, int]]) -> list[int]:
        """Place an element's (moment, operation) pairs, given in order, between the two marks around its lifetime.

        Returns the moments at which the operations take effect.
        """
        at = bisect_left(self._marks, element.taken.first)
        left = self._marks[at - 1] if at else 0
        right = self._marks[at] if at < len(self._marks) else len(self._before)
        moments = [min(max(moment, left), right) for moment, _ in operations]
        placed = [(moment, each) for moment, (_, each) in zip(moments, operations, strict=True)]
        for moment, each in placed:
            if moment != right:
                self._place_behind(moment, each)
        for moment, each in reversed(placed):
            if moment == right:
                self._before[moment] -= 1
                self._placed.append((moment, self._before[moment], each))
        return moments

    def mark(self, moment: int) -> None:
        """Forbid elements placed from now on to be added before `moment` and removed after it."""
        at = bisect_left(self._marks, moment)
        if self._marks[at : at + 1] != [moment]:
            self._marks.insert(at, moment)

    def order(self) -> list[int]:
        """Return the placed operations in linearization order."""
        return [each for _, _, each in sorted(self._placed)]

    def _place_behind(self, moment: int, each: int) -> None:
        self._behind[moment] += 1
        self._placed.append((moment, self._behind[moment], each))
