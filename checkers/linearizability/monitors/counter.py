"""A counter that only grows: `add` adds one, `look` answers how many there were.

An addition takes effect when it must: when it ends, or when somebody ends who saw more than there are. Then the one that ends
first goes first; those that never heard their answer are the last.
"""

from __future__ import annotations

from heapq import heappop, heappush
from typing import Final

from .events import events
from .operations import Core, Deed, Linearization, Operations, Told
from .ranks import Reversed, by_rank

METHOD: Final = "the number of additions"
RULE: Final = (
    "a read counts all additions that ended before it, none that began after it, and no fewer than an earlier read"
)
ADDS_UP: Final = True
ADD, LOOK = range(2)
DEEDS: Final = {"add": Deed(ADD, Told.ONE), "look": Deed(LOOK, answer=Told.NUMBER)}


def decide(operations: Operations) -> Linearization | Core:
    """In time linear in the operations, and logarithmic in those at once."""
    rank: dict[int, int] = {}
    least: dict[int, int] = {}  # there are at least so many when somebody looks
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
    """Of one who saw too few: the fewest additions that ended before it began, after another saw how many there were."""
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
