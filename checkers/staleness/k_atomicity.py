"""Backtracking search for a k-atomic order of the clusters of one register.

For a cluster, let `began` be the invocation of its write, `end` its earliest completion, and `read` the latest
invocation of its reads. An order of the clusters is k-atomic if and only if:

- a comes before b whenever `end_a < began_b`, and
- every b with `end_b < read_a` comes at most k - 1 positions after a.

The second rule creates *obligations*: clusters that must be placed soon. A prefix without open obligations never needs
backtracking, because removing its clusters from any solution leaves a solution for the rest. The search therefore
builds such segments one at a time and backtracks only within a segment. Each read then fits after its own write and
after everything that precedes it.

Source: for k = 2 a segment involves no choice, and this is LBT (Golab, Hurwitz and Li, "On the k-Atomicity-Verification
Problem", 2013).

Cost: O(c n) for k = 2 with at most c concurrent writes, except for segments that fail late. For k > 2 the worst case is
exponential.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import islice
from typing import Final, NamedTuple, TypeAlias

import numpy as np

from ..reads_from.relation import Numbers

Obligations: TypeAlias = tuple[tuple[int, int, int], ...]
"""Triples (time, slots, count): `count` unplaced clusters end before `time` and must fill the next `slots` positions."""

NO_OBLIGATIONS: Final[Obligations] = ()


class StepLimitReached(Exception):
    """The search reached its step limit."""


class NoOrder(NamedTuple):
    """A set of clusters that has no k-atomic order."""

    clusters: Sequence[int]


def upper_bound(end: Numbers, read: Numbers) -> int:
    """Return the k of the order by earliest completion, which is always valid. O(n log n)."""
    by_end = np.sort(end)
    place = np.empty(len(end), dtype=np.int64)
    place[np.argsort(end, kind="stable")] = np.arange(len(end))
    return max(1, int((np.searchsorted(by_end, read) - place).max(initial=1)))


def lower_bound(began: Numbers, end: Numbers, read: Numbers) -> tuple[int, int]:
    """Return a lower bound on k and the cluster that proves it. O(n log n).

    Every cluster that began after this one ended, and ended before its last read began, lies between its write and that
    read.
    """
    between = np.searchsorted(np.sort(end), read) - np.searchsorted(np.sort(began), end, side="right")
    cluster = int(np.argmax(between))
    return max(1, 1 + int(between[cluster])), cluster


class Search:
    """The search for one register and one k.

    Args:
        began: The invocation of each cluster's write.
        end: The earliest completion in each cluster.
        read: The latest invocation of each cluster's reads.
        k: The number of most recent values that a read may return.
        steps_max: The step limit. Each placement and each obligation update is one step.
    """

    def __init__(self, began: Numbers, end: Numbers, read: Numbers, k: int, *, steps_max: int) -> None:
        self.began, self.end, self.read, self.k = began.tolist(), end.tolist(), read.tolist(), k
        self.steps, self.steps_max = 0, steps_max
        self.by_end = _LinkedList(np.argsort(end, kind="stable").tolist())
        self.by_began = _LinkedList(np.argsort(began, kind="stable").tolist())

    def order(self) -> list[int] | NoOrder:
        """Return a k-atomic order, or clusters that have none.

        Raises:
            StepLimitReached: The search reached its step limit.
        """
        order: list[int] = []
        while len(order) < len(self.end):
            segment = self._next_segment()
            if segment is None:
                return NoOrder(list(self.by_end))
            order += segment
        return order

    def _next_segment(self) -> list[int] | None:
        """Return the next segment of the order, which leaves no open obligations, or None if there is none."""
        segment: list[int] = []
        failed: set[tuple[frozenset[int], Obligations]] = set()
        frames = [(iter(self._candidates(NO_OBLIGATIONS)), NO_OBLIGATIONS)]
        while frames:
            candidates, obligations = frames[-1]
            candidate = next(candidates, None)
            if candidate is None:
                frames.pop()
                if segment:
                    if self.k > 2:  # for k = 2 no state is reached twice
                        failed.add((frozenset(segment), obligations))
                    self._put_back(segment.pop())
                continue
            self._place(candidate)
            updated = self._update_obligations(obligations, candidate)
            if updated is None or (self.k > 2 and (frozenset((*segment, candidate)), updated) in failed):
                self._put_back(candidate)
                continue
            segment.append(candidate)
            if not updated:
                return segment
            frames.append((iter(self._candidates(updated)), updated))
        return None

    def _candidates(self, obligations: Obligations) -> list[int]:
        """Return the clusters that may come next: those without unplaced predecessors that keep all obligations feasible."""
        first = self.by_end.first()
        tight = [before for before, slots, count in obligations if count == slots]
        if not tight:
            ready = []
            for cluster in self.by_began:
                if self.began[cluster] > self.end[first]:
                    break
                ready.append(cluster)
            return sorted(ready, key=self.read.__getitem__)
        limit = min(tight)
        due = islice(self.by_end, self._count(limit, self.k))
        return [cluster for cluster in due if self.began[cluster] <= self.end[first]]

    def _update_obligations(self, obligations: Obligations, placed: int) -> Obligations | None:
        """Return the obligations after placing a cluster, or None if they cannot be met."""
        remaining = []
        self.steps += len(obligations)
        end, read = self.end[placed], self.read[placed]
        for before, slots, count in obligations:
            unplaced = count - (end < before)
            if unplaced >= slots:
                return None
            if unplaced:
                remaining.append((before, slots - 1, unplaced))
        count = self._count(read, self.k - 1)
        if count >= self.k:
            return None
        if count:
            remaining.append((read, self.k - 1, count))
        return tuple(remaining)

    def _count(self, before: int, at_most: int) -> int:
        """Count the unplaced clusters that end before a time, up to `at_most + 1`."""
        count = 0
        for cluster in islice(self.by_end, at_most + 1):
            if self.end[cluster] >= before:
                break
            count += 1
        return count

    def _place(self, cluster: int) -> None:
        self.steps += 1
        if self.steps > self.steps_max:
            raise StepLimitReached
        self.by_end.remove(cluster)
        self.by_began.remove(cluster)

    def _put_back(self, cluster: int) -> None:
        self.by_began.put_back(cluster)
        self.by_end.put_back(cluster)


class _LinkedList:
    """A linked list with O(1) removal and last-out-first-in reinsertion (Knuth, "Dancing Links", 2000)."""

    def __init__(self, order: Sequence[int]) -> None:
        size = len(order)
        self.after, self.before = [0] * (size + 1), [0] * (size + 1)
        ring = [size, *order]
        for at, each in enumerate(ring):
            self.before[each] = ring[at - 1]
            self.after[ring[at - 1]] = each

    def __iter__(self) -> Iterator[int]:
        end = len(self.after) - 1
        at = self.after[end]
        while at != end:
            yield at
            at = self.after[at]

    def first(self) -> int:
        return self.after[-1]

    def remove(self, each: int) -> None:
        self.after[self.before[each]] = self.after[each]
        self.before[self.after[each]] = self.before[each]

    def put_back(self, each: int) -> None:
        self.after[self.before[each]] = each
        self.before[self.after[each]] = each
