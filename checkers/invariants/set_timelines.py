"""The visibility of each element of a grow-only set at each node over time, as in Jepsen's `set-full`."""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable, Iterator, Sequence
from typing import Any, NamedTuple

from ...histories.event import Kind, Operation
from ...histories.values import identity
from ..convergence.collection import CollectionRead
from ..convergence.observed import first_sightings
from ..grouping import group_by
from .invariant import completion_position

__all__ = ["Timeline", "first_adds", "last_reads_without", "summarize", "timelines"]


class Timeline(NamedTuple):
    """The visibility of one element at one node.

    Attributes:
        add: Its first acknowledged add, or else the first that may have taken effect.
        known_since: The add or read that first proved that it was in the set.
        absent: The last read at the node that began after `known_since` and lacks it, or None.
        present: A read at the node that began after `absent` and returned it, or None.
        seen: A read at any node that returned it, or None.
    """

    add: Operation
    known_since: Operation
    absent: Operation | None
    present: Operation | None
    seen: Operation | None

    @property
    def status(self) -> str:
        """`stable`, `stale` (missing for a while), `lost`, `never-read`, or `unread` (there was no later read)."""
        if self.absent is None:
            return "unread" if self.present is None else "stable"
        if self.present is not None:
            return "stale"
        return "never-read" if self.seen is None else "lost"

    @property
    def lag_ns(self) -> int | None:
        """A lower bound on how long the element was missing after it was known, or None without timestamps."""
        if self.absent is None:
            return 0
        if self.known_since.completed_ns is None or self.absent.invoked_ns is None:
            return None
        return max(0, self.absent.invoked_ns - self.known_since.completed_ns)


def summarize(all_timelines: Sequence[Timeline]) -> dict[str, Any]:
    """Return the counts of (element, node) pairs by status, and quantiles of the visibility lag."""
    statuses = Counter(each.status for each in all_timelines)
    lags = (each.lag_ns for each in all_timelines if each.status in {"stable", "stale"})
    ordered = sorted(lag for lag in lags if lag is not None)
    quantiles = {"lag_median_ns": 50, "lag_p99_ns": 99, "lag_max_ns": 100}
    lag_quantiles = (
        {name: ordered[(len(ordered) - 1) * share // 100] for name, share in quantiles.items()} if ordered else {}
    )
    return {**dict(sorted(statuses.items())), **lag_quantiles}


def timelines(adds: Sequence[Operation], all_reads: Sequence[CollectionRead]) -> Iterator[Timeline]:
    """Yield the timeline of each added element at each node."""
    by_node = group_by(all_reads, lambda read: read.operation.node)
    first_seen = first_sightings(all_reads)
    lacking = {node: last_reads_without(reads) for node, reads in by_node.items()}
    for element, add in first_adds(adds).items():
        seen = first_seen.get(element)
        witnesses = [each for each in (add if add.outcome is Kind.OK else None, seen) if each is not None]
        if witnesses:
            known_since = min(witnesses, key=completion_position)
            for node, reads in by_node.items():
                last = reads[-1]
                present = last.operation if element in last.shown else None
                absent = last.operation if present is None else lacking[node].get(element)
                is_missed = absent is not None and known_since.precedes(absent)
                yield Timeline(add, known_since, absent if is_missed else None, present, seen)


def last_reads_without(reads: Sequence[CollectionRead]) -> dict[Hashable, Operation]:
    """Return, for each element of the last read that an earlier read lacks, the latest such read."""
    lacking: dict[Hashable, Operation] = {}
    always_present = reads[-1].shown if reads else frozenset()
    for read in reversed(reads):
        if missing := always_present - read.shown:
            lacking |= dict.fromkeys(missing, read.operation)
            always_present -= missing
    return lacking


def first_adds(adds: Sequence[Operation]) -> dict[Hashable, Operation]:
    """Return for each element its first acknowledged add, or else the first add that may have taken effect."""
    first: dict[Hashable, Operation] = {}
    for add in adds:
        name = identity(add.argument)
        current = first.setdefault(name, add)
        if add.outcome is Kind.OK and (
            current.outcome is not Kind.OK or completion_position(add) < completion_position(current)
        ):
            first[name] = add
    return first
