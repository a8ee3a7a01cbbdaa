"""Shortening of a counterexample that a random simulation has found.

Two passes alternate until neither helps. One takes the shortest way through the run's own states and their neighbors.
The other deletes steps, and replays the rest. The result need not be a shortest counterexample.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any, Final

from ...specs.protocols.rules import Action, Rules, SpecStep
from .run import Behavior

__all__ = ["shorten"]

EFFORT_MAX: Final = 300_000
"""The most steps that are replayed or computed."""


def shorten(rules: Rules, run: Behavior, is_target: Callable[[Any], bool]) -> Behavior:
    """Return a run, no longer than `run`, whose last state satisfies `is_target`, as that of `run` does.

    Its other states satisfy the invariants and are within the bounds.
    """
    shortener = _Shortener(rules, is_target, {action.name: action for action in rules.actions})
    while True:
        shorter = shortener.delete_steps(shortener.take_shortcuts(run))
        if len(shorter.steps) >= len(run.steps):
            return run
        run = shorter


@dataclass
class _Shortener:
    rules: Rules
    is_target: Callable[[Any], bool]
    actions: dict[str, Action]
    effort: int = 0

    def take_shortcuts(self, run: Behavior) -> Behavior:
        """Search breadth-first, allowing one state that is not in the run between two that are."""
        known = set(run.states)
        waiting = [state for state in self.rules.initial_states if state in known]
        reached_by: dict[Any, tuple[Any, SpecStep] | None] = dict.fromkeys(waiting)
        for state in waiting:  # the list grows during iteration
            if self.is_target(state):
                return Behavior.from_links(reached_by, state)
            if self.effort > EFFORT_MAX:
                break
            for step, after in self.rules.steps(state) if self._may_continue(state) else ():
                self.effort += 1
                if after not in reached_by and (state in known or after in known):
                    reached_by[after] = state, step
                    waiting.append(after)
        return run

    def delete_steps(self, run: Behavior) -> Behavior:
        """Delete ever smaller blocks of steps, as long as the rest still leads to a target."""
        size = len(run.steps) // 2 or 1
        while size:
            start = 0
            while start < len(run.steps) and self.effort <= EFFORT_MAX:
                shorter = self._replay(run, start, run.steps[start + size :])
                run, start = (run, start + size) if shorter is None else (shorter, start)
            size //= 2
        return run

    def _replay(self, run: Behavior, kept: int, later: Sequence[SpecStep]) -> Behavior | None:
        """Follow the first `kept` steps with those of `later` that are enabled. Return the run if it reaches a target."""
        states, steps = list(run.states[: kept + 1]), list(run.steps[:kept])
        for step in later:
            self.effort += 1
            action, state = self.actions[step.action], states[-1]
            chosen = step.chosen[0] if len(step.chosen) == 1 else step.chosen
            after = action.rule(state, *step.chosen) if chosen in (action.fixed or action.choices(state)) else None
            if after is None or after == state:
                continue
            if self.is_target(after):
                return Behavior((*states, after), (*steps, step))
            if self._may_continue(after):
                states.append(after)
                steps.append(step)
        return None

    def _may_continue(self, state: Any) -> bool:
        is_valid = all(holds(state) for holds in self.rules.invariants.values())
        return is_valid and (self.rules.within is None or bool(self.rules.within(state)))
