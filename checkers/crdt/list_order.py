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

from ..bit_sets import ascending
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
        optional: The elements that may have been in the list, because their insertion or deletion is pending.
        at: The insertion index. An index past the end means the end.
        insertion: The operation that imposes the constraint.
    """

    element: Hashable
    others: tuple[Hashable, ...]
    optional: tuple[Hashable, ...]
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

    def bits(subset: Sequence[Hashable]) -> int:
        return sum(1 << numbers[element] for element in subset)

    relation = _Relation([0] * len(numbers), [0] * len(numbers))
    if not all(
        relation.add_order(bits([constraint.one]), bits([constraint.other]))
        for constraint in constraints
        if isinstance(constraint, Before)
    ):
        return None
    positions = [
        _BitPosition(numbers[constraint.element], bits(constraint.others), bits(constraint.optional), constraint.at)
        for constraint in constraints
        if isinstance(constraint, Position)
    ]
    solved = _solve(relation, positions, CHOICES_MAX if choices_max is None else choices_max)
    if solved is None:
        return None
    return tuple(sorted(elements, key=lambda element: solved.before[numbers[element]].bit_count()))


def minimal_core(constraints: Sequence[Constraint]) -> Sequence[Constraint]:
    """Return a minimal unsatisfiable subset of unsatisfiable constraints.

    Binary search finds the shortest unsatisfiable prefix, whose last constraint belongs to the subset, and then repeats
    on the constraints before it. This takes O(log n) searches per constraint found. If a search reaches its limit, the
    result may not be minimal.
    """
    core: list[Constraint] = []
    while constraints and not _is_unsatisfiable(core):
        low, high = 0, len(constraints)
        while high - low > 1:
            middle = (low + high) // 2
            if _is_unsatisfiable([*core, *constraints[:middle]]):
                high = middle
            else:
                low = middle
        core.append(constraints[low])
        constraints = constraints[:low]
    return core[::-1]


def _is_unsatisfiable(constraints: Sequence[Constraint]) -> bool:
    try:
        return find_order(constraints, choices_max=MINIMIZE_CHOICES_MAX) is None
    except SearchLimitReached:
        return False


def _elements(constraint: Constraint) -> Iterator[Hashable]:
    if isinstance(constraint, Before):
        yield from (constraint.one, constraint.other)
    else:
        yield from (*constraint.others, *constraint.optional, constraint.element)


@dataclass
class _Relation:
    """A strict partial order, as bit sets of each element's predecessors (`before`) and successors (`after`)."""

    before: list[int]
    after: list[int]

    def add_order(self, earlier: int, later: int) -> bool:
        """Order `earlier` before `later` and update the transitive closure. Return False if that creates a cycle."""
        if not earlier or not later or self._is_known(earlier, later):
            return True
        first, last = earlier, later
        for number in ascending(earlier):
            first |= self.before[number]
        for number in ascending(later):
            last |= self.after[number]
        if first & last:
            return False
        for number in ascending(first):
            self.after[number] |= last
        for number in ascending(last):
            self.before[number] |= first
        return True

    def _is_known(self, earlier: int, later: int) -> bool:
        return all(not later & ~self.after[number] for number in ascending(earlier))


class _BitPosition(NamedTuple):
    """A `Position` whose element is a bit index, and whose sets of elements are bit sets."""

    element: int
    others: int
    optional: int
    at: int

    def propagate(self, relation: _Relation) -> tuple[int, int] | None:
        """Return the elements newly forced before and after this one, or None if the constraint is violated."""
        before, after = relation.before[self.element], relation.after[self.element]
        unordered = self.others & ~before & ~after
        preceding_min = (self.others & before).bit_count()
        preceding_max = ((self.others | self.optional) & ~after).bit_count()
        is_last = not self.others & after
        if preceding_min > self.at or (not is_last and preceding_max < self.at):
            return None
        if preceding_min == self.at:
            return 0, unordered
        if not is_last and preceding_max == self.at:
            return (self.others | self.optional) & ~before & ~after, 0
        return (unordered if is_last and preceding_max <= self.at else 0), 0

    def branch_element(self, relation: _Relation) -> int:
        """Return the bit of an element to branch on, or 0 if the constraint is satisfied."""
        before, after = relation.before[self.element], relation.after[self.element]
        unordered = self.others & ~before & ~after
        if not unordered and self.others & after and ((self.others | self.optional) & before).bit_count() < self.at:
            unordered = self.optional & ~before & ~after
        return unordered & -unordered


def _solve(relation: _Relation, positions: Sequence[_BitPosition], choices_max: int) -> _Relation | None:
    """Extend the relation to satisfy all position constraints, or return None if that is impossible.

    The search branches first on the constraint that has failed most often. A conflict among a few insertions is then
    found once, instead of once per order of the others (Boussemart et al., "Boosting Systematic Search by Weighting
    Constraints", 2004).
    """
    stack = [relation]
    failures = [0] * len(positions)
    for _ in range(choices_max):
        if not stack:
            return None
        relation = stack.pop()
        violated = _propagate(relation, positions)
        if violated is not None:
            failures[violated] += 1
            continue
        choices = (
            (number, unordered)
            for number, position in enumerate(positions)
            if (unordered := position.branch_element(relation))
        )
        number, unordered = max(choices, key=lambda choice: failures[choice[0]], default=(-1, 0))
        if not unordered:
            return relation
        position = positions[number]
        for earlier, later in ((1 << position.element, unordered), (unordered, 1 << position.element)):
            branch = _Relation(relation.before[:], relation.after[:])
            if branch.add_order(earlier, later):
                stack.append(branch)
    raise SearchLimitReached


def _propagate(relation: _Relation, positions: Sequence[_BitPosition]) -> int | None:
    """Propagate the constraints to a fixed point. Return the index of a violated one, or None."""
    changed = True
    while changed:
        changed = False
        for number, position in enumerate(positions):
            forced = position.propagate(relation)
            if forced is None:
                return number
            before, after = forced
            if before or after:
                changed = True
                element = 1 << position.element
                if not (relation.add_order(before, element) and relation.add_order(element, after)):
                    return number
    return None
