"""What contradicts itself."""

from __future__ import annotations

from collections.abc import Iterable

from .contents import Element
from .moments import Window


class Clash(Exception):  # it is no error: it is what was looked for
    """Operations that contradict each other, together with all that tells of the same elements.

    Attributes:
        operations: those.
    """

    def __init__(self, operations: Iterable[int]) -> None:
        self.operations = list(operations)

    @classmethod
    def between(cls, *elements: Element) -> Clash:
        """Elements that contradict each other."""
        return cls(element.adder for element in elements)

    @classmethod
    def covered(cls, among: Iterable[Element], operation: int, window: Window) -> Clash:
        """An operation for which some of these elements were in the way at each moment, one after the other."""
        by_end = sorted(among, key=lambda element: element.added.last)
        moment, came, cover = window.first, 0, list[Element]()
        while moment <= window.last:
            before = came
            while came < len(by_end) and by_end[came].added.last < moment:
                came += 1
            longest = max(reversed([*by_end[before:came], *cover[-1:]]), key=lambda element: element.taken.first)
            moment = longest.taken.first
            cover.append(longest)
        return cls([*(element.adder for element in cover), operation])
