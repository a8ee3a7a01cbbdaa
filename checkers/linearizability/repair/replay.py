"""The proof that a repaired order is one: its facts, played once. It shares nothing with the repair but the facts."""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Iterable
from itertools import islice

import numpy as np

from ..prepare import Integers
from .cells import APPENDS, FINDS, LEAVES, MISSES, OTHER
from .facts import FormFacts
from .row import ADDS, EMPTY, FULL, LOST, SEES, TAKES


def follows(facts: FormFacts, forms: Integers) -> bool:
    """Whether operations of these forms are possible one after the other. O(facts)."""
    sizes = np.diff(facts.starts)[forms]
    rows = np.arange(sizes.sum()) + np.repeat(facts.starts[forms] - np.cumsum(sizes) + sizes, sizes)
    told = facts.table[rows].T.tolist()
    if facts.kind == "row":
        return _in_a_row(facts, *told)
    return (_in_a_cache if facts.room else _in_cells)(facts, zip(*told, strict=True))


def _in_cells(facts: FormFacts, told: Iterable[tuple[int, ...]]) -> bool:
    held, start = dict[int, int](), facts.start
    wholes = {(before, part): whole for before, part, whole in facts.joins.tolist()}
    for kind, cell, value in told:
        if kind == LEAVES:
            held[cell] = value
        elif kind == APPENDS:
            held[cell] = wholes.get((held.get(cell, start), value), OTHER)
        elif (held.get(cell, start) == value) == (kind == MISSES):
            return False
    return True


def _in_a_cache(facts: FormFacts, told: Iterable[tuple[int, ...]]) -> bool:
    held = OrderedDict[int, int]()
    for kind, cell, value in told:
        if kind == LEAVES:
            held[cell] = value
        elif (held.get(cell, facts.start) == value) != (kind == FINDS):
            return False
        if cell in held:
            held.move_to_end(cell)
        if len(held) > facts.room:
            held.popitem(last=False)
    return True


def _in_a_row(facts: FormFacts, kinds: list[int], ends: list[int], elements: list[int]) -> bool:
    """A take whose answer got lost gets the nearest element that nobody shows later: all others come nearer by that."""
    row = OrderedDict[int, None]()
    shown = {each: at for at, (kind, each) in enumerate(zip(kinds, elements, strict=True)) if kind in {TAKES, SEES}}
    for at, (kind, end, element) in enumerate(zip(kinds, ends, elements, strict=True)):
        if kind in {ADDS, FULL}:
            if (0 < facts.room == len(row)) != (kind == FULL):
                return False
            if kind == ADDS:
                row[element] = None
                row.move_to_end(element, last=bool(end))
        elif kind in {TAKES, SEES}:
            near = row if len(row) <= facts.reach else islice(reversed(row) if end else row, facts.reach)
            if element not in near:
                return False
            if kind == TAKES:
                del row[element]
        elif kind == LOST:
            gone = (each for each in islice(reversed(row) if end else row, facts.reach) if shown.get(each, 0) <= at)
            if (taken := next(gone, None)) is None:
                return False
            del row[taken]
        elif kind == EMPTY and row:
            return False
    return True
