"""Sets of small integers, represented as the bits of one integer."""

from __future__ import annotations

from collections.abc import Iterator


def ascending(bits: int) -> Iterator[int]:
    """Yield the indices of the set bits, lowest first."""
    while bits:
        lowest = bits & -bits
        yield lowest.bit_length() - 1
        bits ^= lowest
