"""A failure is shrunk to a shortest behavior that fails by itself, or is reported as not reproducible."""

from __future__ import annotations

import runpy
from itertools import count
from pathlib import Path
from random import Random
from types import SimpleNamespace

import pytest

from upheld import Refuted, Undecided, Upheld
from upheld.harness.model_based.engine.run import Options, replay, run_behaviors
from upheld.harness.model_based.sources.python_source import PythonSource
from upheld.specs.protocols import rules_of

from .graphs import Table, Walker, random_table

JOBS = SimpleNamespace(**runpy.run_path(str(Path(__file__).parents[3] / "benchmarks" / "model_based.py")))
LOOPS = Table([(0, "a", 1), (1, "a", 0), (0, "b", 0), (1, "b", 1)])


def random_bug(table, seed):
    """Return a refusal of one transition, for three seeds in four only after some history."""
    rng = Random(seed)
    edges = sorted(table.reachable()[1])
    (where, label, _), (_, other, _) = rng.choices(edges, k=2)
    history = [
        lambda _: True,
        lambda run: other in run[:-1],
        lambda run: run[-2:-1] != [other] and len(run) > 3,
        lambda run: run.count(other) >= 2,
    ][seed % 4]
    return lambda state, run: (state, run[-1]) == (where, label) and history(run)


def shortest_by_brute_force(table, refuses):
    runs = [(state, []) for state in table.starts]
    for length in count(1):
        steps = [(state, [*run, label], to) for state, run in runs for label, to in table.by_state.get(state, ())]
        if any(refuses(state, run) for state, run, _ in steps):
            return length
        runs = [(to, run) for _, run, to in steps]
    raise AssertionError


@pytest.mark.parametrize(
    "seeds", [pytest.param(range(24), id="few"), pytest.param(range(24, 600), id="many", marks=pytest.mark.long)]
)
@pytest.mark.slow
def test_the_result_is_as_short_as_brute_force_finds(seeds) -> None:
    found = 0
    for seed in seeds:
        table = random_table(seed, states=8)
        refuses = random_bug(table, seed)
        options = Options(paths="cover" if seed % 8 < 4 else "random", behaviors=30, steps=30, shrink_steps=20_000)
        result = run_behaviors(table, Walker(table, refuses=refuses), options)
        assert result.counterexample or seed % 8
        if result.counterexample:
            found += 1
            assert len(result.counterexample.steps) - 1 == shortest_by_brute_force(table, refuses), seed
            assert isinstance(replay(result.counterexample, Walker(table, refuses=refuses)), Refuted)
            assert isinstance(replay(result.counterexample, Walker(table)), Upheld)
    assert found > len(seeds) / 2


@pytest.mark.parametrize(
    ("jobs", "states_min"),
    [pytest.param(2, 100, id="small"), pytest.param(4, 10_000, id="large", marks=pytest.mark.long)],
)
def test_the_paths_cover_the_job_queue_by_an_independent_count(jobs, states_min) -> None:
    rules, taken = rules_of(JOBS.JobQueue(jobs, 2)), set()

    class Recording(JOBS.Broker):
        def step(self, name, arguments):
            taken.add((as_state(self.report()), name, *arguments.values()))
            return super().step(name, arguments)

    def as_state(report):
        return JOBS.State(**{name: frozenset(each) if isinstance(each, set) else each for name, each in report.items()})

    verdict = run_behaviors(PythonSource(rules), Recording(jobs, 2)).verdict
    waiting, states, transitions = [rules.initial], {rules.initial}, set()
    while waiting:
        for step, after in rules.steps(state := waiting.pop()):
            transitions.add((state, step.action, *step.chosen))
            waiting += {after} - states
            states.add(after)
    assert isinstance(verdict, Upheld)
    assert taken == transitions
    assert (verdict.evidence["states"], verdict.evidence["transitions"]) == (len(states), len(transitions))
    assert len(states) >= states_min


