"""When each operation can have taken effect, by who read from whom: often within a small part of the time that it was open.

Two rules hold in every linearization. A value is read after it was written, and before it is replaced. And a *cluster*, which is a
write with its readers and all that follow on it by read-modify-write, has its cell to itself: where one began before another was
over, it was over before that one began (Gibbons and Korach, "Testing shared memories", 1997).
"""

from __future__ import annotations

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Collection, Hashable, Iterator, Sequence
from graphlib import CycleError, TopologicalSorter
from itertools import accumulate
from typing import Final

from ..prepare import Shard
from .sources import BEGINNING, Sources

ROUNDS: Final = 12
"""So often the rules are applied at most. Fewer leave intervals wider than they might be, and never wrong."""


class Intervals:
    """The rules, applied to some operations that certainly took effect.

    Moments are finer than places, so that all operations fit between two events.

    Attributes:
        earliest, latest: by operation, the moments between which it took effect.
        order: the operations, each behind those that it has to follow by the first rule.
        clusters: by cell; each has its first write in front.
        impossible: a place near which the rules contradict each other; None where they do not.
    """

    def __init__(self, shard: Shard, sources: Sources, operations: Collection[int]) -> None:
        self.scale = len(shard) + 2
        self.earliest = {BEGINNING: -2, **{each: int(shard.began[each]) * self.scale for each in operations}}
        self.latest = {BEGINNING: -2, **{each: int(shard.ended[each]) * self.scale for each in operations}}
        self._sources = sources
        self._behind = self._edges()
        self.clusters: dict[Hashable, list[list[int]]] = defaultdict(list)
        try:
            self.order = [*TopologicalSorter(self._behind).static_order()]
        except CycleError as cycle:
            self.impossible: int | None = int(shard.began[max(cycle.args[1])])
        else:
            self.impossible = self._narrow(self._rivals())

    def _edges(self) -> dict[int, list[int]]:
        """For each operation those that come before it by the first rule."""
        behind: dict[int, list[int]] = {each: [] for each in self.earliest}
        readers: dict[tuple[Hashable, int], list[int]] = defaultdict(list)
        for each, others in behind.items():
            for read in self._sources.reads.get(each, ()):
                if read.writer is not None and read.writer in behind:
                    others.append(read.writer)
                    readers[read.cell, read.writer].append(each)
        for (cell, _), some in readers.items():
            for replacing in [each for each in some if cell in self._sources.writes[each]][:2]:  # two make a cycle
                behind[replacing] += [each for each in some if each != replacing]
        return behind

    def _rivals(self) -> list[list[list[int]]]:
        """Groups of clusters that exclude each other.

        A read of which the writer is unknown is a cluster by itself, among those in which nobody found such a value.
        """
        left: dict[tuple[Hashable, int | None], list[int]] = {}
        alone: dict[Hashable, list[list[int]]] = defaultdict(list)
        doubtful, found_in = set[tuple[Hashable, Hashable]](), defaultdict(set)

        def begin(cell: Hashable, writer: int) -> None:
            if (cell, writer) not in left:
                self.clusters[cell].append(left.setdefault((cell, writer), [writer]))

        for each in self.order:
            writes = () if each == BEGINNING else self._sources.writes[each]
            for read in self._sources.reads.get(each, ()):
                cell, value, _ = read
                begin(cell, BEGINNING)
                if (cluster := left.get((cell, read.writer))) is not None:
                    cluster.append(each)
                    found_in[cell, cluster[0]].add((cell, value))
                    if cell in writes:
                        left[cell, each] = cluster
                elif cell not in writes:
                    alone[cell].append([each])
                    doubtful.add((cell, value))
            for cell in writes:
                begin(cell, each)
        for cell, some in alone.items():
            some.extend(each for each in self.clusters[cell] if doubtful.isdisjoint(found_in[cell, each[0]]))
        return [*self.clusters.values(), *alone.values()]

    def _narrow(self, rivals: Sequence[Sequence[Sequence[int]]]) -> int | None:
        earliest, latest = self.earliest, self.latest
        for _ in range(ROUNDS):
            before = sum(latest.values()) - sum(earliest.values())
            self._follow_edges()
            for clusters in rivals:
                self._keep_apart(clusters)
            if late := [moment for each, moment in earliest.items() if moment > latest[each]]:
                return min(late) // self.scale
            if before == sum(latest.values()) - sum(earliest.values()):
                break
        return None

    def _follow_edges(self) -> None:
        earliest, latest = self.earliest, self.latest
        for each in self.order:
            for other in self._behind[each]:
                earliest[each] = max(earliest[each], earliest[other] + 1)
        for each in reversed(self.order):
            for other in self._behind[each]:
                latest[other] = min(latest[other], latest[each] - 1)

    def _keep_apart(self, clusters: Sequence[Sequence[int]]) -> None:
        """The second rule, forwards and backwards in time."""
        earliest, latest = self.earliest, self.latest
        zones = [self.zone(cluster) for cluster in clusters]
        for number, over in _ahead(zones):
            first = clusters[number][0]
            earliest[first] = max(earliest[first], over + 1)
        for number, begun in _ahead([(-over, -begun) for begun, over in zones]):
            for each in clusters[number]:
                latest[each] = min(latest[each], -begun - 1)

    def zone(self, cluster: Sequence[int]) -> tuple[int, int]:
        """By when a cluster had begun, and until when it was not over."""
        return self.latest[cluster[0]], max(map(self.earliest.__getitem__, cluster))


def _ahead(zones: Sequence[tuple[int, int]]) -> Iterator[tuple[int, int]]:
    """For each zone that others come before: its number, and until when the last of those was not over."""
    in_turn = sorted(range(len(zones)), key=zones.__getitem__)
    begins = [zones[number][0] for number in in_turn]
    none: list[tuple[int, int]] = []
    last_two = [
        *accumulate(in_turn, lambda two, at: sorted([*two, (zones[at][1], at)], reverse=True)[:2], initial=none)
    ]
    for number, (_, over) in enumerate(zones):
        for until, other in last_two[bisect_left(begins, over)]:
            if other != number:
                yield number, until
                break
