"""Clauses of ordering constraints, and the costs that determine which constraint is tried first."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final, Self, TypeAlias

from .order import NONE, CandidateOrder

HIGH_COST: Final = 512
"""Cost of a move that consumes a pending operation or reaches far back in the order."""

CANCEL_COST: Final = 300
"""Cost of making a pending operation have no effect."""

PROOF_MAX: Final = 256
"""Maximum number of operations in a proof. A larger proof is discarded."""

Constraint: TypeAlias = tuple[int, int, int]
"""A constraint "a before b", as (cost, a, b)."""


class Clause:
    """A disjunction of constraints "a before b". The current order violates all; every linearization satisfies at least one.

    Attributes:
        proof: The operations that justify the clause. If it contains NONE, the clause is heuristic: it may lead to a
            linearization, but cannot refute.
        extra_cost: The amount added to the cost of the next constraints.
    """

    def __init__(
        self, candidate: CandidateOrder, constraints: Iterable[Constraint] = (), proof: Iterable[int] = ()
    ) -> None:
        self.candidate, self.constraints, self.proof, self.extra_cost = candidate, [*constraints], {*proof}, 0

    def extend(self, other: Clause) -> None:
        """Add the constraints and the proof of `other`."""
        self.constraints += other.constraints
        self.proof |= other.proof

    def normalize(self) -> Self:
        """Remove duplicate constraints, sort by cost, and discard a proof that is too large."""
        self.constraints = sorted(
            {constraint[1:]: constraint for constraint in sorted(self.constraints, reverse=True)}.values()
        )
        if len(self.proof) > PROOF_MAX or NONE in self.proof:
            self.proof = {NONE}
        return self

    def first_satisfied(self) -> Constraint | None:
        """Return the first constraint that the current order satisfies, if any."""
        places = self.candidate.positions
        return next(
            (constraint for constraint in self.constraints if places[constraint[1]] < places[constraint[2]]), None
        )

    def add_before(self, first: int, second: int) -> None:
        """Add "`first` before `second`", if real time allows it."""
        self.proof |= {first, second}
        if self.candidate.ended[second] >= self.candidate.began[first]:
            self.constraints.append((self.extra_cost + _cost(self.candidate, first, second), first, second))

    def add_effective_before(self, each: int, before: int) -> None:
        """Add a constraint that makes `each` take effect before `before`."""
        is_canceled = self.candidate.positions[each] < self.candidate.positions[before]
        self.add_before(each, each + self.candidate.count if is_canceled else before)

    def add_between(self, after: int, each: int, before: int) -> None:
        """Add a constraint that moves `each` between two operations. `after` is NONE for the start of the order."""
        if after != NONE and self.candidate.positions[each] < self.candidate.positions[after]:
            self.add_before(after, each)
        elif each not in {after, before}:
            self.add_effective_before(each, before)

    def add_not_before(self, each: int, behind: int) -> None:
        """Add constraints that keep `each` from taking effect before `behind`."""
        self.add_before(behind, each)
        self.add_no_effect(each)

    def add_no_effect(self, each: int) -> None:
        """Add the constraint that `each` has no effect, if it is optional."""
        if each in self.candidate.optional:
            self.add_before(each + self.candidate.count, each)


def _cost(candidate: CandidateOrder, first: int, second: int) -> int:
    """Return the cost of moving `first` before `second`, which grows with the distance.

    Moving an old pending operation is costly, because another operation needed it where it is. So is moving an
    operation that is invoked far in the future, because everything that completes before it enters the order at once.
    """
    is_new, is_pending = candidate.positions[first] == NONE, candidate.ended[first] == NONE
    distance_from_end = len(candidate.order) - candidate.positions[second]
    if candidate.ended[second] == NONE or (is_pending and not is_new):
        cost = distance_from_end * HIGH_COST // candidate.concurrency
    else:
        cost = min(distance_from_end, candidate.positions[first] - candidate.positions[second])
    cost += max(candidate.began[first] - candidate.now, 0) // candidate.concurrency * HIGH_COST
    if not is_new:
        return cost
    if is_pending:
        return cost + (CANCEL_COST if first >= candidate.count else HIGH_COST)
    return cost + min(int(candidate.ended[first] - candidate.now) // 8, HIGH_COST // 2)
