"""What a torn power loss leaves of a file whose latest changes were not synced."""

from __future__ import annotations

from typing import Final

from ..randomness import SeededRng

SECTOR_BYTES: Final = 512


def tear(durable: bytes, current: bytes, rng: SeededRng) -> bytes:
    """Return `durable` overwritten with a prefix of `current`, and no longer than `current`.

    A disk replaces a sector as a whole, so within `durable` the prefix ends at a sector boundary. Beyond it, the prefix
    may end anywhere. If the file was truncated since its last sync, pass only the part of `durable` that remained.
    """
    durable = durable[: len(current)]
    if durable == current:
        return current
    cut = _draw_cut(durable, current, rng)
    if cut < len(durable):
        sectors = cut // SECTOR_BYTES + rng.below(2)  # the sector at the cut is either old or new
        cut = min(sectors * SECTOR_BYTES, len(durable))
    return current[:cut] + durable[cut:]


def tear_at_any_byte(durable: bytes, current: bytes, rng: SeededRng) -> bytes:
    """Return the result for a plan with `disk_revision` 0, which has no sectors. The contents must differ."""
    cut = _draw_cut(durable, current, rng)
    if len(current) < len(durable):
        return current[:cut]
    return current[:cut] + durable[cut:]


def _draw_cut(durable: bytes, current: bytes, rng: SeededRng) -> int:
    """Return an offset from the first changed byte to just after the last."""
    shared = min(len(current), len(durable))
    differences = int.from_bytes(current[:shared]) ^ int.from_bytes(durable[:shared])
    start, end = shared - (differences.bit_length() + 7) // 8, len(current)
    if end == len(durable):
        end -= ((differences & -differences).bit_length() - 1) // 8
    return start + rng.below(end - start + 1)
