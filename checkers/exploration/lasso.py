"""An endless run: steps, and then a circle that is gone round for ever. A circle without a step stands still for ever."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import Any

from ...specs.protocols.rules import Goal, Rules, SpecStep
from .run import Behaviour, is_a_run


@dataclass(frozen=True)
class Lasso:
    """A run whose last state is the one at `back_to`, counted from 0, from which it goes on for ever in the same way."""

    run: Behaviour
    back_to: int

    @property
    def circle(self) -> tuple[Any, ...]:
        """The states that come again and again."""
        return self.run.states[self.back_to :]

    @property
    def done_for_ever(self) -> set[SpecStep]:
        """The steps that are taken again and again."""
        return set(self.run.steps[self.back_to :])


def misses(rules: Rules, lasso: Lasso, goal: Goal) -> bool:
    """Whether this is a fair run in which the goal is due and never comes: looked up in the protocol, step by step."""
    states = lasso.run.states
    last = max((number for number, state in enumerate(states) if goal.holds(state)), default=-1)
    is_due = last < lasso.back_to and any(goal.after(state) for state in states[last + 1 :])
    return is_due and is_a_run(rules, lasso.run) and states[-1] == states[lasso.back_to] and is_fair(rules, lasso)


def is_fair(rules: Rules, lasso: Lasso) -> bool:
    """Whether every fair action is done for ever that is possible for ever (weak), or again and again (strong)."""
    possible = [{step for step, after in rules.steps(state) if after != state} for state in lasso.circle]
    return all(
        step in lasso.done_for_ever
        for action in rules.actions
        if action.fairness
        for step in _together(all if action.fairness == "weak" else any, possible)
        if step.action == action.name
    )


def _together(quantifier: Callable[[Iterable[bool]], bool], possible: list[set[SpecStep]]) -> set[SpecStep]:
    """The steps that are possible in all of the states, or in any."""
    return {step for step in set().union(*possible) if quantifier(step in here for here in possible)}
