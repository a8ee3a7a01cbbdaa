"""Linearizability monitor for a LIFO stack.

An element can be at the bottom if it can be pushed and popped at moments when no other element is certainly present,
and is alone whenever it is observed. The other elements must then fit between those moments. The algorithm removes
elements from the bottom up. If none of the remaining elements can be at the bottom, they conflict.

Precondition: each element is added at most once.

Cost: nearly linear time.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from . import containers
from .containers import Contents, Discipline, Element, FreeMoments, NestedOrder, Pile, empty_moments
from .operations import Core, Linearization, Operations
from .queue import METHOD, OP_KINDS

__all__ = ["METHOD", "OP_KINDS", "decide"]


def decide(operations: Operations) -> Linearization | Core | None:
    return containers.decide(Discipline(_order, _deadlines, _evidence), operations)


def _order(contents: Contents) -> list[int]:
    nested = NestedOrder(contents, empty_moments(contents, FreeMoments(contents.moments.never)))
    elements = contents.elements
    lasting = [each for each, element in enumerate(elements) if element.added.last < element.taken.first]
    pile = Pile(contents, lasting)
    for each in pile.order():
        for moment in nested.place(elements[each], _timed_operations(contents, each, pile)):
            nested.mark(moment)
    for element in elements:
        if element.added.last >= element.taken.first:  # all its operations fit into one moment
            operations = [element.adder, *(observer for observer, _ in contents.observations(element))]
            nested.place(element, [(element.taken.first, each) for each in operations])
    return nested.order()


def _timed_operations(contents: Contents, each: int, pile: Pile) -> list[tuple[int, int]]:
    """Return (moment, operation) for each operation on an element, in order."""
    element = contents.elements[each]
    looks = sorted(element.looks, key=lambda look: (pile.moments[look], look))
    operations = [element.adder, *looks, *([] if element.taker is None else [element.taker])]
    return [(pile.moments[operation], operation) for operation in operations]


def _deadlines(contents: Contents) -> list[int]:
    """Return each element's latest possible deadline: it must be popped before an element below it is observed."""
    index = _DeadlineIndex(contents)
    return [
        min(max(moments, default=0) for moments in index.after(element)) if element.taker is None else 0
        for element in contents.elements
    ]


def _evidence(contents: Contents, deadlines: Sequence[tuple[int, int]]) -> list[int]:
    """Return the observations that set the deadlines in `deadlines`, for every moment at which a push can have happened."""
    index, ends = _DeadlineIndex(contents), contents.moments.ends
    deadline_moments = (
        moment for _, each in deadlines for moments in index.after(contents.elements[each]) for moment in moments
    )
    return [ends[moment] for moment in deadline_moments if moment < len(ends)]


class _DeadlineIndex:
    """For an element pushed at each moment, the deadline set by a pop or peek below it, or by an empty result."""

    def __init__(self, contents: Contents) -> None:
        self._contents = contents
        self._taken, self._seen = (self._next(looks=looks) for looks in (False, True))

    def after(self, element: Element) -> Iterator[list[int]]:
        """Yield, for the push and each peek of `element`, the deadline that each moment of its window would imply."""
        yield self._seen[element.added.first : element.added.last + 1]
        looks = [window for _, window in self._contents.observations(element)]
        for first, last in looks:  # before its last peek, a peek may return the element itself
            moments = range(first, last + 1)
            yield [(self._taken if moment < looks[-1].first else self._seen)[moment] for moment in moments]

    def _next(self, *, looks: bool) -> list[int]:
        contents, never = self._contents, self._contents.moments.never
        windows = [(0, contents.moments.windows[each]) for each in contents.empty_takes]
        for element in contents.elements:
            observations = (
                window for observer, window in contents.observations(element) if looks or observer == element.taker
            )
            windows += [(element.added.last + 1, window) for window in observations]
        deadlines, free = [never] * never, FreeMoments(never)
        for first, window in sorted(windows, key=lambda entry: entry[1].last):
            for moment in free.take_range(first, window.first):
                deadlines[moment] = window.last
        return deadlines
