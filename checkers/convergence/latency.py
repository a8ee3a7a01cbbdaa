"""Visibility latency: how long updates took to become visible at each replica, as observed by clients.

An update is visible at a replica from the first read after which every read there reflects it, with reads in invocation
order. Its latency runs from its acknowledgement to that read's invocation, and is 0 if the read was invoked earlier. If
the update was not visible at the last read, the latency is *censored*: only a lower bound is known.

Elements with several updates of one kind, or added again after a remove, are skipped because reads of them are
ambiguous.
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
        place = max(0, ceil(share * (len(self.visible_ns) + len(self.censored_ns))) - 1)
        return int(self.visible_ns[place]) if place < len(self.visible_ns) else None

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
        timeless = next((read for read in reads if read.operation.invoked_ns is None), None)
        if timeless is not None:
            return Latencies(inapplicable=f"{timeless.operation} has no timestamp")
        seen = _changes(reads)
        for update in updates.get(key, ()):
            waited = seen.wait_ns(update)
            if waited is not None:
                is_censored, took_ns = waited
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


class _Seen(NamedTuple):
    """A summary of the reads at one replica.

    Attributes:
        last_ns: The invocation time of the last read.
        there: For each present element, the invocation time of the read since which it has been present.
        gone: For each element that disappeared, the invocation time of the read since which it has been absent.
    """

    last_ns: int
    there: dict[Hashable, int]
    gone: dict[Hashable, int]

    def wait_ns(self, update: _Update) -> tuple[bool, int] | None:
        """Return (is censored, latency), or None if no read followed the update."""
        acknowledged_ns, element, is_add, _ = update
        if acknowledged_ns > self.last_ns:
            return None
        if is_add:
            since = self.there.get(element)
        else:
            since = None if element in self.there else self.gone.get(element, acknowledged_ns)
        return (True, self.last_ns - acknowledged_ns) if since is None else (False, max(0, since - acknowledged_ns))


def _changes(reads: Sequence[CollectionRead]) -> _Seen:
    there: dict[Hashable, int] = {}
    gone: dict[Hashable, int] = {}
    began_ns = 0
    for read in sorted(reads, key=lambda each: each.operation.began):
        began_ns = read.operation.invoked_ns or 0
        for element in there.keys() - read.shown:
            del there[element]
            gone[element] = began_ns
        for element in read.shown - there.keys():
            there[element] = began_ns
            gone.pop(element, None)
    return _Seen(began_ns, there, gone)


def _unambiguous_updates(record: CollectionHistory) -> Iterator[_Update]:
    """Yield the acknowledged updates whose visibility a read determines unambiguously."""
    for at, (operation, *others) in record.attempts.items():
        if not others and operation.outcome is Kind.OK and at not in record.removals:
            yield _Update(operation.completed_ns or 0, at[1], True, operation)
    for at, (operation, *others) in record.removals.items():
        before = all(add.precedes(operation) for add in record.attempts.get(at, ()))
        if not others and operation.outcome is Kind.OK and before:
            yield _Update(operation.completed_ns or 0, at[1], False, operation)
