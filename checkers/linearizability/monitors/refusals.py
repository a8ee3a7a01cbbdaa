"""Where a `cas` that was refused fits into an order of the others: the cell held something else than it expected."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final

from .arrangement import Arrangement
from .cell import CAS, WRITE, found, left
from .operations import NULL, Operations

TIMES: Final = 8
"""So often the order of the others is changed."""


def refused(operations: Operations) -> list[int]:
    """Every `cas` that was refused, in the order in which they began."""
    return [each for each in range(len(operations)) if operations.deed[each] == CAS and not operations.answer[each]]


def placed(operations: Operations, others: Arrangement) -> list[int] | None:
    """An order with all that were refused; None where one fits nowhere.

    Where the cell held what was expected for as long as somebody waited who was refused, another value was there in between: that of
    a write that nobody answered or saw, or one that can be moved there.
    """
    for _ in range(TIMES):
        order, stuck = _placed_in(operations, others.order())
        if order is not None:
            return order
        if not others.timetable.fill((operations.began[each], operations.ended[each]) for each in stuck):
            return None
    return None


def _placed_in(operations: Operations, order: Sequence[int]) -> tuple[list[int] | None, list[int]]:
    """This order with all that were refused, each as early as can be; or those that fit nowhere."""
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
    """The pending writes that are not in the order and leave what no refused operation expected, in the order of their beginnings."""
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
    """For each of these gaps a write that took effect there, before the refused operations that need it; None if they are too few."""
    latest = {gap: min(operations.ended[each] for each in refused) for gap, refused in unexplained.items()}
    first = sorted(latest, key=lambda gap: (latest[gap], gap))
    if len(unseen) < len(first) or any(
        operations.began[write] > latest[gap] for gap, write in zip(first, unseen, strict=False)
    ):
        return None
    return dict(zip(first, unseen, strict=False))


class _Gaps:
    """The gaps of an order: one before each operation, and one behind all.

    Attributes:
        held: what the cell holds there.
        change: the next gap where it holds something else, behind all where there is none.
        earliest: by place in real time: the first gap behind all that had ended by then.
        latest: likewise the last gap before all that began later.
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
        """The last gap that holds the same as this one; behind all where something must find it there."""
        gap = self.change[since] - 1
        return gap if gap == self.end or found(self.operations, self.order[gap]) is None else self.end + 1

    def first_without(self, value: int, since: int) -> int:
        """The first gap from this one on where the cell does not hold that."""
        return self.change[since] if self.held[since] == value else since
