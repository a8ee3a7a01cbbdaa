"""The solver's trail: the precedences that were decided or implied, with their reasons, and conflict analysis."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from itertools import chain
from typing import NamedTuple, TypeAlias

from .clause import Clause, Constraint
from .order import CandidateOrder

PrecedenceId: TypeAlias = tuple[int, int]
"""Identifies a precedence by its decision level (from 1, or 0 if it needs no decision) and its index in that level."""


class _Precedence(NamedTuple):
    """`first` precedes `second` because of `reasons`, unless one of the costly constraints in `unless` is applied."""

    first: int
    second: int
    reasons: Sequence[PrecedenceId]
    unless: Clause


class Precedences:
    """The precedences that the order currently satisfies. `work` counts the operations that were visited or replayed."""

    def __init__(self, candidate: CandidateOrder) -> None:
        self._candidate, self.work = candidate, 0
        self._levels: list[list[_Precedence]] = [[]]
        self._successors: dict[int, dict[int, PrecedenceId]] = defaultdict(dict)
        self._predecessors: dict[int, set[int]] = defaultdict(set)

    def decide(self, first: int, second: int) -> None:
        """Add a precedence as a decision, which opens a new level."""
        self._levels.append([])
        self._add(len(self._levels) - 1, _Precedence(first, second, (), Clause(self._candidate)))

    def imply(self, first: int, second: int, reasons: Sequence[PrecedenceId], unless: Clause) -> None:
        """Add a precedence that is implied by `reasons`."""
        level = max((level for level, _ in reasons), default=0)
        for _, number in reasons if level == 0 else ():
            unless.extend(self._levels[0][number].unless)
        self._add(level, _Precedence(first, second, reasons, unless.normalize()))

    def _add(self, level: int, precedence: _Precedence) -> None:
        self._successors[precedence.first][precedence.second] = level, len(self._levels[level])
        self._predecessors[precedence.second].add(precedence.first)
        self._levels[level].append(precedence)

    def retract(self, level: int) -> None:
        """Remove this decision level and all later ones; level 0 removes everything. The order is unchanged."""
        for first, second, _, _ in chain.from_iterable(self._levels[level:]):
            del self._successors[first][second]
            self._predecessors[second].remove(first)
        self._levels[level:] = [] if level else [[]]

    def must_precede(self, start: int, goal: int, reasons: list[PrecedenceId]) -> bool:
        """Return whether precedences and real time force `start` before `goal`. If so, add the precedences to `reasons`."""
        candidate, soonest = self._candidate, start
        reached: dict[int, tuple[int, PrecedenceId | None]] = {start: (start, None)}
        for each in candidate.order[candidate.positions[start] : candidate.positions[goal]]:
            self.work += 1
            if candidate.ended[soonest] < candidate.began[each]:
                reached[each] = soonest, None
            elif each not in reached:
                continue
            if candidate.ended[each] < candidate.ended[soonest]:
                soonest = each
            if candidate.ended[each] < candidate.began[goal]:
                reached[goal] = each, None
            for other, precedence_id in self._successors[each].items():
                reached.setdefault(other, (each, precedence_id))
            if goal in reached:
                while goal != start:
                    goal, reason = reached[goal]
                    reasons += [reason] if reason else []
                return True
        return False

    def bring_forward(self, first: int, second: int) -> list[int]:
        """Move `first` and all its required predecessors in front of `second`, and return the moved operations."""
        candidate, needed, latest = self._candidate, {first}, 0
        moved, others = list[int](), list[int]()
        for each in reversed(candidate.order[candidate.positions[second] : candidate.positions[first] + 1]):
            if each in needed or candidate.ended[each] < latest:
                latest = max(latest, candidate.began[each])
                needed |= self._predecessors[each]
                moved.append(each)
            else:
                others.append(each)
        for position, each in enumerate(reversed(others + moved), candidate.positions[second]):
            candidate.order[position], candidate.positions[each] = each, position
        return moved[::-1]

    def learn(self, reasons: Sequence[PrecedenceId], learned: Clause) -> Clause:
        """Analyze a conflict between `reasons`: undo its latest decision, and return the learned clause.

        Precedences of that level are replaced by their reasons until one remains (the first unique implication point),
        so the clause reverses that one.
        """
        unresolved, constraints, conflict_level = {*reasons}, list[Constraint](), 0
        while unresolved:
            level, number = max(unresolved)
            unresolved.remove((level, number))
            precedence = self._levels[level][number]
            if level == 0:
                learned.extend(precedence.unless)
            elif not conflict_level and unresolved and max(unresolved)[0] == level:
                learned.extend(precedence.unless)
                unresolved.update(precedence.reasons)
            else:
                conflict_level = conflict_level or level
                learned.proof |= {precedence.first, precedence.second}
                constraints.append((0, precedence.second, precedence.first))
        self.retract(conflict_level)
        learned.normalize().constraints[:0] = constraints
        return learned
