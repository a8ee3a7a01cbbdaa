"""Linearizability monitor for a grow-only set: `add` inserts an element and `look` returns all, in any order.

Reads are ordered by size: a read of k elements has rank 2k. An add goes directly before the first read that contains
its element, or last if there is no such read. If several operations add the same element, this applies to the one
invoked first. The others may go anywhere after the reads that lack the element.

Cost: nearly linear in the number of operations plus the total length of the results.
"""

from __future__ import annotations

from typing import Final

from .events import events
from .operations import Core, Encoding, Linearization, Operations, OpKind
from .ranks import Inversion, order_by_rank

METHOD: Final = "matching observed elements with adds"
RULE: Final = "a read must contain everything added or read before it, and of any two reads one must contain the other"
IS_CUMULATIVE: Final = True
ADD, LOOK = range(2)
OP_KINDS: Final = {"add": OpKind(ADD, Encoding.VALUE), "look": OpKind(LOOK, result=Encoding.LIST)}


def decide(operations: Operations) -> Linearization | Core:
    adder: dict[int, int] = {}
    for each in range(len(operations)):
        if operations.kind[each] == ADD:
            adder.setdefault(operations.first[each], each)
    seen = _seen(operations, adder)
    if isinstance(seen, Core):
        return seen
    order = order_by_rank(operations, _ranks(operations, adder, seen))
    if not isinstance(order, Inversion):
        return Linearization(order)
    added = all(operations.kind[each] == ADD for each in order)
    return Core(sorted({*order, *([seen[operations.first[order.second]]] if added else [])}))


def _elements(operations: Operations, look: int) -> tuple[int, ...]:
    return tuple(operations.lists[operations.result[look]])


def _seen(operations: Operations, adder: dict[int, int]) -> dict[int, int] | Core:
    """Map each element to the first of the smallest reads that contain it, or return a core if reads conflict."""
    first: dict[int, int] = {}
    for each in range(len(operations)):
        if operations.kind[each] == LOOK and not operations.is_pending(each):
            first.setdefault(operations.result[each], each)
    seen: dict[int, int] = {}
    before = None
    for look in sorted(first.values(), key=lambda each: (len(_elements(operations, each)), each)):
        elements = _elements(operations, look)
        if len(set(elements)) < len(elements) or not adder.keys() >= set(elements):
            return Core([look])
        if not seen.keys() <= set(elements):
            assert before is not None, "only an earlier read can have seen the missing element"
            return Core(sorted((before, look)))
        seen.update((element, look) for element in elements if element not in seen)
        before = look
    return seen


def _ranks(operations: Operations, adder: dict[int, int], seen: dict[int, int]) -> dict[int, int]:
    rank: dict[int, int] = {}
    reached = 0  # the highest rank of any completed operation so far
    for _, each, is_end in events(operations):
        if is_end:
            reached = max(reached, rank[each])
        elif operations.kind[each] == LOOK:
            if not operations.is_pending(each):
                rank[each] = 2 * len(_elements(operations, each))
        else:
            element = operations.first[each]
            rank_min = 2 * len(_elements(operations, seen[element])) - 1 if element in seen else 2 * len(seen) + 1
            if element in seen and adder[element] == each:
                rank[each] = rank_min
            elif not operations.is_pending(each):
                rank[each] = max(reached, rank_min) if element in seen else rank_min
    return rank
