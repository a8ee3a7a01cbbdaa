"""Linear-time replay of an order against its facts. It confirms order repair and beam search, and shares no logic with them."""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Iterable
from itertools import islice

from .facts import ADDS, APPENDS, EMPTY, FINDS, FULL, LEAVES, MISSES, OTHER, PENDING_TAKE, SEES, TAKES, Facts
from .subhistory import Integers


def is_valid_replay(facts: Facts, signatures: Integers) -> bool:
    """Return whether operations with these signatures are possible in sequence."""
    table, _ = facts.gather(signatures)
    columns = table.T.tolist()
    if facts.kind == "row":
        return _replay_deque(facts, *columns)
    return (_replay_cache if facts.capacity else _replay_cells)(facts, zip(*columns, strict=True))


def _replay_cells(facts: Facts, rows: Iterable[tuple[int, ...]]) -> bool:
    contents, start = dict[int, int](), facts.start
    append_results = facts.joins.results
    for kind, cell, value in rows:
        if kind == LEAVES:
            contents[cell] = value
        elif kind == APPENDS:
            contents[cell] = append_results.get((contents.get(cell, start), value), OTHER)
        elif (contents.get(cell, start) == value) == (kind == MISSES):
            return False
    return True


def _replay_cache(facts: Facts, rows: Iterable[tuple[int, ...]]) -> bool:
    contents = OrderedDict[int, int]()
    for kind, cell, value in rows:
        if kind == LEAVES:
            contents[cell] = value
        elif (contents.get(cell, facts.start) == value) != (kind == FINDS):
            return False
        if cell in contents:
            contents.move_to_end(cell)
        if len(contents) > facts.capacity:
            contents.popitem(last=False)
    return True


def _replay_deque(facts: Facts, kinds: list[int], ends: list[int], elements: list[int]) -> bool:
    """Replay a deque. A pending take removes the nearest element that is not observed later, which is the best choice."""
    deque = OrderedDict[int, None]()
    last_observed = {
        each: at for at, (kind, each) in enumerate(zip(kinds, elements, strict=True)) if kind in {TAKES, SEES}
    }
    for at, (kind, end, element) in enumerate(zip(kinds, ends, elements, strict=True)):
        if kind in {ADDS, FULL}:
            if (0 < facts.capacity == len(deque)) != (kind == FULL):
                return False
            if kind == ADDS:
                deque[element] = None
                deque.move_to_end(element, last=bool(end))
        elif kind in {TAKES, SEES}:
            reachable = deque if len(deque) <= facts.reach else islice(reversed(deque) if end else deque, facts.reach)
            if element not in reachable:
                return False
            if kind == TAKES:
                del deque[element]
        elif kind == PENDING_TAKE:
            removable = (
                each
                for each in islice(reversed(deque) if end else deque, facts.reach)
                if last_observed.get(each, 0) <= at
            )
            if (taken := next(removable, None)) is None:
                return False
            del deque[taken]
        elif kind == EMPTY and deque:
            return False
    return True
