"""An order of things that keeps to two others: whatever ends before something begins comes before it, in either."""

from __future__ import annotations

from collections.abc import Sequence

from .moments import Window


def in_both(orders: Sequence[Sequence[Window]]) -> tuple[list[int], tuple[int, int] | None]:
    """Such an order; or two things of which each has to come before the other, the first one in the first order."""
    count = len(orders[0])
    by_first = [sorted(range(count), key=lambda each: windows[each].first) for windows in orders]
    by_last = [sorted(range(count), key=lambda each: windows[each].last) for windows in orders]
    free_in, is_done = [0] * count, [False] * count
    begun, ended = [0, 0], [0, 0]
    order: list[int] = []  # a queue, too: what is free, and then done
    for done in range(count):
        for side, windows in enumerate(orders):
            while is_done[by_last[side][ended[side]]]:
                ended[side] += 1
            next_end = windows[by_last[side][ended[side]]].last
            while begun[side] < count and windows[by_first[side][begun[side]]].first <= next_end:
                each = by_first[side][begun[side]]
                begun[side] += 1
                free_in[each] += 1
                if free_in[each] == len(orders):
                    order.append(each)
        if done == len(order):
            return order, (by_last[0][ended[0]], by_last[1][ended[1]])
        is_done[order[done]] = True
    return order, None
