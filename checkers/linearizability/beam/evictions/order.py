"""From the few operations that were done to an order of all."""

from __future__ import annotations

from collections import OrderedDict, defaultdict
from collections.abc import Iterator

import numpy as np
import numpy.typing as npt

from ...prepare import Integers
from .timetable import HIT, LOST_PUT, MISS, NEVER, PUT, Timetable


def order_of(timetable: Timetable, room: int, deeds: npt.NDArray[np.uint32]) -> Integers:
    """Each other operation stands at the first of the deeds, which are operations with their times, at which it can. O(n log n)."""
    deeds = deeds.reshape(-1, 2)
    role, key, source, _, whole, due = timetable.T.tolist()
    waiting: dict[tuple[int, int], list[int]] = defaultdict(list)
    left = np.delete(np.arange(len(role)), deeds[:, 0])
    for each in left[np.argsort(np.take(whole, left), kind="stable")][::-1].tolist():
        waiting[role[each], source[each] if role[each] == HIT else key[each]].append(each)

    def ready(role: int, of: int, now: int) -> Iterator[int]:
        some = waiting.get((role, of))
        while some and whole[some[-1]] < now:
            yield some.pop()

    held, order, times = OrderedDict[int, int](), list[int](), list[int]()
    for each, now in zip(*deeds.T.tolist(), strict=True):
        if role[each] in {PUT, LOST_PUT}:
            order += () if key[each] in held else ready(MISS, key[each], now)
            for overwritten in ready(PUT, key[each], now):
                order += overwritten, *ready(HIT, overwritten, now)
            held[key[each]] = each
        held.move_to_end(key[each])
        if len(held) > room:
            held.popitem(last=False)
        order += each, *ready(HIT, held[key[each]], now)
        times += [now] * (len(order) - len(times))
    order += (each for of in sorted({*key}) for each in ready(MISS, of, NEVER))
    times += [NEVER] * (len(order) - len(times))
    placed = np.array(order, dtype=np.int64)
    return placed[np.argsort(np.minimum(times, np.take(due, placed)), kind="stable")]
