"""The generated behaviors cover what the verdict says, and never refute a correct implementation."""

from __future__ import annotations

from collections import Counter
from random import Random

import pytest

from upheld import Refuted, Undecided, Upheld
from upheld.harness.model_based.engine.run import Options, run_behaviors

from .graphs import Table, Walker, random_table

SEEDS = [pytest.param(range(40), id="few"), pytest.param(range(40, 600), id="many", marks=pytest.mark.long)]


@pytest.mark.parametrize("seeds", SEEDS)
@pytest.mark.parametrize("outcomes", [1, 3])
def test_the_cover_takes_every_transition_that_the_implementation_chooses(seeds, outcomes) -> None:
    for seed in seeds:
        table = random_table(seed, outcomes=outcomes)
        walker = Walker(table)
        verdict = run_behaviors(table, walker, Options(accept=["unchanged"])).verdict  # some graphs only loop
        states, edges = table.reachable(lambda targets: [min(targets)])
        assert isinstance(verdict, Upheld), seed
        assert walker.taken == edges
        counts = [verdict.evidence[name] for name in ("states", "transitions", "states_total", "transitions_total")]
        assert counts == [len(states), len(edges), *map(len, table.reachable())]
        assert verdict.evidence["steps"] == sum(map(len, walker.runs))
        assert ("untaken" in {entry.name for entry in verdict.coverage}) == (counts[1] < counts[3])


@pytest.mark.sampled
@pytest.mark.parametrize("seeds", SEEDS)
@pytest.mark.parametrize("paths", ["cover", "random"])
@pytest.mark.parametrize("modulus", [1, 3, 100], ids=["nothing is shown", "a part is shown", "all is shown"])
def test_any_permitted_outcome_is_accepted_and_only_what_was_taken_counts(seeds, paths, modulus) -> None:
    for seed in seeds[:: 3 if len(seeds) < 100 else 1]:
        table = random_table(seed + seed // 3, outcomes=2, modulus=modulus)
        walker = Walker(table, choose=Random(seed).choice, reports=["shown"])
        verdict = run_behaviors(table, walker, Options(paths=paths, behaviors=5, steps=10, ignore=["hidden"])).verdict
        assert not isinstance(verdict, Refuted), seed
        assert verdict.evidence["transitions"] <= len(walker.taken)
        assert verdict.evidence["transitions"] == len(walker.taken) or modulus < 100
        assert isinstance(verdict, Upheld) or paths == "random" or modulus < 100
        if paths == "cover" and modulus == 100 and "missed" not in {entry.name for entry in verdict.coverage}:
            reached = {*table.starts, *(target for _, _, target in walker.taken)}
            assert {edge[:2] for edge in walker.taken} == {edge[:2] for edge in table.edges if edge[0] in reached}


def test_a_later_report_tells_which_outcome_was_taken() -> None:
    table = Table([(0, "a", 1), (0, "a", 11), (1, "b", 2), (11, "b", 3)], modulus=10)
    verdict = run_behaviors(table, Walker(table, choose=max, reports=["shown"]), Options(ignore=["hidden"])).verdict
    assert isinstance(verdict, Upheld)
    assert (verdict.evidence["states"], verdict.evidence["transitions"]) == (3, 2)


def test_a_step_that_only_some_candidates_allow_is_not_played() -> None:
    table = Table([(0, "a", 1), (0, "a", 11), (11, "b", 3)], modulus=10)
    verdict = run_behaviors(table, Walker(table, reports=["shown"]), Options(ignore=["hidden"])).verdict
    assert isinstance(verdict, Undecided)
    assert "step unplayed" in verdict.reason


def test_the_cover_returns_to_a_state_that_only_one_history_reaches() -> None:
    table = Table([(0, "a", 0), (0, "b", 1), (0, "b", 2), *((2, f"c{each}", 3) for each in range(5))])
    walker = Walker(table)
    walker.choose = lambda targets: max(targets) if "a" in walker.runs[-1] else min(targets)
    assert isinstance(run_behaviors(table, walker).verdict, Upheld)
    assert walker.taken >= set(table.edges[2:])


@pytest.mark.parametrize(
    ("edges", "steps_max"),
    [
        pytest.param([(each, "a", each + 1) for each in range(3000)], 4000, id="chain"),
        pytest.param([(0, f"a{each}", each + 1) for each in range(300)], 300, id="star"),
        pytest.param(
            [(each, a, (each + d) % 500) for each in range(500) for a, d in [("a", 1), ("b", -1)]], 1500, id="ring"
        ),
        pytest.param([(each, f"a{way}", each + 1) for each in range(50) for way in range(4)], 200, id="parallel edges"),
    ],
)
def test_the_cover_needs_few_steps(edges, steps_max) -> None:
    table = Table(edges)
    verdict = run_behaviors(table, Walker(table)).verdict
    assert verdict.evidence["transitions"] == len(edges)
    assert verdict.evidence["steps"] <= steps_max


def test_random_behaviors_choose_the_action_first_and_depend_on_the_seed() -> None:
    table = Table([(0, "a", 0), *((0, f"b{each}", 0) for each in range(50))])
    walkers = [Walker(table) for _ in range(3)]
    for walker, seed in zip(walkers, [1, 1, 2], strict=True):
        run_behaviors(table, walker, Options(paths="random", behaviors=40, steps=10, seed=seed))
    assert walkers[0].runs == walkers[1].runs != walkers[2].runs
    assert 150 < Counter(label for run in walkers[0].runs for label in run)["a"] < 250
