"""Linearizability monitor for an increment-only counter: `add` adds one and `look` returns the count.

Greedy algorithm: an increment takes effect as late as possible, either at its completion or when a completing read
needs a higher count. In the second case the open increment that completes first is chosen, and pending ones last.

Cost: nearly linear time. The greedy pass takes O(n log k) for n operations, k of them concurrent.
"""

from __future__ import annotations

from heapq import heappop, heappush
from typing import Final

from .events import events
from .operations import Core, Encoding, Linearization, Operations, OpKind
from .ranks import Inversion, order_by_rank

METHOD: Final = "counting increments"
RULE: Final = "a read must count all earlier increments, no later ones, and at least as many as any earlier read"
IS_CUMULATIVE: Final = True
ADD, LOOK = range(2)
OP_KINDS: Final = {"add": OpKind(ADD, Encoding.ONE), "look": OpKind(LOOK, result=Encoding.NUMBER)}


def decide(operations: Operations) -> Linearization | Core:
    rank: dict[int, int] = {}
    lower_bound: dict[int, int] = {}  # the count at each invocation, a lower bound for a read
    open_adds: list[tuple[int, int]] = []
    count = 0
    for _, each, is_end in events(operations):
        is_look = operations.kind[each] == LOOK
        if not is_end:
            lower_bound[each] = count
            if not is_look:
                heappush(open_adds, (operations.ended[each], each))
        elif is_look or each not in rank:
            needed = operations.result[each] if is_look else count + 1
            if needed > count + len(open_adds):
                return Core([each])
            while count < needed:
                count += 1
                rank[heappop(open_adds)[1]] = 2 * count - 1
            if is_look:
                if needed < lower_bound[each]:
                    return Core(sorted(_low_count_core(operations, each)))
                rank[each] = 2 * needed
    order = order_by_rank(operations, rank)
    assert not isinstance(order, Inversion), "each operation took effect while it was open"
    return Linearization(order)


def _low_count_core(operations: Operations, look: int) -> list[int]:
    """Return a core for a read whose count is too low: the fewest earlier increments, with at most one earlier read."""
    result, began = operations.result[look], operations.began[look]
    added: list[int] = []
    best: list[int] | None = None
    for position, each, is_end in reversed(events(operations)):
        if position > began:
            continue
        if not is_end and operations.kind[each] == ADD and operations.ended[each] < began:
            added.append(each)
        elif is_end and operations.kind[each] == LOOK:
            needed = max(result + 1 - operations.result[each], 0)
            if needed <= len(added) and (best is None or needed + 1 < len(best)):
                best = [each, *added[:needed]]
    return [look, *(added[: result + 1] if best is None else best)]
