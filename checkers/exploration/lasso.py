"""Lassos: infinite runs that consist of a prefix and a cycle. An empty cycle means that the run stutters forever."""

from __future__ import annotations

from collections.abc import Hashable, Iterable
from dataclasses import dataclass
from typing import Any

from ...specs.protocols.rules import Goal, Rules, SpecStep
from .fair_cycles import fair_sets_of
from .run import Behavior, is_a_run


@dataclass(frozen=True)
class Lasso:
    """A run whose last state equals the state at index `back_to`, from which it repeats forever."""

    run: Behavior
    back_to: int

    @property
    def cycle(self) -> tuple[Any, ...]:
        """The states that recur forever."""
        return self.run.states[self.back_to :]


def is_counterexample(rules: Rules, lasso: Lasso, goal: Goal) -> bool:
    """Verify against the protocol, step by step, that `lasso` is a fair run that violates `goal`."""
    is_closed = lasso.run.states[-1] == lasso.run.states[lasso.back_to]
    return is_closed and first_unmet(lasso, goal) is not None and is_a_run(rules, lasso.run) and is_fair(rules, lasso)


def first_unmet(lasso: Lasso, goal: Goal) -> int | None:
    """Return the index of the first state that starts an obligation which the run never meets, or None."""
    states = lasso.run.states
    satisfied = [number for number, state in enumerate(states) if goal.holds(state)]
    if goal.kind == "eventually_once":
        return None if satisfied else 0
    if goal.kind == "eventually_always":
        first = 0 if not all(map(goal.holds, lasso.cycle)) else len(states)
    else:
        first = satisfied[-1] + 1 if satisfied else 0
        first = first if first <= lasso.back_to else len(states)
    return next((number for number in range(first, len(states)) if goal.after(states[number])), None)


def is_fair(rules: Rules, lasso: Lasso) -> bool:
    """Return whether the cycle takes every fair set of steps that is enabled continuously (weak) or repeatedly (strong)."""

    def sets_of(steps: Iterable[SpecStep]) -> set[tuple[str, Hashable]]:
        return {each for step in steps for each in fair_sets_of(rules, step)}

    enabled = [sets_of(step for step, after in rules.steps(state) if after != state) for state in lasso.cycle]
    untaken = set.union(*enabled) - sets_of(lasso.run.steps[lasso.back_to :])
    return not any(each[0] == "strong" for each in untaken) and untaken.isdisjoint(set.intersection(*enabled))
