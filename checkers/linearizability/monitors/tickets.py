"""Linearizability monitor for a fetch-and-increment counter from 0: `take` increments it and `look` reads it.

The take that returns ticket k has rank 2k + 1, and a read of k has rank 2k. Tickets that no completed take returned are
assigned to pending takes, the smallest ticket to the earliest take.

Cost: nearly linear time.
"""

from __future__ import annotations

from typing import Final

from .operations import Core, Deed, Linearization, Operations, Told
from .ranks import Reversed, by_rank

METHOD: Final = "the issued numbers"
RULE: Final = "each number must be issued once and in order, and a read must return how many were issued"
TAKE, LOOK = range(2)
DEEDS: Final = {"take": Deed(TAKE, Told.EMPTY, Told.NUMBER), "look": Deed(LOOK, answer=Told.NUMBER)}


def decide(operations: Operations) -> Linearization | Core:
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
    """Return the core of an inversion. If its second take is pending, add the earlier operations with high results."""
    first, second = found
    if not operations.is_pending(second):
        return Core([first, second])

    def is_higher(each: int) -> bool:
        return not operations.is_pending(each) and operations.answer[each] >= operations.answer[first]

    return Core([each for each in range(second) if each == first or is_higher(each)])
