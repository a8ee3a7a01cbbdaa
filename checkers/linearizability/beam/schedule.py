"""Input and output of the beam search for LRU caches: the schedule of the operations, and the order built from its moves."""

from __future__ import annotations

from collections import OrderedDict, defaultdict
from collections.abc import Iterator
from typing import Final, TypeAlias

import numpy as np
import numpy.typing as npt

from ....histories.columnar.columns import renumber_codes
from ..facts import LEAVES, MISSES, Facts
from ..subhistory import Integers, Subhistory

NEVER: Final = 2**32 - 1
"""Stands for "no operation", and for the completion time of a pending operation."""

PUT, HIT, MISS, PENDING_PUT, PENDING_GET, IDLE = range(6)
"""Roles of operations. A pending put whose value no get returned, or a pending get, may be applied once at any later
time. An idle operation is omitted from the order."""

Schedule: TypeAlias = npt.NDArray[np.uint32]
"""One row per operation, in invocation order. `CacheCall` in `native/src/beam/evictions/mod.rs` describes the columns."""


def build_schedule(subhistory: Subhistory, facts: Facts, relaxed_order: Integers) -> Schedule:
    """Return the schedule of a subhistory, in O(n log n) time.

    `relaxed_order` is a linearization for a cache that never evicts. It determines which put each hit read from.
    """
    kind, cell, value = facts.table[subhistory.signature].T
    key, is_put = renumber_codes(cell)[1], kind == LEAVES
    role = np.select((is_put, kind == MISSES, value == facts.start), (PUT, PENDING_GET, MISS), HIT)
    by_key = relaxed_order[np.argsort(key[relaxed_order], kind="stable")]
    last_put = by_key[np.maximum.accumulate(np.where(is_put[by_key], np.arange(len(by_key)), 0))]
    hits, puts = by_key[role[by_key] == HIT], last_put[role[by_key] == HIT]
    source, last_invoked, deadline = (
        np.full(len(subhistory), NEVER),
        subhistory.began.copy(),
        subhistory.ended.clip(max=NEVER),
    )
    source[hits] = puts
    np.maximum.at(last_invoked, puts, subhistory.began[hits])
    np.minimum.at(deadline, puts, deadline[hits])
    is_idle = facts.optional[subhistory.signature] & (deadline != NEVER)
    is_idle[puts] = False
    role = np.select((is_idle, is_put & (deadline == NEVER)), (IDLE, PENDING_PUT), role)
    return np.column_stack((role, key, source, subhistory.began, last_invoked, deadline)).astype(np.uint32)


def expand_moves(schedule: Schedule, capacity: int, moves: npt.NDArray[np.uint32]) -> Integers:
    """Return an order of all operations from the moves of the beam search, which are pairs of an operation and a time.

    Each remaining operation is placed at the first move at which it is possible. Takes O(n log n) time.
    """
    moves = moves.reshape(-1, 2)
    role, key, source, _, last_invoked, deadline = schedule.T.tolist()
    waiting: dict[tuple[int, int], list[int]] = defaultdict(list)
    unplaced = np.delete(np.arange(len(role)), moves[:, 0])
    for each in unplaced[np.argsort(np.take(last_invoked, unplaced), kind="stable")][::-1].tolist():
        waiting[role[each], source[each] if role[each] == HIT else key[each]].append(each)

    def ready(role: int, of: int, now: int) -> Iterator[int]:
        stack = waiting.get((role, of))
        while stack and last_invoked[stack[-1]] < now:
            yield stack.pop()

    cache, order, times = OrderedDict[int, int](), list[int](), list[int]()
    for each, now in zip(*moves.T.tolist(), strict=True):
        if role[each] in {PUT, PENDING_PUT}:
            order += () if key[each] in cache else ready(MISS, key[each], now)
            for overwritten in ready(PUT, key[each], now):
                order += overwritten, *ready(HIT, overwritten, now)
            cache[key[each]] = each
        cache.move_to_end(key[each])
        if len(cache) > capacity:
            cache.popitem(last=False)
        order += each, *ready(HIT, cache[key[each]], now)
        times += [now] * (len(order) - len(times))
    order += (each for of in sorted({*key}) for each in ready(MISS, of, NEVER))
    times += [NEVER] * (len(order) - len(times))
    placed = np.array(order, dtype=np.int64)
    by_time: Integers = np.argsort(np.minimum(times, np.take(deadline, placed)), kind="stable")
    return placed[by_time]
