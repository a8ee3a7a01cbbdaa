"""What narrower intervals give to the search: a shard in which it has few choices, or a few operations that have no order."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Final

import numpy as np

from ...minimal import without_chunks
from ..prefix import shard_of_rows
from ..prepare import NEVER, Shard
from .narrowing import Intervals
from .sources import BEGINNING, Sources

NEAR: Final = 16
"""So many operations on either side of a contradiction are looked at first."""

TRIES_MAX: Final = 400
"""How often it is tried to leave operations out of a contradiction."""


def narrowed(shard: Shard, sources: Sources, intervals: Intervals) -> Shard:
    """The operations within their narrower intervals: an order of these is one of the shard.

    That there is none proves nothing. Pending operations that nobody saw are left out, and where there is one cell, a cluster
    is to be over as soon as it can be.
    """
    ends = {each: (intervals.latest[each], 1, len(shard), rank) for rank, each in enumerate(intervals.order)}
    for clusters in intervals.clusters.values() if len(intervals.clusters) == 1 else ():
        for cluster in clusters:
            over = max(intervals.zone(cluster))
            ends |= {each: (min(ends[each][0], over), 1, cluster[0], ends[each][3]) for each in cluster}
    begins = {each: int(shard.began[each]) * intervals.scale for each in sources.wanted} | intervals.earliest
    cut_off = (each for each in sources.wanted - ends.keys() if shard.ended[each] != NEVER)
    ends |= {each: (int(shard.ended[each]) * intervals.scale, 1, each, -1) for each in cut_off}
    del begins[BEGINNING], ends[BEGINNING]
    events = sorted([*((moment, 0, each, 0) for each, moment in begins.items()), *ends.values()])
    place = {event: number for number, event in enumerate(events)}
    return shard_of_rows(
        (
            shard.form[each],
            place[moment, 0, each, 0],
            place[ends[each]] if each in ends else NEVER,
            shard.invocation[each],
        )
        for each, moment in begins.items()
    )


def contradiction(shard: Shard, sources: Sources, place: int) -> list[int]:
    """A few operations near that place that the rules of `narrowing` refute, as early ones as can be."""
    tries = 0

    def contradict(some: Sequence[int]) -> bool:
        nonlocal tries
        tries += 1
        return tries < TRIES_MAX and Intervals(shard, sources, _with_writers(sources, some)).impossible is not None

    certain = sorted(sources.reads)
    middle, size = int(np.searchsorted(shard.began[certain], place)), NEAR
    while not contradict(left := certain[max(middle - size, 0) : middle + size]) and size < len(certain):
        size *= 4
    left.sort(key=lambda each: -int(shard.ended[each]))
    while (size := size // 2) and tries < TRIES_MAX:
        left = without_chunks(left, size, contradict)
    return left


def with_origins(shard: Shard, sources: Sources, some: Iterable[int]) -> Shard:
    """These operations, with all that wrote what they found, and those that show what pending ones and appends did."""
    kept, waiting = {BEGINNING}, list(some)
    while waiting:
        each = waiting.pop()
        if each not in kept:
            kept.add(each)
            waiting += [writer for read in sources.reads.get(each, ()) for writer in read.writers]
            waiting.append(sources.shown_by.get(each, each))
    return shard.only(sorted(kept - {BEGINNING}))


def _with_writers(sources: Sources, some: Sequence[int]) -> list[int]:
    writers = (read.writer for each in some for read in sources.reads[each])
    return sorted({*some, *(writer for writer in writers if writer is not None)} - {BEGINNING})
