"""Searches for a total order of list elements that puts every insertion at its index.

This is a backtracking search with constraint propagation. The known part of the order is a transitive relation, stored
as bit sets. An insertion whose resulting list was not observed only constrains how many of certain elements precede its
own. If propagation leaves a pair unordered, both orders are tried. The worst case is exponential.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterator, Sequence
from dataclasses import dataclass
from itertools import chain
from typing import Final, NamedTuple, TypeAlias

from .execution import LocalOperation

CHOICES_MAX: Final = 20_000
"""The maximum number of search nodes to visit before giving up."""


MINIMIZE_CHOICES_MAX: Final = 50
"""The maximum number of search nodes for each search while minimizing an unsatisfiable set."""


class Before(NamedTuple):
    """The constraint that `one` precedes `other`, as observed by `read`."""

    one: Hashable
    other: Hashable
    read: LocalOperation


class Position(NamedTuple):
    """The constraint on an inserted element's position in a list that was not observed.

    Attributes:
        element: The inserted element.
        others: The other elements that were certainly in the list.
        perhaps: The elements that may have been in the list, because their insertion or deletion is pending.
        at: The insertion index. An index past the end means the end.
        insertion: The operation that imposes the constraint.
    """

    element: Hashable
    others: tuple[Hashable, ...]
    perhaps: tuple[Hashable, ...]
    at: int
    insertion: LocalOperation


Constraint: TypeAlias = "Before | Position"


class SearchLimitReached(Exception):
    """The search reached its limit without a result."""


def find_order(constraints: Sequence[Constraint], *, choices_max: int | None = None) -> tuple[Hashable, ...] | None:
    """Return an order of all elements that satisfies the constraints, or None if there is none.

    Raises:
        SearchLimitReached: If the search visits `choices_max` nodes without a result.
    """
    elements = dict.fromkeys(chain.from_iterable(map(_elements, constraints)))
    numbers = {element: number for number, element in enumerate(elements)}

    def bits(some: Sequence[Hashable]) -> int:
        return sum(1 << numbers[element] for element in some)

    relation = _Relation([0] * len(numbers), [0] * len(numbers))
    if not all(
        relation.put(bits([constraint.one]), bits([constraint.other]))
        for constraint in constraints
        if isinstance(constraint, Before)
    ):
        return None
    places = [
        _BitPosition(numbers[constraint.element], bits(constraint.others), bits(constraint.perhaps), constraint.at)
        for constraint in constraints
        if isinstance(constraint, Position)
    ]
    solved = _solve(relation, places, CHOICES_MAX if choices_max is None else choices_max)
    if solved is None:
        return None
    return tuple(sorted(elements, key=lambda element: solved.before[numbers[element]].bit_count()))


def minimal_core(constraints: Sequence[Constraint]) -> Sequence[Constraint]:
    """Return a minimal unsatisfiable subset of unsatisfiable constraints.

    Binary search finds the shortest unsatisfiable prefix, whose last constraint belongs to the subset, and then repeats
    on the constraints before it. This takes O(log n) searches per constraint found. If a search reaches its limit, the
    result may not be minimal.
    """
    found: list[Constraint] = []
    while constraints and not _is_unsatisfiable(found):
        least, most = 0, len(constraints)
        while most - least > 1:
            middle = (least + most) // 2
            if _is_unsatisfiable([*found, *constraints[:middle]]):
                most = middle
            else:
                least = middle
        found.append(constraints[least])
        constraints = constraints[:least]
    return found[::-1]


def _is_unsatisfiable(constraints: Sequence[Constraint]) -> bool:
    try:
        return find_order(constraints, choices_max=MINIMIZE_CHOICES_MAX) is None
    except SearchLimitReached:
        return False


def _elements(constraint: Constraint) -> Iterator[Hashable]:
    if isinstance(constraint, Before):
        yield from (constraint.one, constraint.other)
    else:
        yield from (*constraint.others, *constraint.perhaps, constraint.element)


@dataclass
class _Relation:
    """A strict partial order, as bit sets of each element's predecessors (`before`) and successors (`behind`)."""

    before: list[int]
    behind: list[int]

    def put(self, some: int, others: int) -> bool:
        """Order `some` before `others` and update the transitive closure. Return False if that would create a cycle."""
        if not some or not others or self._is_known(some, others):
            return True
        first, last = some, others
        for number in _bit_indices(some):
            first |= self.before[number]
        for number in _bit_indices(others):
            last |= self.behind[number]
        if first & last:
            return False
        for number in _bit_indices(first):
            self.behind[number] |= last
        for number in _bit_indices(last):
            self.before[number] |= first
        return True

    def _is_known(self, some: int, others: int) -> bool:
        return all(not others & ~self.behind[number] for number in _bit_indices(some))


class _BitPosition(NamedTuple):
    element: int
    others: int
    perhaps: int
    at: int

    def propagate(self, relation: _Relation) -> tuple[int, int] | None:
        """Return the elements newly forced before and after this one, or None if the constraint is violated."""
        before, behind = relation.before[self.element], relation.behind[self.element]
        free = self.others & ~before & ~behind
        least = (self.others & before).bit_count()
        most = ((self.others | self.perhaps) & ~behind).bit_count()
        is_last = not self.others & behind
        if least > self.at or (not is_last and most < self.at):
            return None
        if least == self.at:
            return 0, free
        if not is_last and most == self.at:
            return (self.others | self.perhaps) & ~before & ~behind, 0
        return (free if is_last and most <= self.at else 0), 0

    def choice(self, relation: _Relation) -> int:
        """Return the bit of an element to branch on, or 0 if the constraint is satisfied."""
        before, behind = relation.before[self.element], relation.behind[self.element]
        free = self.others & ~before & ~behind
        if not free and self.others & behind and ((self.others | self.perhaps) & before).bit_count() < self.at:
            free = self.perhaps & ~before & ~behind
        return free & -free


def _solve(relation: _Relation, places: Sequence[_BitPosition], choices_max: int) -> _Relation | None:
    """Extend the relation to satisfy all position constraints, or return None if that is impossible.

    The search branches first on the constraint that has failed most often. A conflict among a few insertions is then
    found once, instead of once per order of the others (Boussemart et al., "Boosting Systematic Search by Weighting
    Constraints", 2004).
    """
    stack = [relation]
    failures = [0] * len(places)
    for _ in range(choices_max):
        if not stack:
            return None
        relation = stack.pop()
        impossible = _propagate(relation, places)
        if impossible is not None:
            failures[impossible] += 1
            continue
        choices = ((number, free) for number, place in enumerate(places) if (free := place.choice(relation)))
        number, free = max(choices, key=lambda choice: failures[choice[0]], default=(-1, 0))
        if not free:
            return relation
        place = places[number]
        for some, others in ((1 << place.element, free), (free, 1 << place.element)):
            tried = _Relation(relation.before[:], relation.behind[:])
            if tried.put(some, others):
                stack.append(tried)
    raise SearchLimitReached


def _propagate(relation: _Relation, places: Sequence[_BitPosition]) -> int | None:
    """Propagate the constraints to a fixed point. Return the index of a violated one, or None."""
    changed = True
    while changed:
        changed = False
        for number, place in enumerate(places):
            found = place.propagate(relation)
            if found is None:
                return number
            before, behind = found
            if before or behind:
                changed = True
                element = 1 << place.element
                if not (relation.put(before, element) and relation.put(element, behind)):
                    return number
    return None


def _bit_indices(bits: int) -> Iterator[int]:
    while bits:
        last = bits & -bits
        yield last.bit_length() - 1
        bits ^= last
