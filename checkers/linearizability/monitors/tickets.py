"""Linearizability monitor for a fetch-and-increment counter from 0: `take` increments it and `look` reads it.

The take that returns ticket k has rank 2k + 1, and a read of k has rank 2k. Tickets that no completed take returned are
assigned to pending takes, the smallest ticket to the earliest take.

Cost: nearly linear time.
"""

from __future__ import annotations

from typing import Final

from .operations import Core, Encoding, Linearization, Operations, OpKind
from .ranks import Inversion, order_by_rank

METHOD: Final = "the issued numbers"
RULE: Final = "each number must be issued once and in order, and a read must return how many were issued"
TAKE, LOOK = range(2)
OP_KINDS: Final = {"take": OpKind(TAKE, Encoding.EMPTY, Encoding.NUMBER), "look": OpKind(LOOK, result=Encoding.NUMBER)}


def decide(operations: Operations) -> Linearization | Core:
    kind, result = operations.kind, operations.result
    completed = [each for each in range(len(operations)) if not operations.is_pending(each)]
    if not completed:
        return Linearization([])
    highest = max(reversed(completed), key=lambda each: (result[each], kind[each] == TAKE))
    needed = result[highest]
    if needed > len(operations):
        return Core([highest])
    taker: dict[int, int] = {}
    for each in completed:
        if kind[each] == TAKE and taker.setdefault(result[each], each) != each:
            return Core([taker[result[each]], each])
    pending = (each for each in range(len(operations)) if operations.is_pending(each) and kind[each] == TAKE)
    for ticket in range(needed):
        if ticket not in taker:
            pending_take = next(pending, None)
            if pending_take is None:
                return Core([highest])
            taker[ticket] = pending_take
    rank = {each: 2 * result[each] for each in completed}
    rank.update((each, 2 * ticket + 1) for ticket, each in taker.items())
    order = order_by_rank(operations, rank)
    return _core(operations, order) if isinstance(order, Inversion) else Linearization(order)


def _core(operations: Operations, inversion: Inversion) -> Core:
    """Return the core of an inversion. If its second take is pending, add the earlier operations with high results."""
    first, second = inversion
    if not operations.is_pending(second):
        return Core([first, second])

    def is_higher(each: int) -> bool:
        return not operations.is_pending(each) and operations.result[each] >= operations.result[first]

    return Core([each for each in range(second) if each == first or is_higher(each)])
