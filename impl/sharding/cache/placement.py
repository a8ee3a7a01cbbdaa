"""Key placement by rendezvous hashing.

Source: Thaler and Ravishankar, "Using name-based mappings to increase hit rates" (1998), section 2.2. Each key belongs
to the shard with the highest weight for it. Adding or removing a shard therefore moves only that shard's keys. A lookup
takes time linear in the number of shards.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import cache
from hashlib import blake2b
from typing import Final

MASK: Final = 2**64 - 1
GOLDEN_RATIO_MULTIPLIER: Final = 0x9E3779B97F4A7C15
"""2^64 divided by the golden ratio. Multiplying by it spreads input differences over the high bits."""


def rendezvous(key: str, shards: Sequence[str]) -> str:
    """Return the shard with the highest weight for `key`."""
    hashed = _hash(key)
    best, best_weight = shards[0], -1
    for shard in shards:
        weight = (hashed ^ _hash_of_shard(shard)) * GOLDEN_RATIO_MULTIPLIER & MASK
        weight = (weight ^ weight >> 32) * GOLDEN_RATIO_MULTIPLIER & MASK
        if weight > best_weight:
            best, best_weight = shard, weight
    return best


def _hash(name: str) -> int:
    return int.from_bytes(blake2b(name.encode(), digest_size=8).digest(), "big")


_hash_of_shard = cache(_hash)
