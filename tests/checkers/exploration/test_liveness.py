"""What must come true comes true, unless there is a fair run in which it never does."""

from __future__ import annotations

from collections.abc import Mapping
from itertools import combinations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from upheld.checkers.exploration import build_graph, find_lasso, liveness_verdict
from upheld.checkers.exploration.lasso import is_counterexample
from upheld.checkers.verdict import Refuted, Upheld
from upheld.specs.protocols import action, eventually, rules_of
from upheld.specs.protocols.two_phase import State, TwoPhase

Edges = Mapping[int, Mapping[str, int]]
SIZE = 5
numbers = st.integers(0, SIZE - 1)
edges = st.fixed_dictionaries({each: st.dictionaries(st.sampled_from("wsf"), numbers) for each in range(SIZE)})


class Walk:
    """Goes from number to number by a step that is weakly fair, one that is strongly fair, and one that need not be taken."""

    def __init__(self, edges: Edges, begins: set[int], ends: set[int]) -> None:
        self.edges, self.begins, self.ends = edges, begins, ends

    def initial(self) -> int:
        return 0

    @action(fair="weak")
    def w(self, state: int) -> int | None:
        return self.edges[state].get("w")

    @action(fair="strong")
    def s(self, state: int) -> int | None:
        return self.edges[state].get("s")

    @action()
    def f(self, state: int) -> int | None:
        return self.edges[state].get("f")

    def has_begun(self, state: int) -> bool:
        return state in self.begins

    @eventually(after="has_begun")
    def ends_in_time(self, state: int) -> bool:
        return state in self.ends


def reached(edges: Edges, begins: set[int], part: set[int]) -> set[int]:
    found = begins & part
    for _ in range(SIZE):
        found |= {after for state in found for after in edges[state].values()} & part
    return found


def can_miss(walk: Walk) -> bool:
    """By definition: some states, each of which leads to each, can be gone round for ever, fairly and without the goal."""
    moves = {state: {name: after for name, after in out.items() if after != state} for state, out in walk.edges.items()}
    missing = set(range(SIZE)) - walk.ends
    late = reached(moves, reached(moves, {0}, set(range(SIZE))) & walk.begins, missing)
    circles = (set(each) for size in range(1, SIZE + 1) for each in combinations(sorted(late), size))
    return any(
        all(reached(moves, {state}, circle) == circle for state in circle)
        and is_fair("w", all, moves, circle)
        and is_fair("s", any, moves, circle)
        for circle in circles
    )


def is_fair(name: str, often: type[all | any], moves: Edges, circle: set[int]) -> bool:  # type: ignore[valid-type]
    taken = any(moves[state].get(name) in circle for state in circle)
    return taken or not often(name in moves[state] for state in circle)


@pytest.mark.slow
@given(edges, st.sets(numbers), st.sets(numbers))
def test_a_goal_is_missed_when_it_is_by_definition(edges: Edges, begins: set[int], ends: set[int]) -> None:
    walk = Walk(edges, begins, ends)
    rules = rules_of(walk)
    (goal,) = rules.goals
    lasso = find_lasso(rules, build_graph(rules), goal)
    assert (lasso is not None) == can_miss(walk)
    if lasso is not None:
        assert is_counterexample(rules, lasso, goal)


class Deaf(TwoPhase):
    """Managers need not ever listen when they are told to abort."""

    @action("managers")
    def abort(self, state: State, manager: int) -> State | None:
        return super().abort(state, manager)


def test_two_phase_commit_decides_as_long_as_managers_listen() -> None:
    for protocol, expected in ((TwoPhase(), Upheld), (Deaf(), Refuted)):
        rules = rules_of(protocol)
        graph = build_graph(rules)
        (goal,) = rules.goals
        verdict = liveness_verdict(goal, find_lasso(rules, graph, goal), len(graph.states))
        assert isinstance(verdict, expected)
        if isinstance(verdict, Refuted):
            assert verdict.anomaly.explanation[0] == (
                "A fair run violates the liveness property: Every resource manager eventually commits or aborts. After 4 steps the run stutters forever."
            )
