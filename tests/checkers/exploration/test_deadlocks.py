"""Deadlocks, several initial states and random simulation agree with the definitions on random graphs."""

from __future__ import annotations

import sys
from random import Random

import pytest

from upheld.checkers.exploration import Simulation, explore, invariant_verdict, simulate, with_refinement_check
from upheld.checkers.exploration.run import is_a_run
from upheld.checkers.verdict import Refuted, Undecided, Upheld
from upheld.specs.protocols import action, final_states, invariant, rules_of
from upheld.specs.protocols.registry import specification

pytestmark = pytest.mark.filterwarnings("ignore:This process .* is multi-threaded")


class RandomGraph:
    letters = ("a", "b", "c")

    def __init__(self, seed: int, size: int = 10) -> None:
        rng, self.size = Random(seed), size
        self.edges = [{each: rng.randrange(size) for each in "abc" if rng.random() < 0.5} for _ in range(size)]
        self.starts = [0, *rng.choices(range(size), k=rng.randrange(size // 3 + 1))]
        self.wrong = set(rng.sample(range(size), seed % 2))
        self.outside = set(rng.sample(range(1, size), rng.randrange(3))) - {min(self.starts)}
        self.final = set(rng.sample(range(size), 3))

    def initial_states(self) -> list[int]:
        return self.starts

    @action("letters")
    def go(self, state: int, letter: str) -> int | None:
        return self.edges[state].get(letter)

    @invariant
    def right(self, state: int) -> bool:
        return state not in self.wrong

    def within(self, state: int) -> bool:
        return state not in self.outside

    @final_states
    def is_final(self, state: int) -> bool:
        return state in self.final

    def distances(self) -> dict[int, int]:
        found = dict.fromkeys(self.starts, 0)
        for steps in range(self.size):
            for state in [each for each, away in found.items() if away == steps and each not in self.outside]:
                for after in self.edges[state].values():
                    found.setdefault(after, steps + 1)
        return found

    def deadlocks(self) -> set[int]:
        return {each for each in self.distances() if not self.edges[each]} - self.outside - self.final


@pytest.mark.slow
def test_the_search_agrees_with_the_definitions() -> None:
    for seed in range(200):
        graph = RandomGraph(seed)
        rules, away, deadlocks = rules_of(graph), graph.distances(), graph.deadlocks()
        allowed, strict = explore(rules, deadlock=False), explore(rules, fingerprints=seed % 3 == 0)
        wrong, inside = graph.wrong & set(away), set(away) - graph.outside
        assert (allowed.run is not None, strict.run is not None) == (bool(wrong), bool(wrong | deadlocks)), seed
        for result in filter(lambda each: each.run, (allowed, strict)):
            assert result.run is not None
            targets = deadlocks if result.is_deadlocked else wrong
            assert is_a_run(rules, result.run)
            assert result.run.states[-1] in targets
            assert len(result.run.steps) == min(away[each] for each in targets)
        if not wrong:
            afters = [after for each in inside for after in graph.edges[each].values()]
            assert (allowed.states, allowed.depth) == (len(inside), 1 + max(away[each] for each in inside))
            assert allowed.generated == len(set(graph.starts)) + len(afters)
            assert (allowed.deadlocks, allowed.cut_off) == (
                len(deadlocks),
                sum(map(graph.outside.__contains__, afters)),
            )


@pytest.mark.slow
def test_a_simulation_finds_what_the_search_finds() -> None:
    for seed in range(60):
        graph = RandomGraph(seed, 6)
        rules, targets = rules_of(graph), (graph.wrong & set(graph.distances())) | graph.deadlocks()
        result = simulate(rules, Simulation(runs=60, depth=12, seed=seed))
        assert (result.run is not None) == bool(targets), seed
        if result.run is not None:
            assert is_a_run(rules, result.run)
            assert result.run.states[-1] in targets
            assert len(set(result.run.states)) == len(result.run.states)
            assert graph.outside.isdisjoint(result.run.states[:-1])


@pytest.mark.parametrize("deadlock", [False, True])
def test_several_processes_count_the_same(*, deadlock: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys.modules[explore.__module__], "SHARE_MIN", 4)
    rules = rules_of(RandomGraph(2, 120))
    assert explore(rules, jobs=2, deadlock=deadlock) == explore(rules, deadlock=deadlock)


@pytest.mark.parametrize(("starts", "is_refuted"), [([1], False), ([1, 2], False), ([1, 3], True)])
def test_every_initial_state_must_refine_one_of_the_abstraction(starts: list[int], *, is_refuted: bool) -> None:
    class Refining(RandomGraph):
        abstraction = RandomGraph(0)

        def view(self, state: int) -> int:
            return state

        def canonical(self, state: int) -> int:
            return state + 0

    graph = Refining(0)
    graph.starts, graph.abstraction.starts = starts, [0, 1, 2]
    graph.outside = graph.abstraction.outside = set()
    assert (explore(with_refinement_check(rules_of(graph)), symmetric=True).run is not None) == is_refuted


def test_a_simulation_repeats_and_shortens_its_counterexample() -> None:
    rules = rules_of(specification("two-phase").build("commits-early", {"managers": 4}))
    result, shortest = simulate(rules, Simulation(seed=3)), explore(rules).run
    assert result == simulate(rules, Simulation(seed=3))
    assert isinstance(invariant_verdict(rules, result), Refuted)
    assert result.run is not None
    assert shortest is not None
    assert len(result.run.steps) == len(shortest.steps)


def test_a_simulation_that_finds_nothing_is_undecided_unless_accepted() -> None:
    rules = rules_of(specification("two-phase").build())
    many, few = simulate(rules, Simulation(runs=200)), simulate(rules, Simulation(runs=1, depth=1))
    assert isinstance(invariant_verdict(rules, many), Undecided)
    assert isinstance(invariant_verdict(rules, many, accept=["unvisited"]), Upheld)
    assert isinstance(invariant_verdict(rules, few, accept=["unvisited"]), Undecided)
    assert simulate(rules, Simulation(runs=None), timeout_s=0.02).cut_short == ""
    assert "timed out" in simulate(rules, Simulation(runs=10**9), timeout_s=0.02).cut_short
