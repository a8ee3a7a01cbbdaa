"""What a torn power loss leaves of a file whose latest changes were not synced."""

from __future__ import annotations

from typing import Final

from ..randomness import SeededRng
from .contents import Contents

SECTOR_BYTES: Final = 512


def tear(durable: Contents, current: Contents, rng: SeededRng) -> Contents:
    """Return `durable` overwritten with a prefix of `current`, and no longer than `current`.

    A disk replaces a sector as a whole, so within `durable` the prefix ends at a sector boundary. Beyond it, the prefix
    may end anywhere. If the file was truncated since its last sync, pass only the part of `durable` that remained.
    """
    durable = durable.prefix(current.size)
    if durable == current:
        return durable
    cut = _draw_cut(durable, current, rng)
    if cut < durable.size:
        sectors = cut // SECTOR_BYTES + rng.below(2)  # the sector at the cut is either old or new
        cut = min(sectors * SECTOR_BYTES, durable.size)
    return _join(current, durable, cut)


def tear_at_any_byte(durable: Contents, current: Contents, rng: SeededRng) -> Contents:
    """Return the result for a plan with `disk_revision` 0, which has no sectors. The contents must differ."""
    cut = _draw_cut(durable, current, rng)
    if current.size < durable.size:
        return current.prefix(cut)
    return _join(current, durable, cut)


def _join(head: Contents, tail: Contents, cut: int) -> Contents:
    joined = tail.prefix(tail.size)
    joined.replace(0, cut, max(cut, tail.size), head.data[:cut])
    return joined


def _draw_cut(durable: Contents, current: Contents, rng: SeededRng) -> int:
    """Return an offset from the first changed byte to just after the last."""
    shared = min(current.size, durable.size)
    differences = int.from_bytes(current.data[:shared], "little") ^ int.from_bytes(durable.data[:shared], "little")
    lowest_bit = differences & -differences
    start = (lowest_bit.bit_length() - 1) // 8 if differences else shared
    end = (differences.bit_length() + 7) // 8 if current.size == durable.size else current.size
    return start + rng.below(end - start + 1)
