"""A priority queue: the element of the lowest rank comes out first, and any of several such.

So one can only be seen where none of a lower rank is certainly there. The order begins with those of the highest rank: what they
leave free lies between the moments at which they were seen.
"""

from __future__ import annotations

from itertools import groupby
from typing import Final

from . import containers
from .containers import ADD, Clash, Contents, Discipline, Element, Free, Nested, Soonest, vain_moments
from .operations import Core, Deed, Linearization, Operations, Told
from .queue import DEEDS as OF_QUEUES

METHOD: Final = "which elements were there when others came out"
DEEDS: Final = {**OF_QUEUES, "add": Deed(ADD, Told.RANKED)}


def decide(operations: Operations) -> Linearization | Core | None:
    """In nearly linear time."""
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
    """The elements of each rank, those of the lowest one first."""
    by_rank = sorted(contents.elements, key=lambda element: element.rank)
    return [list(same) for _, same in groupby(by_rank, key=lambda element: element.rank)]


def _free_moments(contents: Contents, free: Free, ranks: list[list[Element]]) -> dict[int, int]:
    """For each operation that saw an element: the first moment at which none of a lower rank is in the way."""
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
    """What has a higher rank must not be seen before it has gone."""
    soonest, due = Soonest(contents), dict[int, int]()
    for rank in reversed(_by_rank(contents)):
        for element in rank:
            due[element.adder] = soonest.after(element.added.last)
        for element in rank:
            for _, window in contents.shows(element):
                soonest.note(*window)
    return [due[element.adder] for element in contents.elements]
