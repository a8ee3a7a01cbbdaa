"""When operations found a container empty: at moments at which no element is certainly inside.

Such a moment parts a history: what can have gone by then did so, and all else came afterwards.
"""

from __future__ import annotations

from collections.abc import Iterable
from itertools import accumulate

from .clash import Clash
from .contents import Contents
from .free import Free


def vain_moments(contents: Contents, free: Free) -> list[tuple[int, int]]:
    """When each of them did, if nothing else is in the way.

    Raises:
        Clash: one of them cannot have.
    """
    for element in contents.elements:
        free.close(element.added.last, element.taken.first)
    found = []
    for each in contents.vain:
        window = contents.moments.windows[each]
        moment = free.next(window.first)
        if moment > window.last:
            raise Clash.covered(contents.elements, each, window)
        found.append((moment, each))
    return found


class Vain:
    """The parts of a history between the moments at which somebody found nothing, and its steps: no two parts share one."""

    def __init__(self, contents: Contents) -> None:
        chosen = vain_moments(contents, Free(contents.moments.never))
        self._moments = sorted({moment for moment, _ in chosen})
        marked = [0] * (contents.moments.never + 1)
        for moment in self._moments:
            marked[moment + 1] = 1
        self._before = list(accumulate(marked))
        self._steps = [(self.step(self.part(moment), moment), each) for moment, each in chosen]

    def part(self, gone: int) -> int:
        """The part in which an element came and went that may have gone at this moment."""
        return self._before[gone]

    def step(self, part: int, moment: int) -> int:
        """The place in a row of what happened in this part, at this moment or as soon as the part began."""
        began = self._moments[part - 1] if part else 0
        return max(moment, began) + part

    def row(self, adds: Iterable[tuple[int, int]], shows: Iterable[tuple[int, int]]) -> list[int]:
        """All operations by their steps; at each of them those that add come first, and those that find nothing last."""
        return [each for _, each in sorted([*adds, *shows, *self._steps], key=lambda stepped: stepped[0])]
