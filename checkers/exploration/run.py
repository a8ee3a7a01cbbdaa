"""Finite runs (behaviors) of a protocol."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import Any

from ...specs.protocols.rules import Rules, SpecStep


@dataclass(frozen=True)
class Behavior:
    """A sequence of n states, and the n - 1 steps between them."""

    states: tuple[Any, ...]
    steps: tuple[SpecStep, ...]


def reconstruct_run(rules: Rules, keys: Iterable[Any], key: Callable[[Any], Any]) -> Behavior:
    """Reconstruct the run through the states with these keys, starting at the initial state.

    If several steps lead to the next state, the one defined first in the protocol is used.
    """
    _, *wanted = keys
    states, steps = [rules.initial], []
    for each in wanted:
        step, after = next((step, after) for step, after in rules.steps(states[-1]) if key(after) == each)
        steps.append(step)
        states.append(after)
    return Behavior(tuple(states), tuple(steps))


def is_a_run(rules: Rules, run: Behavior) -> bool:
    """Verify against the protocol that every step of `run` is enabled and leads to the next state."""
    actions = {action.name: action.rule for action in rules.actions}
    transitions: Sequence[tuple[Any, SpecStep, Any]] = list(zip(run.states, run.steps, run.states[1:], strict=False))
    is_well_formed = len(run.states) == len(run.steps) + 1 and run.states[0] == rules.initial
    return is_well_formed and all(
        actions[step.action](before, *step.chosen) == after for before, step, after in transitions
    )
