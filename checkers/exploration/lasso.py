"""Lassos: infinite runs that consist of a prefix and a cycle. An empty cycle means that the run stutters forever."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import Any

from ...specs.protocols.rules import Goal, Rules, SpecStep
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

    @property
    def recurring_steps(self) -> set[SpecStep]:
        """The steps that recur forever."""
        return set(self.run.steps[self.back_to :])


def is_counterexample(rules: Rules, lasso: Lasso, goal: Goal) -> bool:
    """Verify against the protocol, step by step, that `lasso` is a fair run that violates `goal`."""
    states = lasso.run.states
    last_satisfied = max((number for number, state in enumerate(states) if goal.holds(state)), default=-1)
    violates_goal = last_satisfied < lasso.back_to and any(goal.after(state) for state in states[last_satisfied + 1 :])
    return (
        violates_goal and is_a_run(rules, lasso.run) and states[-1] == states[lasso.back_to] and is_fair(rules, lasso)
    )


def is_fair(rules: Rules, lasso: Lasso) -> bool:
    """Return whether the cycle takes every fair step that is enabled continuously (weak) or repeatedly (strong)."""
    enabled = [{step for step, after in rules.steps(state) if after != state} for state in lasso.cycle]
    return all(
        step in lasso.recurring_steps
        for action in rules.actions
        if action.fairness
        for step in _enabled_in(all if action.fairness == "weak" else any, enabled)
        if step.action == action.name
    )


def _enabled_in(quantifier: Callable[[Iterable[bool]], bool], enabled: list[set[SpecStep]]) -> set[SpecStep]:
    """Return the steps that are enabled in all, or in any, of the states."""
    return {step for step in set().union(*enabled) if quantifier(step in steps for steps in enabled)}
