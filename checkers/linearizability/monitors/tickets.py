"""Tickets: `take` answers the next number and leaves one more, `look` answers it and leaves it; the first is 0.

Ticket k has rank 2k + 1, and whoever saw that it was the next one 2k. Numbers that nobody is known to have taken went to those
who never heard their answer, the smallest to the earliest.
"""

from __future__ import annotations

from typing import Final

from .operations import Core, Deed, Linearization, Operations, Told
from .ranks import Reversed, by_rank

METHOD: Final = "the numbers that were given out"
RULE: Final = "each number is given out once, in turn, and a read tells how many were"
TAKE, LOOK = range(2)
DEEDS: Final = {"take": Deed(TAKE, Told.EMPTY, Told.NUMBER), "look": Deed(LOOK, answer=Told.NUMBER)}


def decide(operations: Operations) -> Linearization | Core:
    """In time linear in the operations."""
    deed, answer = operations.deed, operations.answer
    told = [each for each in range(len(operations)) if not operations.is_pending(each)]
    if not told:
        return Linearization([])
    highest = max(reversed(told), key=lambda each: (answer[each], deed[each] == TAKE))
    needed = answer[highest]
    if needed > len(operations):
        return Core([highest])
    taker: dict[int, int] = {}
    for each in told:
        if deed[each] == TAKE and taker.setdefault(answer[each], each) != each:
            return Core([taker[answer[each]], each])
    unheard = (each for each in range(len(operations)) if operations.is_pending(each) and deed[each] == TAKE)
    for ticket in range(needed):
        if ticket not in taker:
            heir = next(unheard, None)
            if heir is None:
                return Core([highest])
            taker[ticket] = heir
    rank = {each: 2 * answer[each] for each in told}
    rank.update((each, 2 * ticket + 1) for ticket, each in taker.items())
    found = by_rank(operations, rank)
    return _core(operations, found) if isinstance(found, Reversed) else Linearization(found)


def _core(operations: Operations, found: Reversed) -> Core:
    """Of the first one, which ended before the second began, and what had to be taken before it."""
    first, second = found
    if not operations.is_pending(second):
        return Core([first, second])

    def is_higher(each: int) -> bool:
        return not operations.is_pending(each) and operations.answer[each] >= operations.answer[first]

    return Core([each for each in range(second) if each == first or is_higher(each)])
