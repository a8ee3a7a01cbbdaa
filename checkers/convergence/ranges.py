"""Sets of integers stored as ranges, used for subset sums."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from heapq import merge
from typing import Final

__all__ = ["RANGES_MAX", "Ranges"]

RANGES_MAX: Final = 256
"""A set with more ranges than this is approximated by one range from its minimum to its maximum."""


@dataclass(frozen=True, slots=True)
class Ranges:
    """A set of integers, stored as ranges.

    Attributes:
        parts: The inclusive bounds of each range, sorted and non-adjacent.
        is_exact: False if the set is an over-approximation.
    """

    parts: tuple[tuple[int, int], ...]
    is_exact: bool = True

    @property
    def minimum(self) -> int:
        return self.parts[0][0]

    @property
    def maximum(self) -> int:
        return self.parts[-1][1]

    def __contains__(self, number: int) -> bool:
        return any(low <= number <= high for low, high in self.parts)

    def union_shifted(self, number: int) -> Ranges:
        """Return the union of this set and this set shifted by `number`."""
        shifted = ((low + number, high + number) for low, high in self.parts)
        parts = _merge_ranges(merge(self.parts, shifted))
        if len(parts) > RANGES_MAX:
            return Ranges(((parts[0][0], parts[-1][1]),), is_exact=False)
        return Ranges(tuple(parts), self.is_exact)

    def shift(self, number: int) -> Ranges:
        """Return this set shifted by `number`."""
        return Ranges(tuple((low + number, high + number) for low, high in self.parts), self.is_exact)


def _merge_ranges(parts: Iterable[tuple[int, int]]) -> list[tuple[int, int]]:
    """Merge the sorted ranges that overlap or touch."""
    merged: list[tuple[int, int]] = []
    for low, high in parts:
        if merged and low <= merged[-1][1] + 1:
            merged[-1] = merged[-1][0], max(merged[-1][1], high)
        else:
            merged.append((low, high))
    return merged
