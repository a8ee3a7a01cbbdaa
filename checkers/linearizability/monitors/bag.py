"""Linearizability monitor for a bag (multiset), from which a take may return any element.

Elements constrain each other only through operations that found the bag empty.

Precondition: each element is added at most once.

Cost: nearly linear time.
"""

from __future__ import annotations

from . import containers
from .containers import Contents, Discipline, Soonest, Vain
from .operations import Core, Linearization, Operations
from .queue import DEEDS

__all__ = ["DEEDS", "METHOD", "decide"]

METHOD = "the lifetimes of elements"


def decide(operations: Operations) -> Linearization | Core | None:
    return containers.decide(Discipline(_order, _due, containers.of_one), operations)


def _order(contents: Contents) -> list[int]:
    vain = Vain(contents)
    adds, shows = [], []
    for element in contents.elements:
        part = vain.part(element.taken.first)
        adds.append((vain.step(part, element.added.first), element.adder))
        shows += [(vain.step(part, window.first), show) for show, window in contents.shows(element)]
    return vain.row(adds, shows)


def _due(contents: Contents) -> list[int]:
    soonest = Soonest(contents)
    return [soonest.after(element.added.last) for element in contents.elements]
