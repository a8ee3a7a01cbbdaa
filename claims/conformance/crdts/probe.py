"""Tests of the merge laws and of saving, on copies that `save` and `load` make. Only values are compared."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import combinations, permutations
from typing import Any, Final, TypeAlias

from ....histories.values import Value, same
from .library import Library
from .messages import Snapshot

Term: TypeAlias = "Snapshot | tuple[Term, Term]"
"""A copy of a replica, or the merge of the second term into the first."""

RESTORED: Final = "restored"
"""The name of the law that a loaded copy has the value of the original."""

REPLICAS_MAX: Final = 3


class Probe:
    """One test of the laws.

    It leaves out replicas that may hold an update back, because a copy need not contain that update.

    Attributes:
        expression: The expression that was evaluated last.
    """

    def __init__(self, snapshots: Sequence[Snapshot]) -> None:
        self._snapshots = [each for each in snapshots if each.ledger.is_settled and each.ledger.given]
        self.expression = ""

    def run(self, *, merges: bool) -> dict[str, Any]:
        """Return the numbers of tested `copies` and `merges`, and the first of the `violations` for each of the two.

        A violation is the law, and the expression and value of each side.
        """
        violations: list[tuple[Value, ...]] = []
        for each in self._snapshots:
            if not same(restored := self._value(each), each.value):
                violations.append((RESTORED, f"{each.node} after {each.step}", each.value, self.expression, restored))
                break
        equations = list(self._equations()) if merges and not violations else []
        for law, left, right in equations:
            if not same(one := self._value(left), other := self._value(right)):
                violations.append((law, _describe(left), one, _describe(right), other))
                break
        return {"copies": len(self._snapshots), "merges": len(equations), "violations": tuple(violations)}

    def _equations(self) -> Iterator[tuple[str, Term, Term]]:
        states: list[Snapshot] = []
        for each in self._snapshots:
            if len(states) < REPLICAS_MAX and all(_can_merge(each, other) for other in states):
                states.append(each)
        for a in states:
            yield "idempotent", (a, a), a
        for a, b in combinations(states, 2):
            yield "commutative", (a, b), (b, a)
            yield "idempotent", ((a, b), b), (a, b)
        for a, b, c in list(permutations(states, 3))[::2]:
            yield "associative", ((a, b), c), (a, (b, c))

    def _value(self, term: Term) -> Value:
        self.expression = _describe(term)
        return self._evaluate(term).value()

    def _evaluate(self, term: Term) -> Library:
        if isinstance(term, Snapshot):
            return Library.restore(term.profile, term.replica, term.saved)
        left = self._evaluate(term[0])
        left.merge(self._evaluate(term[1]))
        return left


def _can_merge(one: Snapshot, other: Snapshot) -> bool:
    """Return whether neither has an edit that the other made after its snapshot. No replica could receive one."""
    return all(
        update.id in a.ledger.given
        for a, b in ((one, other), (other, one))
        for update in b.ledger.given.values()
        if update.origin == a.node
    )


def _describe(term: Term) -> str:
    if isinstance(term, Snapshot):
        return f"copy({term.node} after {term.step})"
    return f"merge({_describe(term[0])}, {_describe(term[1])})"
