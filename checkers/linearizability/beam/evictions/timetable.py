"""What each operation on a cache asks for, and when."""

from __future__ import annotations

from typing import Final, NamedTuple, TypeAlias

import numpy as np
import numpy.typing as npt

from .....histories.columns import numbered
from ...prepare import Integers, Shard
from ...repair import FormFacts
from ...repair.cells import LEAVES, MISSES

NEVER: Final = 2**32 - 1
"""No operation; and where a pending one ends."""

PUT, HIT, MISS, LOST_PUT, LOST_GET, IDLE = range(6)
"""Roles. Nobody answered a lost operation, or found its value: it may be done once, at any later time. An idle one is left out."""


class CacheCall(NamedTuple):
    """An operation.

    Attributes:
        key: by its number, from 0.
        source: the put whose value a hit found; else NEVER.
        whole: by when it has begun; and of a put, all its hits.
        due: when it ends; or, of a put, the first of its hits does.
    """

    role: int
    key: int
    source: int
    began: int
    whole: int
    due: int


Timetable: TypeAlias = npt.NDArray[np.uint32]
"""The rows of all operations, in the order in which they began."""


def timetable_of(shard: Shard, facts: FormFacts, roomy: Integers) -> Timetable:
    """Of a shard that has the order `roomy` if nothing is ever evicted; that tells who found whose value. O(n log n)."""
    kind, cell, value = facts.table[shard.form].T
    key, is_put = numbered(cell)[1], kind == LEAVES
    role = np.select((is_put, kind == MISSES, value == facts.start), (PUT, LOST_GET, MISS), HIT)
    by_key = roomy[np.argsort(key[roomy], kind="stable")]
    last_put = by_key[np.maximum.accumulate(np.where(is_put[by_key], np.arange(len(by_key)), 0))]
    hits, puts = by_key[role[by_key] == HIT], last_put[role[by_key] == HIT]
    source, whole, due = np.full(len(shard), NEVER), shard.began.copy(), shard.ended.clip(max=NEVER)
    source[hits] = puts
    np.maximum.at(whole, puts, shard.began[hits])
    np.minimum.at(due, puts, due[hits])
    is_idle = facts.optional[shard.form] & (due != NEVER)
    is_idle[puts] = False
    role = np.select((is_idle, is_put & (due == NEVER)), (IDLE, LOST_PUT), role)
    return np.column_stack((role, key, source, shard.began, whole, due)).astype(np.uint32)
