"""Recorded and random behaviors. Each is a chooser, which the player asks for one step at a time."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from random import Random

from ...randomness import stream
from ..sources.source import Transition
from .graph import Graph, States, Step
from .player import Chooser


def recorded_behavior(graph: Graph, transitions: Sequence[Transition]) -> Chooser:
    """Return a chooser that follows a recorded behavior until the implementation takes another permitted branch."""
    position = 0

    def choose(states: States) -> Step | None:
        nonlocal position
        if position == len(transitions) or (position and transitions[position - 1].target not in states):
            return None
        action, arguments, _ = transitions[position]
        position += 1
        return graph.step_with(action, arguments)

    return choose


def random_behaviors(graph: Graph, *, count: int, steps_max: int, seed: int) -> Iterator[Chooser]:
    """Yield choosers for `count` random behaviors, each of which depends only on the seed and on its number."""
    for number in range(count):
        rng = stream(seed, "behavior", str(number))
        yield _random_behavior(graph, steps_max, rng, is_weighted=number % 2 == 1)


def _random_behavior(graph: Graph, steps_max: int, rng: Random, *, is_weighted: bool) -> Chooser:
    """Choose an enabled action first and then its arguments, so that actions with many arguments do not dominate.

    A weighted behavior favors some actions throughout, as in swarm testing (Groce et al., 2012). It reaches states,
    such as a full queue, that a uniform choice between an action and its inverse hardly ever does.
    """
    weights: dict[str, float] = {}
    remaining = steps_max + 1  # with the start

    def choose(states: States) -> Step | None:
        nonlocal remaining
        if not remaining:
            return None
        remaining -= 1
        by_action: dict[str, list[Step]] = {}
        for step in graph.common_steps(states):
            by_action.setdefault(step.action, []).append(step)
        for action in by_action:
            if action not in weights:
                weights[action] = 4.0 ** rng.getrandbits(2) if is_weighted else 1.0
        if not by_action:
            return None
        (steps,) = rng.choices(list(by_action.values()), [weights[action] for action in by_action])
        return steps[int(rng.random() * len(steps))]

    return choose
