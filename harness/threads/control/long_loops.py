"""Samples the iterations of long loops, because a switch point costs far more than the instruction at it.

A place is a switch point at its first visits in a call, and then periodically. The phase of that period differs between
runs, so no visit is ruled out. Each place is counted by itself, so a rare branch and the code around a loop lose no points.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import chain, cycle, repeat
from typing import Final

FIRST_VISITS: Final = 1_000
PERIOD: Final = 101  # a prime, so that it rarely divides the length of an inner loop

SAMPLING_NOTE: Final = f"after {FIRST_VISITS:,} iterations of a loop, a run traces and may preempt only one in {PERIOD}"


class LoopSampler(dict[int, Iterator[int]]):
    """For each place, the weights of the next visits by one call, or by one thread of the object.

    A weight is the number of visits that one stands for, or 0 if it is skipped. A key is `id(code) + offset`, which is
    unique because a code object contains its instructions. In this form, a skipped visit needs no Python call.
    """

    def __init__(self, phase: int) -> None:
        self._period = [0] * PERIOD
        self._period[phase % PERIOD] = PERIOD
        self._seen: set[int] = set()

    def __missing__(self, key: int) -> Iterator[int]:
        if key not in self._seen:
            self._seen.add(key)
            self.clear()  # new code may call the functions of an earlier loop with other data
        self[key] = weights = chain(repeat(1, FIRST_VISITS), cycle(self._period))
        return weights
