"""Inserts failed compare-and-set operations into a linearization of a register's other operations.

A failed `cas` needs a gap in the order at which the register does not hold the expected value. If the register holds
that value throughout the operation, another write must fill the gap: an unobserved pending write, or a write that can
be moved there. This is a heuristic, so the history is left undecided if it fails.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final

from .arrangement import Arrangement
from .operations import NULL, Operations
from .register_ops import CAS, WRITE, observed_value, written_value

ATTEMPTS_MAX: Final = 8
"""The maximum number of orders of the other operations to try."""


def find_failed_cas(operations: Operations) -> list[int]:
    """Return every `cas` that returned false, in invocation order."""
    return [each for each in range(len(operations)) if operations.kind[each] == CAS and not operations.result[each]]


def insert_failed_cas(operations: Operations, others: Arrangement) -> list[int] | None:
    """Return a linearization of `others` and all failed `cas` operations, or None if one of them does not fit."""
    for _ in range(ATTEMPTS_MAX):
        order, stuck = _insert_into(operations, others.order())
        if order is not None:
            return order
        if not others.schedule.fill((operations.began[each], operations.ended[each]) for each in stuck):
            return None
    return None


def _insert_into(operations: Operations, order: Sequence[int]) -> tuple[list[int] | None, list[int]]:
    """Insert each failed `cas` as early as possible. Return the new order, or None and those that do not fit."""
    gaps, gap, gap_min = _Gaps(operations, order), dict[int, int](), 0
    unexplained: dict[int, list[int]] = {}
    stuck = list[int]()
    failed = find_failed_cas(operations)
    by_end = sorted(failed, key=operations.ended.__getitem__, reverse=True)
    for each in failed:
        began, latest = operations.began[each], gaps.latest[operations.ended[each]]
        while operations.ended[by_end[-1]] < began:
            gap_min = max(gap_min, gap[by_end.pop()])
        since = max(gap_min, gaps.earliest[began])
        gap[each] = gaps.first_without(operations.first[each], since)
        if gap[each] > latest:
            gap[each] = gaps.last_with_same_value(since)
            if gap[each] > latest:
                gap[each] = since
                stuck.append(each)
            else:
                unexplained.setdefault(gap[each], []).append(each)
    writes = _assign_writes(operations, unexplained, _unobserved_writes(operations, order, failed))
    if stuck or writes is None:
        by_gap = sorted((at, operations.ended[each], each) for at, members in unexplained.items() for each in members)
        return None, stuck or [each for _, _, each in by_gap]
    sort_keys = {each: (2 * at + 1, 0) for at, each in enumerate(order)}
    sort_keys |= {write: (2 * at, 1) for at, write in writes.items()}
    for each in failed:
        write = writes.get(gap[each])
        sort_keys[each] = 2 * gap[each], 0 if write is None or operations.ended[each] < operations.began[write] else 2
    return sorted(sorted(sort_keys), key=sort_keys.__getitem__), []


def _unobserved_writes(operations: Operations, order: Sequence[int], failed: Sequence[int]) -> list[int]:
    """Return the pending writes outside `order` whose value no failed `cas` expected, in invocation order."""
    seen, expected = set(order), {operations.first[each] for each in failed}
    return [
        each
        for each in range(len(operations))
        if operations.is_pending(each)
        and operations.kind[each] == WRITE
        and each not in seen
        and operations.first[each] not in expected
    ]


def _assign_writes(
    operations: Operations, unexplained: Mapping[int, Sequence[int]], unobserved_writes: Sequence[int]
) -> dict[int, int] | None:
    """Assign to each gap a pending write that can precede its failed `cas` operations; None if there are too few."""
    latest = {gap: min(operations.ended[each] for each in members) for gap, members in unexplained.items()}
    first = sorted(latest, key=lambda gap: (latest[gap], gap))
    if len(unobserved_writes) < len(first) or any(
        operations.began[write] > latest[gap] for gap, write in zip(first, unobserved_writes, strict=False)
    ):
        return None
    return dict(zip(first, unobserved_writes, strict=False))


class _Gaps:
    """The gaps of an order: one before each operation and one at the end.

    Attributes:
        value: The register's value in each gap.
        change: For each gap, the next gap with a different value, or one past the last gap.
        earliest: For each real-time position, the first gap after all operations that had completed by then.
        latest: For each real-time position, the last gap before all operations that began later.
    """

    def __init__(self, operations: Operations, order: Sequence[int]) -> None:
        positions, end = 2 * len(operations) + 1, len(order)
        self.operations, self.order, self.end = operations, order, end
        self.value, self.earliest, self.latest = [NULL], [0] * positions, [end] * positions
        for at, each in enumerate(order):
            value = written_value(operations, each)
            self.value.append(self.value[-1] if value is None else value)
            self.latest[operations.began[each]] = at
            if not operations.is_pending(each):
                self.earliest[operations.ended[each]] = at + 1
        for position in range(1, positions):
            self.earliest[position] = max(self.earliest[position], self.earliest[position - 1])
            self.latest[-1 - position] = min(self.latest[-1 - position], self.latest[-position])
        self.change = [end + 1] * (end + 1)
        for at in reversed(range(end)):
            self.change[at] = self.change[at + 1] if self.value[at] == self.value[at + 1] else at + 1

    def last_with_same_value(self, since: int) -> int:
        """Return the last gap before the value at `since` changes; past the end if the next write needs that value."""
        gap = self.change[since] - 1
        return gap if gap == self.end or observed_value(self.operations, self.order[gap]) is None else self.end + 1

    def first_without(self, value: int, since: int) -> int:
        """Return the first gap from `since` on in which the register does not hold `value`."""
        return self.change[since] if self.value[since] == value else since
