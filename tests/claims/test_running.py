"""The public functions that take a system accept its name, and explain a wrong argument."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

import pytest
from hypothesis import given, settings

from upheld import Plan, Trials, UsageError, generate_plan, run_plan
from upheld.claims.cap import feed
from upheld.harness import swarm
from upheld.testing.contracts.nodes import check_node
from upheld.testing.strategies import plans

COUNTER = Path(__file__).parent / "systems.py"
PLAN = Plan(system="feed")


def test_a_name_gives_the_plan_of_the_object_with_the_first_workload() -> None:
    workload = next(iter(feed.SYSTEM.variant("reference").workloads))
    assert generate_plan("feed") == swarm.generate_plan(feed.SYSTEM, workload=workload, seed=0)


def test_the_faults_may_be_named_as_for_the_strategy() -> None:
    assert generate_plan("feed", faults=["crash", "loss"]) == generate_plan("feed", profile="crash,loss")


def test_the_system_of_a_run_may_be_a_name_an_object_or_that_of_the_plan() -> None:
    plan = generate_plan("feed", nodes=1, profile="calm")
    assert run_plan(plan, "feed").digest == run_plan(plan, feed.SYSTEM).digest == run_plan(plan).digest


@settings(max_examples=2)
@given(plans(COUNTER))
def test_plans_are_drawn_for_a_file(plan: Plan) -> None:
    assert not run_plan(plan, COUNTER).findings


@pytest.mark.slow
def test_the_node_contract_takes_a_system() -> None:
    check_node("feed")


def test_trials_take_the_system_for_its_name() -> None:
    assert Trials(print, system=feed.SYSTEM, workload="", faults="calm").system == "feed"


@pytest.mark.parametrize(
    ("call", "message"),
    [
        pytest.param(lambda: run_plan("feed", PLAN), "the plan comes first", id="swapped"),
        pytest.param(lambda: run_plan("feed"), "expected a plan, got 'feed'; .*generate_plan", id="no plan"),
        pytest.param(lambda: run_plan({}, "feed"), r"type dict; build one with upheld\.Plan", id="dict"),
        pytest.param(lambda: run_plan(Path("plan.json"), "feed"), "read_plan", id="path"),
        pytest.param(lambda: run_plan(PLAN, "bank"), "for system 'feed', not 'bank'", id="other system"),
        pytest.param(lambda: run_plan(Plan(system="mine")), "'mine' is not built in; pass it", id="own system"),
        pytest.param(lambda: run_plan(Plan(system=feed.SYSTEM)), "holds the name", id="system in a plan"),
        pytest.param(lambda: generate_plan(dict), "expected a system, got the class dict", id="class"),
        pytest.param(lambda: generate_plan("feed", workload="x"), "no workload 'x'; it has", id="workload"),
        pytest.param(lambda: generate_plan("feed", mutants="absent"), "no mutant 'absent'", id="one mutant"),
        pytest.param(lambda: generate_plan("feed", profile=None), '"calm" for none, got None', id="faults"),
        pytest.param(lambda: generate_plan("feed", seed="1"), "seed must be an integer", id="seed"),
        pytest.param(lambda: generate_plan("feed", nodes=["n1"]), "the number of nodes", id="nodes"),
    ],
)
def test_a_wrong_argument_is_explained(call: Callable[[], object], message: str) -> None:
    with pytest.raises(UsageError, match=message):
        call()
