"""Visibility latency: how long updates took to become visible at each replica, as observed by clients.

An update is visible at a replica from the first read after which every read there reflects it, with reads in invocation
order. Its latency runs from its acknowledgement to that read's invocation, and is 0 if the read was invoked earlier. If
the update was not visible at the last read, the latency is *censored*: only a lower bound is known.

An element is skipped if it has several updates of one kind or was added again after a remove, because a read then does
not show which update it reflects.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterator, Sequence
from dataclasses import dataclass, field
from math import ceil
from typing import Final, NamedTuple

import numpy as np
import numpy.typing as npt

from ...histories.event import Kind, Operation
from ...histories.values import identity
from .collection import CollectionHistory, CollectionRead

QUANTILES: Final = {"p50_ns": 0.5, "p90_ns": 0.9, "p99_ns": 0.99, "max_ns": 1.0}


@dataclass(frozen=True)
class Latencies:
    """The visibility latency of each update at each replica.

    Attributes:
        visible_ns: The sorted latencies of the updates that became visible.
        censored_ns: The sorted times from acknowledgement to the last read, for the other updates.
        inapplicable: The reason why there are no latencies, or "".
    """

    visible_ns: npt.NDArray[np.int64] = field(default_factory=lambda: np.zeros(0, np.int64))
    censored_ns: npt.NDArray[np.int64] = field(default_factory=lambda: np.zeros(0, np.int64))
    inapplicable: str = ""

    def quantile_ns(self, share: float) -> int | None:
        """Return a quantile of the latencies, or None if it is censored or there are no latencies."""
        index = max(0, ceil(share * (len(self.visible_ns) + len(self.censored_ns))) - 1)
        return int(self.visible_ns[index]) if index < len(self.visible_ns) else None

    def evidence(self) -> dict[str, int | None]:
        """Return the counts and quantiles for a verdict; empty if there are no latencies."""
        if self.inapplicable:
            return {}
        quantiles = {name: self.quantile_ns(share) for name, share in QUANTILES.items()}
        return {"waits": len(self.visible_ns) + len(self.censored_ns), "censored": len(self.censored_ns), **quantiles}


def visibility_latencies(record: CollectionHistory) -> Latencies:
    """Measure the latency of each update at each replica. O(updates times replicas + total size of the reads)."""
    updates: dict[Hashable, list[_Update]] = {}
    for update in _unambiguous_updates(record):
        if update.operation.completed_ns is None:
            return Latencies(inapplicable=f"{update.operation} has no timestamp")
        updates.setdefault(identity(update.operation.key), []).append(update)
    visible: list[int] = []
    censored: list[int] = []
    for key, _, reads in record.by_replica():
        untimed = next((read for read in reads if read.operation.invoked_ns is None), None)
        if untimed is not None:
            return Latencies(inapplicable=f"{untimed.operation} has no timestamp")
        summary = _summarize_reads(reads)
        for update in updates.get(key, ()):
            latency = summary.latency_ns(update)
            if latency is not None:
                is_censored, took_ns = latency
                (censored if is_censored else visible).append(took_ns)
    if not visible and not censored:
        return Latencies(inapplicable="no read followed an acknowledged update")
    return Latencies(np.sort(np.array(visible, np.int64)), np.sort(np.array(censored, np.int64)))


class _Update(NamedTuple):
    """An acknowledged add or remove of one element."""

    acknowledged_ns: int
    element: Hashable
    is_add: bool
    operation: Operation


class _ReadSummary(NamedTuple):
    """A summary of the reads at one replica.

    Attributes:
        last_ns: The invocation time of the last read.
        present_since: For each present element, the invocation time of the read since which it has been present.
        absent_since: For each element that disappeared, the invocation time of the read since which it has been absent.
    """

    last_ns: int
    present_since: dict[Hashable, int]
    absent_since: dict[Hashable, int]

    def latency_ns(self, update: _Update) -> tuple[bool, int] | None:
        """Return (is censored, latency), or None if no read followed the update."""
        acknowledged_ns, element, is_add, _ = update
        if acknowledged_ns > self.last_ns:
            return None
        if is_add:
            since = self.present_since.get(element)
        else:
            since = None if element in self.present_since else self.absent_since.get(element, acknowledged_ns)
        return (True, self.last_ns - acknowledged_ns) if since is None else (False, max(0, since - acknowledged_ns))


def _summarize_reads(reads: Sequence[CollectionRead]) -> _ReadSummary:
    present_since: dict[Hashable, int] = {}
    absent_since: dict[Hashable, int] = {}
    began_ns = 0
    for read in sorted(reads, key=lambda each: each.operation.began):
        began_ns = read.operation.invoked_ns or 0
        for element in present_since.keys() - read.shown:
            del present_since[element]
            absent_since[element] = began_ns
        for element in read.shown - present_since.keys():
            present_since[element] = began_ns
            absent_since.pop(element, None)
    return _ReadSummary(began_ns, present_since, absent_since)


def _unambiguous_updates(record: CollectionHistory) -> Iterator[_Update]:
    """Yield the acknowledged updates whose visibility a read determines unambiguously."""
    for key_and_element, (operation, *others) in record.additions.items():
        if not others and operation.outcome is Kind.OK and key_and_element not in record.removals:
            yield _Update(operation.completed_ns or 0, key_and_element[1], True, operation)
    for key_and_element, (operation, *others) in record.removals.items():
        before = all(add.precedes(operation) for add in record.additions.get(key_and_element, ()))
        if not others and operation.outcome is Kind.OK and before:
            yield _Update(operation.completed_ns or 0, key_and_element[1], False, operation)
