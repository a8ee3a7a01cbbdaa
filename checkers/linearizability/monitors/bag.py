"""Linearizability monitor for a bag (multiset), from which a take may return any element.

Elements constrain each other only through operations that found the bag empty.

Precondition: each element is added at most once.

Cost: nearly linear time.
"""

from __future__ import annotations

from . import containers
from .containers import Contents, Discipline, EarliestEnd, EmptyTakes
from .operations import Core, Linearization, Operations
from .queue import OP_KINDS

__all__ = ["METHOD", "OP_KINDS", "decide"]

METHOD = "the lifetimes of elements"


def decide(operations: Operations) -> Linearization | Core | None:
    return containers.decide(Discipline(_order, _deadlines, containers.completing_operations), operations)


def _order(contents: Contents) -> list[int]:
    empty_takes = EmptyTakes(contents)
    adds, observations = [], []
    for element in contents.elements:
        part = empty_takes.part(element.taken.first)
        adds.append((empty_takes.step(part, element.added.first), element.adder))
        observations += [
            (empty_takes.step(part, window.first), observer) for observer, window in contents.observations(element)
        ]
    return empty_takes.order(adds, observations)


def _deadlines(contents: Contents) -> list[int]:
    earliest_end = EarliestEnd(contents)
    return [earliest_end.after(element.added.last) for element in contents.elements]
