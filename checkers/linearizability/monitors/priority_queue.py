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
from .containers import ADD, Clash, Contents, Discipline, Element, Free, Nested, Soonest, vain_moments
from .operations import Core, Deed, Linearization, Operations, Told
from .queue import DEEDS as OF_QUEUES

METHOD: Final = "the lifetimes and priorities of elements"
DEEDS: Final = {**OF_QUEUES, "add": Deed(ADD, Told.RANKED)}


def decide(operations: Operations) -> Linearization | Core | None:
    return containers.decide(Discipline(_order, _due, containers.of_one), operations)


def _order(contents: Contents) -> list[int]:
    free, ranks = Free(contents.moments.never), _by_rank(contents)
    moments = _free_moments(contents, free, ranks)
    nested = Nested(contents, vain_moments(contents, free))
    for rank in reversed(ranks):
        marks: list[int] = []
        for element in rank:
            shows = [(moments[show], show) for show, _ in contents.shows(element)]
            marks += nested.place(element, [(element.added.first, element.adder), *shows])[1:]
        for moment in marks:
            nested.mark(moment)
    return nested.order()


def _by_rank(contents: Contents) -> list[list[Element]]:
    """Return the elements grouped by rank, lowest first."""
    by_rank = sorted(contents.elements, key=lambda element: element.rank)
    return [list(same) for _, same in groupby(by_rank, key=lambda element: element.rank)]


def _free_moments(contents: Contents, free: Free, ranks: list[list[Element]]) -> dict[int, int]:
    """Map each observing operation to the first moment in its window when no lower rank is certainly present."""
    moments = {}
    for number, rank in enumerate(ranks):
        for element in rank:
            for show, window in contents.shows(element):
                moments[show] = free.next(window.first)
                if moments[show] > window.last:
                    raise Clash.covered((each for lower in ranks[:number] for each in lower), show, window)
        for element in rank:
            free.close(element.added.last, element.taken.first)
    return moments


def _due(contents: Contents) -> list[int]:
    """Return each element's deadline: it must be removed before an element of higher rank is observed."""
    soonest, due = Soonest(contents), dict[int, int]()
    for rank in reversed(_by_rank(contents)):
        for element in rank:
            due[element.adder] = soonest.after(element.added.last)
        for element in rank:
            for _, window in contents.shows(element):
                soonest.note(*window)
    return [due[element.adder] for element in contents.elements]
