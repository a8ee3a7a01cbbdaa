"""Inserts failed compare-and-set operations into a linearization of a register's other operations.

A failed `cas` needs a gap in the order at which the register does not hold the expected value. If the register holds
that value throughout the operation, another write must fill the gap: an unobserved pending write, or a write that can
be moved there. This is a heuristic, so the history is left undecided if it fails.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final

from .arrangement import Arrangement
from .cell import CAS, WRITE, found, left
from .operations import NULL, Operations

TIMES: Final = 8
"""The maximum number of orders of the other operations to try."""


def refused(operations: Operations) -> list[int]:
    """Return every `cas` that returned false, in invocation order."""
    return [each for each in range(len(operations)) if operations.deed[each] == CAS and not operations.answer[each]]


def placed(operations: Operations, others: Arrangement) -> list[int] | None:
    """Return a linearization of `others` and all failed `cas` operations, or None if one of them does not fit."""
    for _ in range(TIMES):
        order, stuck = _placed_in(operations, others.order())
        if order is not None:
            return order
        if not others.timetable.fill((operations.began[each], operations.ended[each]) for each in stuck):
            return None
    return None


def _placed_in(operations: Operations, order: Sequence[int]) -> tuple[list[int] | None, list[int]]:
    """Insert each failed `cas` as early as possible. Return the new order, or None and those that do not fit."""
    gaps, gap, least = _Gaps(operations, order), dict[int, int](), 0
    unexplained: dict[int, list[int]] = {}
    stuck = list[int]()
    mine = refused(operations)
    by_end = sorted(mine, key=operations.ended.__getitem__, reverse=True)
    for each in mine:
        began, latest = operations.began[each], gaps.latest[operations.ended[each]]
        while operations.ended[by_end[-1]] < began:
            least = max(least, gap[by_end.pop()])
        since = max(least, gaps.earliest[began])
        gap[each] = gaps.first_without(operations.first[each], since)
        if gap[each] > latest:
            gap[each] = gaps.last_like(since)
            if gap[each] > latest:
                gap[each] = since
                stuck.append(each)
            else:
                unexplained.setdefault(gap[each], []).append(each)
    writes = _replaced(operations, unexplained, _unseen(operations, order, mine))
    if stuck or writes is None:
        by_gap = sorted((at, operations.ended[each], each) for at, some in unexplained.items() for each in some)
        return None, stuck or [each for _, _, each in by_gap]
    places = {each: (2 * at + 1, 0) for at, each in enumerate(order)}
    places |= {write: (2 * at, 1) for at, write in writes.items()}
    for each in mine:
        write = writes.get(gap[each])
        places[each] = 2 * gap[each], 0 if write is None or operations.ended[each] < operations.began[write] else 2
    return sorted(sorted(places), key=places.__getitem__), []


def _unseen(operations: Operations, order: Sequence[int], mine: Sequence[int]) -> list[int]:
    """Return the pending writes outside `order` whose value no failed `cas` expected, in invocation order."""
    seen, expected = set(order), {operations.first[each] for each in mine}
    return [
        each
        for each in range(len(operations))
        if operations.is_pending(each)
        and operations.deed[each] == WRITE
        and each not in seen
        and operations.first[each] not in expected
    ]


def _replaced(
    operations: Operations, unexplained: Mapping[int, Sequence[int]], unseen: Sequence[int]
) -> dict[int, int] | None:
    """Assign to each gap a pending write that can precede its failed `cas` operations; None if there are too few."""
    latest = {gap: min(operations.ended[each] for each in refused) for gap, refused in unexplained.items()}
    first = sorted(latest, key=lambda gap: (latest[gap], gap))
    if len(unseen) < len(first) or any(
        operations.began[write] > latest[gap] for gap, write in zip(first, unseen, strict=False)
    ):
        return None
    return dict(zip(first, unseen, strict=False))


class _Gaps:
    """The gaps of an order: one before each operation and one at the end.

    Attributes:
        held: The register's value in each gap.
        change: For each gap, the next gap with a different value, or one past the last gap.
        earliest: For each real-time position, the first gap after all operations that had completed by then.
        latest: For each real-time position, the last gap before all operations that began later.
    """

    def __init__(self, operations: Operations, order: Sequence[int]) -> None:
        places, end = 2 * len(operations) + 1, len(order)
        self.operations, self.order, self.end = operations, order, end
        self.held, self.earliest, self.latest = [NULL], [0] * places, [end] * places
        for at, each in enumerate(order):
            value = left(operations, each)
            self.held.append(self.held[-1] if value is None else value)
            self.latest[operations.began[each]] = at
            if not operations.is_pending(each):
                self.earliest[operations.ended[each]] = at + 1
        for place in range(1, places):
            self.earliest[place] = max(self.earliest[place], self.earliest[place - 1])
            self.latest[-1 - place] = min(self.latest[-1 - place], self.latest[-place])
        self.change = [end + 1] * (end + 1)
        for at in reversed(range(end)):
            self.change[at] = self.change[at + 1] if self.held[at] == self.held[at + 1] else at + 1

    def last_like(self, since: int) -> int:
        """Return the last gap before the value at `since` changes; past the end if the next write needs that value."""
        gap = self.change[since] - 1
        return gap if gap == self.end or found(self.operations, self.order[gap]) is None else self.end + 1

    def first_without(self, value: int, since: int) -> int:
        """Return the first gap from `since` on in which the register does not hold `value`."""
        return self.change[since] if self.held[since] == value else since
