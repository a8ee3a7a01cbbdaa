"""Every kind of liveness property and fairness agrees with its definition on random graphs."""

from __future__ import annotations

import random
from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass
from itertools import combinations, product
from typing import Any

import pytest

from upheld.checkers.exploration import check_goals
from upheld.checkers.verdict import Refuted, Undecided, Upheld
from upheld.specs.protocols import (
    action,
    eventually,
    eventually_always,
    eventually_once,
    rules_of,
    strong_fairness,
    weak_fairness,
)

Step = tuple[Any, ...]
STEPS: list[Step] = [*product("a", (0, 1)), *product("b", (0, 1), (0, 1)), ("c",)]

# Each way to declare fairness: the arguments of the decorator, and the sets of steps that it makes fair.
CONDITIONS: list[tuple[tuple[str, ...], Any, list[list[Step]]]] = [
    ((), (), [STEPS]),
    (("a",), (), [[each for each in STEPS if each[0] == "a"]]),
    (("b", "c"), (), [[each for each in STEPS if each[0] != "a"]]),
    ((), "process", [[each for each in STEPS if each[1:2] == (process,)] for process in (0, 1)]),
    (("b",), "value", [[("b", 0, value), ("b", 1, value)] for value in (0, 1)]),
    (("b",), ("value", "process"), [[each] for each in STEPS if each[0] == "b"]),
    ((), lambda step: sum(step.chosen) or None, [[each for each in STEPS if sum(each[1:]) == n] for n in (1, 2)]),
]
FORMULAS = ("recurs", "follows", "once", "settles", "settles_after")


@dataclass
class Model:
    """A random graph with its fairness and predicates."""

    size: int
    edges: dict[int, dict[Step, int]]
    initial: set[int]
    goal: list[set[int]]
    trigger: list[set[int]]
    each_choice: dict[str, Any]
    conditions: list[tuple[str, int]]

    @property
    def fair_sets(self) -> list[tuple[str, list[Step]]]:
        single = [(self.each_choice[step[0]], [step]) for step in STEPS if self.each_choice[step[0]]]
        return single + [(kind, steps) for kind, index in self.conditions for steps in CONDITIONS[index][2]]


def random_model(seed: int) -> Model:
    rng = random.Random(seed)
    size, density = rng.randint(2, 6), rng.choice((0.15, 0.3, 0.5))

    def subset(share: float) -> set[int]:
        return {state for state in range(size) if rng.random() < share}

    return Model(
        size=size,
        edges={state: {step: rng.randrange(size) for step in STEPS if rng.random() < density} for state in range(size)},
        initial={0} | subset(0.2),
        goal=[subset(0.4), subset(0.7)],
        trigger=[subset(0.4), subset(0.4)],
        each_choice={name: rng.choice(("", "", "weak", "strong")) for name in "abc"},
        conditions=[(rng.choice(("weak", "strong")), rng.randrange(len(CONDITIONS))) for _ in range(rng.randint(0, 3))],
    )


def protocol_of(model: Model, limit: int) -> Any:
    class Walk:
        bits = (0, 1)
        values = (0, 1)

        def initial_states(self) -> set[int]:
            return model.initial

        def within(self, state: int) -> bool:
            return state < limit

        @action("bits", fair=model.each_choice["a"])
        def a(self, state: int, process: int) -> int | None:
            return model.edges[state].get(("a", process))

        @action("bits", "values", fair=model.each_choice["b"])
        def b(self, state: int, process: int, value: int) -> int | None:
            return model.edges[state].get(("b", process, value))

        @action(fair=model.each_choice["c"])
        def c(self, state: int) -> int | None:
            return model.edges[state].get(("c",))

        def asked(self, state: int, index: int) -> bool:
            return state in model.trigger[index]

        @eventually("bits")
        def recurs(self, state: int, index: int) -> bool:
            return state in model.goal[index]

        @eventually("bits", after="asked")
        def follows(self, state: int, index: int) -> bool:
            return state in model.goal[index]

        @eventually_once("bits")
        def once(self, state: int, index: int) -> bool:
            return state in model.goal[index]

        @eventually_always("bits")
        def settles(self, state: int, index: int) -> bool:
            return state in model.goal[index]

        @eventually_always("bits", after="asked")
        def settles_after(self, state: int, index: int) -> bool:
            return state in model.goal[index]

    for kind, index in model.conditions:
        actions, per, _ = CONDITIONS[index]
        (weak_fairness if kind == "weak" else strong_fairness)(*actions, per=per)(Walk)
    return Walk()


