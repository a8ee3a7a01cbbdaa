"""Operations that say at which place they came: versions, offsets, tickets. Whatever has one rank may stand in any order."""

from __future__ import annotations

from collections.abc import Mapping
from itertools import groupby
from typing import NamedTuple

from .operations import Operations


class Reversed(NamedTuple):
    """Two operations that stand the wrong way round: the first has the higher rank, and ended before the second began."""

    first: int
    second: int


def by_rank(operations: Operations, rank: Mapping[int, int]) -> list[int] | Reversed:
    """An order by rank and then by beginning, or why there is none; an operation without a rank took no effect."""
    order = sorted(sorted(rank), key=rank.__getitem__)
    latest = -1  # of lower ranks, the operation that began last
    for _, group in groupby(order, key=rank.__getitem__):
        same = list(group)
        first = min(same, key=operations.ended.__getitem__)
        if latest >= 0 and operations.began[latest] > operations.ended[first]:
            return Reversed(first, latest)
        latest = max(latest, same[-1])
    return order
