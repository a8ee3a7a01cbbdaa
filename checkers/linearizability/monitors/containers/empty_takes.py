"""Places the takes and peeks that found a container empty, at moments when no element is certainly present.

Each such moment splits the history: elements that can be removed by then are, and all others are added afterwards.
"""

from __future__ import annotations

from collections.abc import Iterable
from itertools import accumulate

from .conflict import Conflict
from .contents import Contents
from .free import FreeMoments


def empty_moments(contents: Contents, free: FreeMoments) -> list[tuple[int, int]]:
    """Return the earliest possible (moment, operation) for each operation that found the container empty.

    Raises:
        Conflict: The container was certainly not empty during one of them.
    """
    for element in contents.elements:
        free.block(element.added.last, element.taken.first)
    placed = []
    for each in contents.empty_takes:
        window = contents.moments.windows[each]
        moment = free.next(window.first)
        if moment > window.last:
            raise Conflict.covered(contents.elements, each, window)
        placed.append((moment, each))
    return placed


class EmptyTakes:
    """Splits a history into parts at its empty moments, and numbers steps so that no two parts share one."""

    def __init__(self, contents: Contents) -> None:
        chosen = empty_moments(contents, FreeMoments(contents.moments.never))
        self._moments = sorted({moment for moment, _ in chosen})
        marked = [0] * (contents.moments.never + 1)
        for moment in self._moments:
            marked[moment + 1] = 1
        self._before = list(accumulate(marked))
        self._steps = [(self.step(self.part(moment), moment), each) for moment, each in chosen]

    def part(self, moment: int) -> int:
        """Return the part of an element whose earliest removal is at `moment`."""
        return self._before[moment]

    def step(self, part: int, moment: int) -> int:
        """Return the step of `moment` within `part`, or the part's first step if that is later."""
        began = self._moments[part - 1] if part else 0
        return max(moment, began) + part

    def order(self, adds: Iterable[tuple[int, int]], observations: Iterable[tuple[int, int]]) -> list[int]:
        """Return all operations ordered by step. Within a step, adds come first and empty results last."""
        return [each for _, each in sorted([*adds, *observations, *self._steps], key=lambda stepped: stepped[0])]
