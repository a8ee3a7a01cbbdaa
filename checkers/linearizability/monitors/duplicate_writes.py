"""Linearizability of a register to which the same value is written more than once.

Uses real-time order to find the writes that each read can have observed: none that began after the read, and none that
was certainly overwritten before it. Each matching of reads with writes is then checked with `unique_writes`. If there
are more than `MATCHINGS_MAX` matchings, only the most likely one is tried. A linearization is then still valid, but a
refutation is discarded.

Cost: nearly linear time for each matching.
"""

from __future__ import annotations

from bisect import bisect
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import accumulate, islice, product
from math import prod
from typing import Final

from msgspec.structs import replace

from .failed_cas import insert_failed_cas
from .operations import NULL, Core, Linearization, Operations
from .register_ops import CAS, SWAP, observed_value, written_value
from .unique_writes import UniqueWrites, WriteConflict

MATCHINGS_MAX: Final = 64
"""The maximum number of matchings to try."""


def decide(operations: Operations) -> Linearization | Core | None:
    writers = _Writers(operations)
    seen = {
        each: list(islice(writers.seen_by(each, value), MATCHINGS_MAX + 1))
        for each, value in enumerate(writers.observed)
        if value is not None
    }
    all_tried = prod(len(values) or 1 for values in seen.values()) <= MATCHINGS_MAX
    core = set[int]()
    for matching in islice(_matchings(seen, len(operations) + 1), MATCHINGS_MAX if all_tried else 1):
        try:
            order = insert_failed_cas(operations, UniqueWrites(writers.relabel(matching)).order())
        except WriteConflict as problem:
            core.update(problem.operations)
        else:
            return None if order is None else Linearization(order)
    return Core(sorted(writers.proof(core))) if all_tried else None


def _matchings(seen: Mapping[int, Sequence[int]], unwritten: int) -> Iterator[dict[int, int]]:
    """Yield every assignment of an observed value to each operation. The first operation varies fastest."""
    numbers = list(seen)[::-1]
    for values in product(*(seen[each] or [unwritten] for each in numbers)):
        yield dict(zip(numbers, values, strict=True))


class _Writers:
    """An index of writes by value. To make values unique, write i is relabeled to write the value i + 1."""

    def __init__(self, operations: Operations) -> None:
        self.operations = operations
        numbers = range(len(operations))
        self.written = [written_value(operations, each) for each in numbers]
        self.observed = [observed_value(operations, each) for each in numbers]
        self.completed = self._by_value(each for each in numbers if not operations.is_pending(each))
        self.pending = self._by_value(each for each in numbers if operations.is_pending(each))
        completed = sorted((operations.ended[each], each) for writers in self.completed.values() for each in writers)
        self.ends = [ended for ended, _ in completed]
        self.latest = list(accumulate((each for _, each in completed), max))

    def _by_value(self, operations: Iterable[int]) -> dict[int, list[int]]:
        writers: dict[int, list[int]] = {}
        for each in operations:
            value = self.written[each]
            if value is not None:
                writers.setdefault(value, []).append(each)
        return writers

    def last(self, each: int) -> int | None:
        """Return the last-invoked write among those that completed before this operation began."""
        before = bisect(self.ends, self.operations.began[each])
        return self.latest[before - 1] if before else None

    def seen_by(self, each: int, value: int) -> Iterator[int]:
        """Yield the relabeled values of the writes of `value` that an operation can have observed, most likely first."""
        began, ended, last = self.operations.began, self.operations.ended, self.last(each)
        since = 0 if last is None else began[last]
        for writer in reversed(self.completed.get(value, ())):
            if writer != each and began[writer] < ended[each] and ended[writer] >= since:
                yield writer + 1
        if value == NULL and last is None:
            yield NULL
        for writer in self.pending.get(value, ()):
            if writer != each and began[writer] < ended[each]:
                yield writer + 1

    def relabel(self, matching: Mapping[int, int]) -> Operations:
        """Return the operations with unique written values, and with observed values taken from `matching`."""
        original = self.operations
        first, second, result = list(original.first), list(original.second), list(original.result)
        for each, kind in enumerate(original.kind):
            if kind == CAS:
                first[each] = matching.get(each, NULL)
                second[each] = first[each] if self.written[each] is None else each + 1
            else:
                result[each] = matching.get(each, result[each])
                first[each] = each + 1
        return replace(original, first=first, second=second, result=result)

    def proof(self, core: Iterable[int]) -> set[int]:
        """Return the core plus the writes that rule out other matchings; everything if there is a `cas` or `swap`."""
        if {CAS, SWAP} & set(self.operations.kind):
            return set(range(len(self.operations)))
        proof = set(core)
        for each in core:
            value, last = self.observed[each], self.last(each)
            if value is not None:
                invoked_in_time = (
                    writer
                    for writer in self.completed.get(value, ())
                    if self.operations.began[writer] < self.operations.ended[each]
                )
                proof.update(invoked_in_time, () if last is None else (last,))
        return proof
