"""The plans near a saved failure, and the budget and verdict of their search."""

from __future__ import annotations

import dataclasses
from itertools import islice, repeat
from pathlib import Path

import pytest
from msgspec.structs import replace

from upheld import Anomaly, Budget, Refuted, Undecided, Upheld
from upheld.checkers.verdict import Verdict
from upheld.claims.groups import CORPUS
from upheld.claims.nearby import _Search, depends_on_times, group_of
from upheld.claims.registry import open_registry
from upheld.harness.campaigns.nearby import (
    Attempt,
    SearchBudget,
    name_nearby_run,
    overall_verdict,
    search_nearby,
    variations,
)
from upheld.harness.plan import Fault, Phases, Plan, PlannedOperation, read_plan
from upheld.harness.shrinking.failure import recovery_ns
from upheld.harness.simulator.checks import check_plan

PLAN = Plan(system="any")
PASS, FAIL = Upheld(), Refuted(Anomaly("wrong", ("It is wrong.",)))
OPEN, VACUOUS = Undecided("a step limit"), Undecided("nothing to check", is_vacuous=True)


def fault_order(plan: Plan) -> list[int]:
    """Return the starts and ends of the timed faults, as their ranks in time."""
    timed = [each for each in plan.faults if each.at_ns is not None]
    times = [at for each in timed for at in (each.at_ns, each.at_ns + (each.undo_after_ns or 0))]
    return [sorted(set(times)).index(at) for at in times]


@pytest.mark.slow
def test_variations_are_valid_and_keep_the_faults_and_the_recovery() -> None:
    registry = open_registry()
    for plan in map(read_plan, sorted(CORPUS.glob("*/refuted/*.plan.json"))):
        for varied in islice(variations(plan), 8):
            check_plan(varied, registry.system(plan.system))
            assert replace(varied, expect=plan.expect) != plan
            assert [(each.fault, each.nodes) for each in varied.faults] == [(e.fault, e.nodes) for e in plan.faults]
            assert fault_order(varied) == fault_order(plan)
            assert recovery_ns(varied) == recovery_ns(plan)


@pytest.mark.parametrize(
    ("verdicts", "expected"),
    [
        pytest.param([PASS, VACUOUS, PASS], ("upheld", 3, 2), id="a vacuous run does not count"),
        pytest.param([VACUOUS] * 3, ("undecided", 3, 0), id="no run could have failed"),
        pytest.param([PASS, OPEN, PASS], ("undecided", 3, 2), id="an undecided run is no pass"),
        pytest.param([OPEN, FAIL], ("refuted", 2, 0), id="a failure ends the search"),
    ],
)
def test_the_verdict_of_a_search(verdicts: list[Verdict], expected: tuple[str, int, int]) -> None:
    remaining = iter(verdicts)
    result, _ = search_nearby([repeat(PLAN)], lambda plan: Attempt(plan, next(remaining), 1), SearchBudget(3, 100))
    assert (result.verdict, result.runs, result.passed) == expected


def test_the_search_near_a_nearby_failure_does_not_replace_it() -> None:
    first = name_nearby_run(Path("runs", "kv", "failure", "plan.json"))
    assert name_nearby_run(Path("runs", "kv", first, "plan.json")) != first


def test_families_share_the_budget_of_events() -> None:
    sizes: list[int] = []

    def attempt(plan: Plan) -> Attempt[Plan]:
        sizes.append(plan.nodes)
        return Attempt(plan, PASS, plan.nodes)

    search_nearby([repeat(replace(PLAN, nodes=size)) for size in (1, 10)], attempt, SearchBudget(200, 200))
    assert (sizes[0], sizes.count(10), sum(sizes)) == (1, 9, 200)


@pytest.mark.parametrize(("exact", "expected"), [(VACUOUS, "upheld"), (OPEN, "undecided")])
def test_nearby_passes_outweigh_only_a_vacuous_replay(exact: Verdict, expected: str) -> None:
    nearby, _ = search_nearby([repeat(PLAN)], lambda plan: Attempt(plan, PASS, 1), SearchBudget(1, 1))
    assert overall_verdict([exact], "undecided", nearby) == expected


@pytest.mark.slow
def test_a_refutation_with_a_majority_down_does_not_count_if_the_budget_is_a_minority() -> None:
    plan = read_plan(CORPUS / "raft-kv" / "refuted" / "votes-twice.plan.json")
    group = group_of(plan, plan.claims[0], open_registry())
    group = dataclasses.replace(group, system=dataclasses.replace(group.system, budget=Budget(crashed_max="minority")))
    search, end_ns = _Search(group, group.judge.run(plan), None), plan.phases.end_ns
    crash = Fault(fault="crash", at_ns=end_ns, nodes=("n1", "n2"))
    assert isinstance(search.attempt(plan).verdict, Refuted)
    assert search.attempt(replace(plan, faults=(crash,), phases=Phases(*[end_ns + 9] * 4))).verdict.is_vacuous


@pytest.mark.parametrize(("action", "expected"), [("acquire", {"kept"}), ("put", {"kept", "moved"})])
def test_the_variations_of_a_plan_with_a_lock_keep_its_times(action: str, expected: set[str]) -> None:
    operations = (PlannedOperation(0, 0, action), PlannedOperation(1, 200_000_000, action))
    plan = replace(PLAN, operations=operations, phases=Phases(*[300_000_000] * 4))
    varied = islice(variations(plan, keeps_times=depends_on_times(plan)), 30)
    assert {"kept" if each.operations == operations else "moved" for each in varied} == expected
