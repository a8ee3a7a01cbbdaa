"""Conflict-driven clause learning over facts that are created on demand.

Sources: Marques-Silva and Sakallah, "GRASP: A Search Algorithm for Propositional Satisfiability" (1999); Ohrimenko,
Stuckey and Codish, "Propagation via Lazy Clause Generation" (2009).

A fact counts as false until it is chosen. The theory names one unmet need at a time, which is a clause: if these facts
hold, so must one of those. The solver only ever chooses an option of a need. Every clause holds in every solution, so
a conflict without any choice proves that there is none.

Each clause has an *origin*, the set of observations that it follows from. That of the last conflict is a first
counterexample.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Sequence
from typing import Final, NamedTuple, Protocol, TypeAlias

Fact: TypeAlias = tuple[str, int, int, Hashable]
"""A kind, the two accesses that it relates, and a qualifier."""

BACKJUMP_LEVELS_MAX: Final = 40
"""A conflict undoes at most this many choices that it does not involve, so that its cost is independent of the past."""


class Need(NamedTuple):
    """A requirement that the chosen facts do not meet.

    Attributes:
        given: Chosen facts that cause the need. They are consumed only if at most one option is left.
        options: Facts of which one must hold, the most promising first.
        cause: Another observation that the need follows from, or -1.
        is_costly: Whether `given` takes so long that even a single option is a choice, which needs no reason.
    """

    given: Iterable[Fact]
    options: Iterable[Fact] = ()
    cause: int = -1
    is_costly: bool = False


class Theory(Protocol):
    """The meaning of the facts."""

    @property
    def steps(self) -> int: ...

    def next_need(self) -> tuple[Need, int] | None:
        """Return an unmet need and its observation, or None if the chosen facts are a solution."""
        ...

    def assume(self, fact: Fact) -> Sequence[Fact] | None:
        """Add a fact. Return chosen facts that contradict each other, or None."""
        ...

    def mark(self) -> int: ...

    def undo(self, mark: int) -> None: ...


class _Clause(NamedTuple):
    literals: list[int]
    """Twice the number of a fact, plus 1 if it is negated. A learned clause watches the first two."""
    origin: frozenset[int]


class Solver:
    """A search that can be resumed.

    Attributes:
        core: After a failed search, observations that no solution satisfies together.
    """

    def __init__(self, theory: Theory) -> None:
        self.theory = theory
        self.core: frozenset[int] = frozenset()
        self._own_steps = 0
        self._numbers: dict[Fact, int] = {}
        self._facts: list[Fact] = []
        self._assigned: dict[int, tuple[int, _Clause | None]] = {}  # the level and reason of each true literal
        self._trail: list[int] = []
        self._levels: list[tuple[int, int]] = []  # the size of the trail and the theory's mark before each choice
        self._watches: dict[int, list[_Clause]] = {}
        self._propagated = 0

    @property
    def steps(self) -> int:
        return self._own_steps + self.theory.steps

    def run(self, steps_max: int) -> bool | None:
        """Return whether there is a solution, or None once `steps` exceeds `steps_max`."""
        while self.steps <= steps_max:
            if (conflict := self._propagate()) is None:
                if (found := self.theory.next_need()) is None:
                    return True
                conflict = self._meet(*found)
            if conflict is not None and not self._learn(conflict):
                return False
        return None

    def is_excluded(self, fact: Fact) -> bool:
        """Return whether the current choices rule out a fact."""
        return 2 * self._numbers.get(fact, -1) + 1 in self._assigned

    def _literal(self, fact: Fact) -> int:
        number = self._numbers.setdefault(fact, len(self._facts))
        if number == len(self._facts):
            self._facts.append(fact)
        return 2 * number

    def _meet(self, need: Need, observation: int) -> _Clause | None:
        """Choose the first option that is still open, or return the conflict if there is none."""
        open_options, closed = list[int](), list[int]()
        for literal in map(self._literal, need.options):
            self._own_steps += 1
            if literal ^ 1 in self._assigned:
                closed.append(literal)
            elif literal not in open_options:
                open_options.append(literal)
                if len(open_options) == 2 or need.is_costly:
                    self._levels.append((len(self._trail), self.theory.mark()))
                    self._assign(open_options[0], None)
                    return None
        literals = [*open_options, *closed, *(self._literal(fact) ^ 1 for fact in need.given)]
        self._own_steps += len(literals)
        clause = _Clause(literals, frozenset((observation, need.cause)))
        if not open_options:
            return clause
        self._assign(open_options[0], clause)
        return None

    def _assign(self, literal: int, reason: _Clause | None) -> None:
        assert literal not in self._assigned, "a need must not offer a fact that is already chosen"
        self._assigned[literal] = len(self._levels), reason
        self._trail.append(literal)

    def _propagate(self) -> _Clause | None:
        """Pass new facts to the theory and apply the learned clauses. Return a violated clause, or None."""
        while self._propagated < len(self._trail):
            literal = self._trail[self._propagated]
            self._propagated += 1
            self._own_steps += 2
            if not literal & 1 and (facts := self.theory.assume(self._facts[literal >> 1])) is not None:
                return _Clause([self._literal(fact) ^ 1 for fact in facts], frozenset())
            if literal ^ 1 in self._watches and (conflict := self._visit_watchers(literal ^ 1)) is not None:
                return conflict
        return None

    def _visit_watchers(self, false: int) -> _Clause | None:
        assigned, watchers = self._assigned, self._watches[false]
        kept = self._watches[false] = []
        self._own_steps += len(watchers) // 4
        for position, clause in enumerate(watchers):
            literals = clause.literals
            if literals[0] == false:
                literals[0], literals[1] = literals[1], false
            if literals[0] in assigned:
                kept.append(clause)
                continue
            for at in range(2, len(literals)):
                if literals[at] ^ 1 not in assigned:
                    literals[1], literals[at] = literals[at], false
                    self._watches.setdefault(literals[1], []).append(clause)
                    break
            else:
                if literals[0] ^ 1 in assigned:
                    kept += watchers[position:]
                    return clause
                kept.append(clause)
                self._assign(literals[0], clause)
        return None

    def _learn(self, conflict: _Clause) -> bool:
        """Learn the clause of the first unique implication point and backtrack. Return False if nothing was chosen."""
        assigned = self._assigned
        level = max((assigned[each ^ 1][0] for each in conflict.literals), default=0)
        if not level:
            self.core = self._origin(conflict)
            return False
        seen, earlier, origin, count = set[int](), list[int](), set[int](), 0
        clause, position, literal = conflict, len(self._trail), -1
        while True:
            origin |= clause.origin
            self._own_steps += 1 + len(clause.literals) // 4
            for each in clause.literals:
                if each != literal and each ^ 1 not in seen:
                    seen.add(each ^ 1)
                    if assigned[each ^ 1][0] == level:
                        count += 1
                    else:
                        earlier.append(each)
            position -= 1
            while (literal := self._trail[position]) not in seen or assigned[literal][0] != level:
                position -= 1
            count -= 1
            if not count or (reason := assigned[literal][1]) is None:
                break
            clause = reason
        earlier.sort(key=lambda each: -assigned[each ^ 1][0])
        target = assigned[earlier[0] ^ 1][0] if earlier else 0
        self._backtrack(target if level - target <= BACKJUMP_LEVELS_MAX else level - 1)
        learned = _Clause([literal ^ 1, *earlier], frozenset(origin))
        for each in learned.literals[:2] if earlier else ():
            self._watches.setdefault(each, []).append(learned)
        self._assign(literal ^ 1, learned)
        return True

    def _backtrack(self, level: int) -> None:
        size, mark = self._levels[level]
        for literal in self._trail[size:]:
            del self._assigned[literal]
        del self._trail[size:], self._levels[level:]
        self._propagated = size
        self.theory.undo(mark)

    def _origin(self, conflict: _Clause) -> frozenset[int]:
        """Return the origin of a conflict that involves no choice, and that of all its reasons."""
        origin, seen, stack = set[int](), set[int](), [conflict]
        while stack:
            clause = stack.pop()
            origin |= clause.origin
            for each in {*clause.literals} - seen:
                seen.add(each)
                if each ^ 1 in self._assigned and (reason := self._assigned[each ^ 1][1]) is not None:
                    stack.append(reason)
        return frozenset(origin - {-1})