@pytest.mark.parametrize("bug", JOBS.BUGS)
@pytest.mark.parametrize(
    ("size", "options"),
    [
        pytest.param((2, 1), Options(shrink_steps=3_000), id="small"),
        pytest.param((4, 2), Options(shrink_timeout_s=600), id="large", marks=pytest.mark.long),
    ],
)
@pytest.mark.sampled
def test_a_planted_bug_is_found_and_shrunk_to_a_shortest_run(bug, size, options) -> None:
    rules = rules_of(JOBS.JobQueue(*size))
    counterexample = run_behaviors(PythonSource(rules), JOBS.Broker(*size, bug), options).counterexample
    assert len(counterexample.steps) - 1 == JOBS.shortest_failure(rules, JOBS.Broker(*size, bug))
    assert isinstance(replay(counterexample, JOBS.Broker(*size, bug)), Refuted)
    assert isinstance(replay(counterexample, JOBS.Broker(*size)), Upheld)


@pytest.mark.parametrize(
    ("options", "is_shortest", "note"),
    [
        pytest.param({}, True, "no shorter behavior fails", id="proved"),
        pytest.param({"shrink_steps": 100}, False, "reached its step limit", id="few steps"),
        pytest.param({"shrink_timeout_s": 0}, False, "reached its time limit", id="no time"),
    ],
)
def test_the_result_says_whether_it_is_the_shortest(options, is_shortest, note) -> None:
    walker = Walker(LOOPS, refuses=lambda _, run: run.count("a") == 7)
    verdict = run_behaviors(LOOPS, walker, Options(paths="random", **options)).verdict
    assert isinstance(verdict, Refuted)
    assert verdict.evidence["is_shortest"] == is_shortest
    assert note in verdict.notes[0]


@pytest.mark.slow
def test_shrinking_in_a_small_graph_plays_few_steps() -> None:
    table = Table([(state, f"a{n}", state + (n == 0)) for state in range(12) for n in range(6)])
    walker = Walker(table, refuses=lambda state, _: state == 11)
    assert len(run_behaviors(table, walker).counterexample.steps) - 1 == 12
    assert sum(map(len, walker.runs)) < 50_000


def test_the_first_arguments_that_fail_are_shown() -> None:
    table = Table([(0, f"{action}{value}", 0) for action in "ab" for value in range(6)])
    walker = Walker(table, refuses=lambda _, run: run[-1][0] == "b" and run[-1][1] > "0" and f"a{run[-1][1]}" in run)
    steps = run_behaviors(table, walker, Options(paths="random", seed=3)).counterexample.steps
    assert [(step.action, *step.arguments["value"]) for step in steps[1:]] == [("a", "1"), ("b", "1")]


@pytest.mark.parametrize(
    ("fails", "expected", "text"),
    [
        pytest.param(lambda number, _: number == 3, Undecided, "failed once, and not in 20 replays", id="once"),
        pytest.param(lambda number, _: number >= 3, Undecided, "passed before it now fail too", id="leaked state"),
        pytest.param(lambda number, run: number % 3 == 0 and "b" in run, Refuted, "only sometimes", id="sometimes"),
    ],
)
def test_a_failure_that_depends_on_earlier_behaviors(fails, expected, text) -> None:
    walker = Walker(LOOPS)
    walker.refuses = lambda _, run: fails(len(walker.runs), run)
    result = run_behaviors(LOOPS, walker, Options(paths="random", steps=8))
    assert isinstance(result.verdict, expected)
    assert text in str(result.verdict)
    assert (result.counterexample is None) == (expected is Undecided)


def test_a_replay_that_takes_another_permitted_branch_is_undecided() -> None:
    table = Table([(0, "a", 1), (0, "a", 2), (1, "b", 3)])
    counterexample = run_behaviors(table, Walker(table, refuses=lambda _, run: "b" in run)).counterexample
    assert "another branch" in replay(counterexample, Walker(table, choose=max)).reason


def test_a_replay_needs_the_variables_that_the_failing_run_reported() -> None:
    walker = Walker(LOOPS, refuses=lambda _, run: "a" in run, reports=["shown"])
    counterexample = run_behaviors(LOOPS, walker).counterexample
    assert isinstance(replay(counterexample, Walker(LOOPS, reports=["shown"])), Upheld)
    assert "variable shown: never reported" in replay(counterexample, Walker(LOOPS, reports=["hidden"])).reason
