"""The values that a counter can have if each of some additions may or may not count.

A sum is stored as its offset from the smallest sum, in units of the amounts' greatest common divisor. Leaving out a
negative amount adds its magnitude, so signs only move the smallest sum. Offsets usually form a few ranges. If they form
many, they are stored as a bit set while that is small enough.

The sums are exact as long as they are within any one of the three limits below. After that, only their bounds and their
unit are known. Cost: an addition is linear in the number of ranges or bits.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from math import gcd
from typing import Final, TypeAlias

RANGES_MAX: Final = 256
SUMS_MAX: Final = 10_000
SPAN_MAX: Final = 2**20

_Ranges: TypeAlias = Sequence[tuple[int, int]]
"""Sorted half-open ranges that do not touch."""

_Offsets: TypeAlias = _Ranges | int | None
"""Ranges, a bit set, or None if there are too many offsets."""


@dataclass(frozen=True, slots=True)
class SubsetSums:
    """A set of possible sums. `SubsetSums()` contains only 0."""

    minimum: int = 0
    maximum: int = 0
    _unit: int = 0
    _offsets: _Offsets = ((0, 1),)

    def shift(self, amount: int) -> SubsetSums:
        """Return the sums after an addition that must count."""
        return SubsetSums(self.minimum + amount, self.maximum + amount, self._unit, self._offsets)

    def with_optional(self, amounts: Iterable[int]) -> SubsetSums:
        """Return the sums after additions of which any may count."""
        low, high, unit, offsets = self.minimum, self.maximum, self._unit, self._offsets
        for amount in filter(None, amounts):
            low, high = low + min(amount, 0), high + max(amount, 0)
            old_unit, unit = unit, gcd(unit, amount)
            if offsets is not None and unit < old_unit:
                offsets = _scale(_to_ranges(offsets), old_unit // unit)
            if offsets is not None:
                offsets = _union_shifted(offsets, abs(amount) // unit, span=(high - low) // unit)
        return SubsetSums(low, high, unit, offsets)

    def allows(self, value: int) -> bool | None:
        """Return whether `value` is one of the sums, or None if there are too many to tell."""
        if not self.minimum < value < self.maximum:
            return value in {self.minimum, self.maximum}
        offset, remainder = divmod(value - self.minimum, self._unit)
        if remainder:
            return False
        if self._offsets is None:
            return None
        if isinstance(self._offsets, int):
            return bool(self._offsets >> offset & 1)
        return any(start <= offset < end for start, end in self._offsets)


def _union_shifted(offsets: _Ranges | int, distance: int, *, span: int) -> _Offsets:
    """Return the union of the offsets and those `distance` above them, of which the largest is `span`."""
    if isinstance(offsets, int) and span <= SPAN_MAX:
        return offsets | offsets << distance
    ranges = _to_ranges(offsets)
    shifted = [(start + distance, end + distance) for start, end in ranges]
    merged: list[tuple[int, int]] = []
    for start, end in sorted([*ranges, *shifted]):
        if not merged or start > merged[-1][1]:
            merged.append((start, end))
        elif end > merged[-1][1]:
            merged[-1] = merged[-1][0], end
    if len(merged) <= RANGES_MAX:
        return merged
    if span <= SPAN_MAX:
        return _to_bits(merged)
    return merged if _count(merged) <= SUMS_MAX else None


def _scale(ranges: _Ranges, factor: int) -> _Ranges | None:
    if _count(ranges) > max(SUMS_MAX, SPAN_MAX // factor + 1):
        return None
    return [(offset * factor, offset * factor + 1) for start, end in ranges for offset in range(start, end)]


def _count(ranges: _Ranges) -> int:
    return sum(end - start for start, end in ranges)


def _to_ranges(offsets: _Ranges | int) -> _Ranges:
    if isinstance(offsets, int):
        return [ones.span() for ones in re.finditer("1+", f"{offsets:b}"[::-1])]
    return offsets


def _to_bits(ranges: _Ranges) -> int:
    digits = bytearray()
    for start, end in ranges:
        digits += b"0" * (start - len(digits)) + b"1" * (end - start)
    return int(digits[::-1], 2)
