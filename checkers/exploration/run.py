"""Finite runs (behaviors) of a protocol: how to find, verify and print them."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from textwrap import wrap
from typing import Any, Final

from ...specs.protocols.rules import Rules, SpecStep
from ...specs.protocols.values import format_value
from .changes import changes

WIDTH: Final = 76
"""The line width of a printed run, which fits 80 columns after an indent of four."""

_ADDRESS: Final = re.compile(r"<(?:\S+?\.)?(\w+) object at 0x[0-9a-fA-F]+>")

SEARCHED_STATES_MAX: Final = 200_000
"""The most states that `find_run` visits."""


@dataclass(frozen=True)
class Behavior:
    """A sequence of n states, and the n - 1 steps between them."""

    states: tuple[Any, ...]
    steps: tuple[SpecStep, ...]

    @classmethod
    def from_links(cls, reached_by: Mapping[Any, tuple[Any, SpecStep] | None], last: Any) -> Behavior:
        """Return the run to `last`, given the state and step by which each state was reached, or None for the first."""
        states, steps = [last], []
        while (link := reached_by[states[-1]]) is not None:
            states.append(link[0])
            steps.append(link[1])
        return cls(tuple(reversed(states)), tuple(reversed(steps)))

    def then(self, step: SpecStep, state: Any) -> Behavior:
        """Return the run with one more step."""
        return Behavior((*self.states, state), (*self.steps, step))


class NotReproducible(Exception):
    """No step leads to a state that one led to before. The argument is the run up to that step."""


def reconstruct_run(rules: Rules, keys: Iterable[Any], key: Callable[[Any], Any]) -> Behavior:
    """Reconstruct the run through the states with these keys, starting at an initial state.

    If several steps lead to the next state, the one defined first in the protocol is used.

    Raises:
        NotReproducible: The protocol is not deterministic.
    """
    first, *wanted = keys
    states = [next((state for state in rules.initial_states if key(state) == first), rules.initial)]
    steps: list[SpecStep] = []
    for each in wanted:
        found = next(((step, after) for step, after in rules.steps(states[-1]) if key(after) == each), None)
        if found is None:
            raise NotReproducible(Behavior(tuple(states), tuple(steps)))
        steps.append(found[0])
        states.append(found[1])
    return Behavior(tuple(states), tuple(steps))


def find_run(rules: Rules, target: Any) -> Behavior | None:
    """Return a shortest run to the state `target`, or None if it is not among the first `SEARCHED_STATES_MAX`."""
    reached_by: dict[Any, tuple[Any, SpecStep] | None] = dict.fromkeys(rules.initial_states)
    waiting = list(reached_by)
    for state in waiting:  # the list grows during iteration
        if target in reached_by or len(waiting) > SEARCHED_STATES_MAX:
            break
        for step, after in rules.steps(state) if rules.within is None or rules.within(state) else ():
            if after not in reached_by:
                reached_by[after] = state, step
                waiting.append(after)
            if after == target:
                break
    return Behavior.from_links(reached_by, target) if target in reached_by else None


def is_a_run(rules: Rules, run: Behavior) -> bool:
    """Verify against the protocol that every step of `run` is enabled and leads to the next state."""
    actions = {action.name: action.rule for action in rules.actions}
    transitions: Sequence[tuple[Any, SpecStep, Any]] = list(zip(run.states, run.steps, run.states[1:], strict=False))
    is_well_formed = len(run.states) == len(run.steps) + 1 and run.states[0] in rules.initial_states
    return is_well_formed and all(
        actions[step.action](before, *step.chosen) == after for before, step, after in transitions
    )


def format_run(run: Behavior, *, show_initial: bool = False, first_index: int = 0) -> list[str]:
    """Return a line for each step, followed by the changes that it made. `show_initial` adds the first state."""
    lines = []
    if show_initial:
        lines += _wrap(f"{0:>4}  initial state: {format_value(run.states[0])}", 8)
    for number, (step, before, after) in enumerate(zip(run.steps, run.states, run.states[1:], strict=False), 1):
        lines += _wrap(f"{number:>4}  {step}", 8)
        lines += format_changes(before, after, first_index=first_index)
    return lines


def format_changes(before: Any, after: Any, *, first_index: int = 0) -> list[str]:
    """Return the indented lines for the differences between two states."""
    return [line for each in changes(before, after, first_index=first_index) for line in _wrap(f"{'':10}{each}", 12)]


def without_addresses(text: str) -> str:
    """Remove the memory addresses of objects from a text, because they differ between processes."""
    return _ADDRESS.sub(r"<\1>", text)


def _wrap(line: str, indent: int) -> list[str]:
    return wrap(without_addresses(line), WIDTH, subsequent_indent=" " * indent)
