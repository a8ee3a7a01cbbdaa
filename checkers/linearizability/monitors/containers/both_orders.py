"""Topological sort of the union of two interval orders."""

from __future__ import annotations

from collections.abc import Sequence

from .moments import Window


def merge_orders(orders: Sequence[Sequence[Window]]) -> tuple[list[int], tuple[int, int] | None]:
    """Return an order consistent with both lists of windows, and a conflicting pair if there is no such order.

    In a conflicting pair (a, b), a precedes b in the first interval order and b precedes a in the second.
    """
    count = len(orders[0])
    by_first = [sorted(range(count), key=lambda each: windows[each].first) for windows in orders]
    by_last = [sorted(range(count), key=lambda each: windows[each].last) for windows in orders]
    free_in, is_done = [0] * count, [False] * count
    started, ended = [0, 0], [0, 0]
    order: list[int] = []  # also the queue of items that are ready
    for done in range(count):
        for side, windows in enumerate(orders):
            while is_done[by_last[side][ended[side]]]:
                ended[side] += 1
            next_end = windows[by_last[side][ended[side]]].last
            while started[side] < count and windows[by_first[side][started[side]]].first <= next_end:
                each = by_first[side][started[side]]
                started[side] += 1
                free_in[each] += 1
                if free_in[each] == len(orders):
                    order.append(each)
        if done == len(order):
            return order, (by_last[0][ended[0]], by_last[1][ended[1]])
        is_done[order[done]] = True
    return order, None
