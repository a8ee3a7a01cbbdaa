"""Orders operations by a rank, such as a version, offset or ticket. Operations of equal rank commute."""

from __future__ import annotations

from collections.abc import Mapping
from itertools import groupby
from typing import NamedTuple

from .operations import Operations


class Inversion(NamedTuple):
    """A violation of real-time order: `first` has the higher rank but completed before `second` began."""

    first: int
    second: int


def order_by_rank(operations: Operations, rank: Mapping[int, int]) -> list[int] | Inversion:
    """Return the operations by rank, then by invocation, or an inversion. Operations without a rank took no effect."""
    order = sorted(sorted(rank), key=rank.__getitem__)
    latest = -1  # the last-invoked operation of any lower rank
    for _, group in groupby(order, key=rank.__getitem__):
        same = list(group)
        first = min(same, key=operations.ended.__getitem__)
        if latest >= 0 and operations.began[latest] > operations.ended[first]:
            return Inversion(first, latest)
        latest = max(latest, same[-1])
    return order