def reach(model: Model, sources: Iterable[int], part: set[int]) -> set[int]:
    found = set(sources) & part
    for _ in range(model.size):
        found |= {after for state in found for after in model.edges[state].values()} & part
    return found


def fair_loops(model: Model, states: set[int]) -> list[set[int]]:
    """Return every set of states that can be the infinitely visited states of a fair run."""

    def is_fair(loop: set[int], kind: str, steps: list[Step]) -> bool:
        moves = [{model.edges[state].get(step, state) for step in steps} - {state} for state in loop]
        return any(each & loop for each in moves) or not (all if kind == "weak" else any)(moves)

    subsets = (set(each) for size in range(len(states)) for each in combinations(sorted(states), size + 1))
    return [
        loop
        for loop in subsets
        if all(reach(model, [state], loop) == loop for state in loop)
        and all(is_fair(loop, kind, steps) for kind, steps in model.fair_sets)
    ]


def violated(model: Model, limit: int) -> dict[str, bool]:
    """Return whether a fair run of states below `limit` violates each property."""
    states = reach(model, model.initial, set(range(limit)))
    loops, results = fair_loops(model, states), {}
    for index, (goal, trigger) in enumerate(zip(model.goal, model.trigger, strict=True)):
        results |= {
            f"recurs({index})": any(not loop & goal for loop in loops),
            f"follows({index})": any(map(reach(model, trigger, states - goal).issuperset, loops)),
            f"once({index})": any(map(reach(model, model.initial, states - goal).issuperset, loops)),
            f"settles({index})": any(loop - goal for loop in loops),
            f"settles_after({index})": any(loop - goal and loop <= reach(model, trigger, states) for loop in loops),
        }
    return results


SEEDS = [pytest.param(range(120), id="quick"), pytest.param(range(120, 8000), id="thorough", marks=pytest.mark.long)]


@pytest.mark.parametrize("seeds", SEEDS)
@pytest.mark.slow
def test_verdicts_agree_with_the_definition(seeds: range) -> None:
    seen = Counter[tuple[str, type]]()
    for seed in seeds:
        model = random_model(seed)
        expected = violated(model, model.size)
        states = reach(model, model.initial, set(range(model.size)))
        is_static = all(after == state for state in states for after in model.edges[state].values())
        for name, verdict, _ in check_goals(rules_of(protocol_of(model, model.size))):
            is_untriggered = name.startswith(("follows", "settles_after")) and not states & model.trigger[int(name[-2])]
            kind = Refuted if expected[name] else Undecided if is_untriggered or is_static else Upheld
            assert isinstance(verdict, kind), (seed, name)
            seen[name.partition("(")[0], kind] += 1
    assert all(seen[name, kind] >= len(seeds) // 10 for name in FORMULAS for kind in (Upheld, Refuted))


@pytest.mark.parametrize("seeds", SEEDS)
@pytest.mark.slow
def test_bounds_refute_only_by_runs_within_them_and_uphold_only_what_is_decided(seeds: range) -> None:
    for seed in seeds:
        model = random_model(seed)
        inside, unbounded = violated(model, model.size - 1), violated(model, model.size)
        for name, verdict, _ in check_goals(rules_of(protocol_of(model, model.size - 1))):
            assert isinstance(verdict, Refuted) == inside[name], (seed, name)
            assert unbounded[name] or not inside[name], (seed, name)
            if name.startswith("once") and isinstance(verdict, Upheld) and model.size - 1 not in model.initial:
                assert not unbounded[name], (seed, name)
