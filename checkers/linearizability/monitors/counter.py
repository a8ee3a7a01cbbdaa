"""Linearizability monitor for an increment-only counter: `add` adds one and `look` returns the count.

Greedy algorithm: an increment takes effect as late as possible, either at its completion or when a completing read
needs a higher count. In the second case the open increment that completes first is chosen, and pending ones last.

Cost: nearly linear time. The greedy pass takes O(n log k) for n operations, k of them concurrent.
"""

from __future__ import annotations

from heapq import heappop, heappush
from typing import Final

from .events import events
from .operations import Core, Deed, Linearization, Operations, Told
from .ranks import Reversed, by_rank

METHOD: Final = "counting increments"
RULE: Final = "a read must count all earlier increments, no later ones, and at least as many as any earlier read"
ADDS_UP: Final = True
ADD, LOOK = range(2)
DEEDS: Final = {"add": Deed(ADD, Told.ONE), "look": Deed(LOOK, answer=Told.NUMBER)}


def decide(operations: Operations) -> Linearization | Core:
    rank: dict[int, int] = {}
    least: dict[int, int] = {}  # the count at each invocation, a lower bound for a read
    waiting: list[tuple[int, int]] = []
    count = 0
    for _, each, is_end in events(operations):
        is_look = operations.deed[each] == LOOK
        if not is_end:
            least[each] = count
            if not is_look:
                heappush(waiting, (operations.ended[each], each))
        elif is_look or each not in rank:
            needed = operations.answer[each] if is_look else count + 1
            if needed > count + len(waiting):
                return Core([each])
            while count < needed:
                count += 1
                rank[heappop(waiting)[1]] = 2 * count - 1
            if is_look:
                if needed < least[each]:
                    return Core(sorted(_too_few(operations, each)))
                rank[each] = 2 * needed
    order = by_rank(operations, rank)
    assert not isinstance(order, Reversed), "each took effect while it was open"
    return Linearization(order)


def _too_few(operations: Operations, look: int) -> list[int]:
    """Return a core for a read whose count is too low: the fewest earlier increments, with at most one earlier read."""
    answer, began = operations.answer[look], operations.began[look]
    added: list[int] = []
    best: list[int] | None = None
    for place, each, is_end in reversed(events(operations)):
        if place > began:
            continue
        if not is_end and operations.deed[each] == ADD and operations.ended[each] < began:
            added.append(each)
        elif is_end and operations.deed[each] == LOOK:
            needed = max(answer + 1 - operations.answer[each], 0)
            if needed <= len(added) and (best is None or needed + 1 < len(best)):
                best = [each, *added[:needed]]
    return [look, *(added[: answer + 1] if best is None else best)]
