"""Computation of the least staleness bounds (k, delta and t), each with a witness and a lower-bound proof."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Final, TypeAlias

import numpy as np

from ...histories.values import Value
from ..reads_from.relation import OUTSIDE, Numbers, ReadsFrom
from ..step_limits import scaled_limit
from .k_atomicity import NoOrder, Search, StepLimitReached, lower_bound, upper_bound
from .registers import Clusters, Spans, cluster_ids
from .witness import Entries, access_of, observed
from .zones import Zones

STEPS_MAX: Final = 200_000
"""Default step limit per register and k. Large registers get 8 steps per cluster instead."""


@dataclass(frozen=True, eq=False)
class LowerBoundProof:
    """A proof that a smaller bound fails: two mutually preceding clusters, or a set of clusters without an order.

    Attributes:
        register: The clusters that `found` indexes.
        found: The clusters of the proof, possibly more than necessary.
        k: The k for which they have no order, or 0 if `found` needs no shrinking.
        steps_max: The step limit of each search during shrinking.
    """

    register: Clusters
    found: Sequence[int]
    k: int = 0
    steps_max: int = 0

    @cached_property
    def clusters(self) -> Sequence[int]:
        """The clusters of the proof, shrunk as far as the step limit allows."""
        return _shrink(self.register, self.found, self.k, self.steps_max) if self.k else self.found


@dataclass(frozen=True, eq=False)
class BoundResult:
    """The result of computing a least bound.

    Attributes:
        lower: A lower bound on it.
        upper: An upper bound on it.
        orders: For each batch of registers, an order of the clusters that satisfies `upper`, sorted by register.
        proof: The proof of `lower`, or None if that is the smallest possible value.
        steps: The number of search steps used.
    """

    lower: int
    upper: int
    orders: Sequence[tuple[Clusters, Numbers]]
    proof: LowerBoundProof | None
    steps: int = 0


def least_k(spans: Spans, parts: Iterable[Clusters], steps_max: int | None = None) -> BoundResult:
    """Compute the least k for which all registers are k-atomic. O(n log n) for k = 1; see `k_atomicity` otherwise.

    Args:
        spans: The transactions' intervals.
        parts: The clusters, in batches of registers that fit on one axis.
        steps_max: The step limit of the search, per register and k.
    """
    register_bounds, orders = list[_RegisterBounds](), list[tuple[Clusters, Numbers]]()
    for part in parts:
        zones = atomic_zones(spans, part)
        order = zones.order(0)
        for key in sorted({*part.key[zones.conflicting(0)].tolist()}):
            begin, end = np.searchsorted(part.key, (key, key + 1)).tolist()
            register = part.take(np.arange(begin, end))
            register_bounds.append(_search_least_k(spans, register, steps_max))
            order[begin:end] = begin + np.asarray(register_bounds[-1].order, dtype=np.int64)
        orders.append((part, order))
    return BoundResult(
        lower=max((each.lower for each in register_bounds), default=1),
        upper=max((each.upper for each in register_bounds), default=1),
        orders=orders,
        proof=_strongest_proof(register_bounds),
        steps=sum(each.steps for each in register_bounds),
    )


@dataclass(eq=False)
class _RegisterBounds:
    """The current bounds on k for one non-atomic register."""

    lower: int
    upper: int
    order: Sequence[int]
    proof: LowerBoundProof
    steps: int = 0


def _strongest_proof(register_bounds: Sequence[_RegisterBounds]) -> LowerBoundProof | None:
    return max(register_bounds, key=lambda each: each.lower).proof if register_bounds else None


def _search_least_k(spans: Spans, register: Clusters, steps_max: int | None) -> _RegisterBounds:
    step_limit = scaled_limit(steps_max if steps_max is not None else max(STEPS_MAX, 8 * len(register)))
    bounds = _bounds(spans, register)
    k = bounds.lower
    while bounds.lower < bounds.upper:
        search = Search(register.began, register.first_end, register.last_read, k, steps_max=step_limit)
        try:
            result = search.order()
        except StepLimitReached:
            break
        finally:
            bounds.steps += search.steps
        if isinstance(result, NoOrder):
            bounds.lower, bounds.proof = k + 1, LowerBoundProof(register, result.clusters, k, step_limit)
        else:
            bounds.upper, bounds.order = k, result
        k = (bounds.lower + bounds.upper) // 2
    return bounds


def _bounds(spans: Spans, register: Clusters) -> _RegisterBounds:
    """Return the bounds on k that need no search. They are nearly tight for a lagging replica."""
    conflict = atomic_zones(spans, register).conflict(0)
    assert conflict is not None, "only registers with a conflict are measured individually"
    end, read = register.first_end, register.last_read
    by_end, upper = np.argsort(end, kind="stable").tolist(), max(2, upper_bound(end, read))
    lower, cluster = lower_bound(register.began, end, read)
    if lower <= 2:
        return _RegisterBounds(2, upper, by_end, LowerBoundProof(register, (conflict.one, conflict.other)))
    between = np.flatnonzero((register.began > end[cluster]) & (end < read[cluster]))
    return _RegisterBounds(lower, upper, by_end, LowerBoundProof(register, [cluster, *between.tolist()]))


def _shrink(register: Clusters, unplaced: Sequence[int], k: int, steps_max: int) -> Sequence[int]:
    """Shrink clusters without an order to a short contiguous range without one, using O(log n) searches."""

    def has_order(clusters: Sequence[int]) -> bool:
        part = register.take(np.asarray(clusters, dtype=np.int64))
        try:
            return not isinstance(
                Search(part.began, part.first_end, part.last_read, k, steps_max=steps_max).order(), NoOrder
            )
        except StepLimitReached:
            return True

    stop = bisect_left(range(len(unplaced)), True, key=lambda last: not has_order(unplaced[: last + 1])) + 1
    start = max(0, bisect_left(range(stop), True, key=lambda first: has_order(unplaced[first:stop])) - 1)
    return unplaced[start:stop]


def atomic_zones(spans: Spans, part: Clusters) -> Zones:
    """Return the zones for atomicity, in which every real-time precedence orders two clusters."""
    return _zones(spans, part, part.first_end)


def visible_zones(spans: Spans, part: Clusters) -> Zones:
    """Return the zones for t-visibility, in which only the completion of a write orders its cluster before another."""
    return _zones(spans, part, part.ended)


def _zones(spans: Spans, part: Clusters, end: Numbers) -> Zones:
    return Zones(*(spans.on_axis(part.key - part.key[0], moments) for moments in (end, part.began, part.last_read)))


def least_delta(spans: Spans, parts: Iterable[Clusters]) -> BoundResult:
    """Compute the least delta in nanoseconds by which reads must start earlier for linearizability.

    O(n log n) for each bound tried.
    """
    return _least_bound([(part, atomic_zones(spans, part)) for part in parts], 0)


def least_t(spans: Spans, parts: Iterable[Clusters]) -> BoundResult:
    """Compute the least t in nanoseconds for which writes may stay invisible. O(n log n) for each bound tried.

    A write invoked after the completion of a read that returned it must not see that read, or visibility would be
    cyclic.
    """
    batches = list(parts)
    least, proof = 0, None
    for part in batches:
        lead = part.began - part.first_read_end
        first = int(np.argmax(lead))
        if lead[first] > least:
            least, proof = int(lead[first]), LowerBoundProof(part, (first,))
    result = _least_bound([(part, visible_zones(spans, part)) for part in batches], least)
    return result if result.proof is not None else BoundResult(result.lower, result.upper, result.orders, proof)


def _least_bound(parts: Sequence[tuple[Clusters, Zones]], at_least: int) -> BoundResult:
    bound, proof = at_least, None
    for part, zones in parts:
        bound, conflict = zones.least_bound(bound)
        if conflict is not None:
            proof = LowerBoundProof(part, (conflict.one, conflict.other))
    return BoundResult(bound, bound, [(part, zones.order(bound)) for part, zones in parts], proof)


# --- from clusters to operations

Placed: TypeAlias = tuple[Numbers, Numbers]
"""Transactions in witness order, sorted by register, and the register of each."""


def order_of_writes(part: Clusters, order: Numbers) -> Placed:
    return part.write[order], part.key[order]


def order_of_operations(relation: ReadsFrom, spans: Spans, part: Clusters, order: Numbers, delta: int = 0) -> Placed:
    """Expand an order of clusters into an order of operations.

    Each read is placed after its own write and after all writes that must precede it.

    Args:
        relation: The reads-from relation, sorted by register.
        spans: The transactions' intervals.
        part: The clusters of a batch of registers.
        order: The order of the clusters.
        delta: How much earlier reads may start.
    """
    first, last_key = part.key[[0, -1]].tolist()
    place = np.empty(len(part), dtype=np.int64)
    place[order] = np.arange(len(part))
    place_of = np.zeros(len(relation) + len(relation.keys), dtype=np.int64)
    place_of[cluster_ids(relation, part.key, part.write)] = place
    begin, end = np.searchsorted(relation.reads[:, 1], (first, last_key + 1))
    reader, key, source = relation.reads[begin:end].T
    ends = spans.on_axis(part.key - first, part.first_end)
    last = np.append([0], np.maximum.accumulate(place))
    after_place = last[np.searchsorted(ends, spans.on_axis(key - first, spans.began[reader] - delta))]
    after_place = np.maximum(after_place, place_of[cluster_ids(relation, key, source)])
    merged = np.argsort(np.concatenate((2 * np.arange(len(part)), 2 * after_place + 1)), kind="stable")
    return np.concatenate((part.write[order], reader))[merged], np.concatenate((part.key[order], key))[merged]


def entries(relation: ReadsFrom, transactions: Numbers) -> tuple[Entries, tuple[Value, ...]]:
    """Return the witness entries of these transactions, and the values of the external writes among them."""
    indices = relation.invocations[transactions]
    external = np.flatnonzero(indices == OUTSIDE)
    indices[external] = np.arange(-len(external), 0)
    return indices, tuple(external_value(relation, each) for each in transactions[external].tolist())


def external_value(relation: ReadsFrom, transaction: int) -> Value:
    """Return the value of an external write, taken from a read that returned it."""
    row = int(np.flatnonzero(relation.reads[:, 2] == transaction)[0])
    reader = int(relation.reads[row, 0])
    return access_of(observed(relation.operation(reader), relation.history)).seen[
        row - int(np.flatnonzero(relation.reads[:, 0] == reader)[0])
    ]
