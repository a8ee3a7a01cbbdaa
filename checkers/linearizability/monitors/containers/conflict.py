"""Conflicts between the operations on a container."""

from __future__ import annotations

from collections.abc import Iterable

from .contents import Element
from .moments import Window


class Conflict(Exception):  # a result, not an error
    """Raised with operations that conflict when combined with all other operations on the same elements."""

    def __init__(self, operations: Iterable[int]) -> None:
        self.operations = list(operations)

    @classmethod
    def between(cls, *elements: Element) -> Conflict:
        """Return a conflict between these elements."""
        return cls(element.adder for element in elements)

    @classmethod
    def covered(cls, among: Iterable[Element], operation: int, window: Window) -> Conflict:
        """Return the conflict of `operation` with elements of `among` whose lifetimes together cover its window."""
        by_end = sorted(among, key=lambda element: element.added.last)
        moment, added_count, cover = window.first, 0, list[Element]()
        while moment <= window.last:
            before = added_count
            while added_count < len(by_end) and by_end[added_count].added.last < moment:
                added_count += 1
            longest = max(reversed([*by_end[before:added_count], *cover[-1:]]), key=lambda element: element.taken.first)
            moment = longest.taken.first
            cover.append(longest)
        return cls([*(element.adder for element in cover), operation])
