"""One run of a protocol: steps from its first state, each of which can be taken again."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import Any

from ...specs.protocols.rules import Rules, SpecStep


@dataclass(frozen=True)
class Behaviour:
    """States, and the steps between them: there is one step fewer than states."""

    states: tuple[Any, ...]
    steps: tuple[SpecStep, ...]


def replayed(rules: Rules, keys: Iterable[Any], key: Callable[[Any], Any]) -> Behaviour:
    """The run through states with these keys, of which the first is that of the first state.

    Where several steps lead on, it is the one that comes first in the protocol.
    """
    _, *wanted = keys
    states, steps = [rules.initial], []
    for each in wanted:
        step, after = next((step, after) for step, after in rules.steps(states[-1]) if key(after) == each)
        steps.append(step)
        states.append(after)
    return Behaviour(tuple(states), tuple(steps))


def is_a_run(rules: Rules, run: Behaviour) -> bool:
    """Whether every step is possible, and leads to where the run says: looked up in the protocol, one by one."""
    actions = {action.name: action.rule for action in rules.actions}
    ways: Sequence[tuple[Any, SpecStep, Any]] = list(zip(run.states, run.steps, run.states[1:], strict=False))
    is_whole = len(run.states) == len(run.steps) + 1 and run.states[0] == rules.initial
    return is_whole and all(actions[step.action](before, *step.chosen) == after for before, step, after in ways)
