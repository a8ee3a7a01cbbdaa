"""Linearizability monitor for a priority queue, which returns any element of the lowest rank.

An element can be observed only at a moment when no element of lower rank is certainly present. The order is built from
the highest rank down: each rank fits between the moments at which higher ranks were observed.

Precondition: each element is added at most once.

Cost: nearly linear time.
"""

from __future__ import annotations

from itertools import groupby
from typing import Final

from . import containers
from .containers import (
    ADD,
    Conflict,
    Contents,
    Discipline,
    EarliestEnd,
    Element,
    FreeMoments,
    NestedOrder,
    empty_moments,
)
from .operations import Core, Encoding, Linearization, Operations, OpKind
from .queue import OP_KINDS as QUEUE_OP_KINDS

METHOD: Final = "the lifetimes and priorities of elements"
OP_KINDS: Final = {**QUEUE_OP_KINDS, "add": OpKind(ADD, Encoding.RANKED)}


def decide(operations: Operations) -> Linearization | Core | None:
    return containers.decide(Discipline(_order, _deadlines, containers.completing_operations), operations)


def _order(contents: Contents) -> list[int]:
    free, ranks = FreeMoments(contents.moments.never), _group_by_rank(contents)
    moments = _free_moments(contents, free, ranks)
    nested = NestedOrder(contents, empty_moments(contents, free))
    for rank in reversed(ranks):
        marks: list[int] = []
        for element in rank:
            observations = [(moments[observer], observer) for observer, _ in contents.observations(element)]
            marks += nested.place(element, [(element.added.first, element.adder), *observations])[1:]
        for moment in marks:
            nested.mark(moment)
    return nested.order()


def _group_by_rank(contents: Contents) -> list[list[Element]]:
    """Return the elements grouped by rank, lowest first."""
    ranked = sorted(contents.elements, key=lambda element: element.rank)
    return [list(same) for _, same in groupby(ranked, key=lambda element: element.rank)]


def _free_moments(contents: Contents, free: FreeMoments, ranks: list[list[Element]]) -> dict[int, int]:
    """Map each observing operation to the first moment in its window when no lower rank is certainly present."""
    moments = {}
    for number, rank in enumerate(ranks):
        for element in rank:
            for observer, window in contents.observations(element):
                moments[observer] = free.next(window.first)
                if moments[observer] > window.last:
                    raise Conflict.covered((each for lower in ranks[:number] for each in lower), observer, window)
        for element in rank:
            free.block(element.added.last, element.taken.first)
    return moments


def _deadlines(contents: Contents) -> list[int]:
    """Return each element's deadline: it must be removed before an element of higher rank is observed."""
    earliest_end, deadlines = EarliestEnd(contents), dict[int, int]()
    for rank in reversed(_group_by_rank(contents)):
        for element in rank:
            deadlines[element.adder] = earliest_end.after(element.added.last)
        for element in rank:
            for _, window in contents.observations(element):
                earliest_end.add(*window)
    return [deadlines[element.adder] for element in contents.elements]
