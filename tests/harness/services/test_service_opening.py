"""A service plays the opening of its model alone, and its pass names the calls that it left out."""

from itertools import pairwise
from pathlib import Path

import pytest
from service_plans import draw_plan

from upheld import Refuted, Upheld, run_plan
from upheld.claims.services.loading import service_module
from upheld.harness.services.campaign.tactics import planner_of

pytestmark = pytest.mark.slow

FILE = Path(__file__).parent / "programs" / "sized_objects.py"


@pytest.mark.parametrize(("prefix", "expected"), [("", Upheld), ("WRONG_", Refuted)])
@pytest.mark.parametrize("name", ["CACHE", "QUEUE", "BLOCKING_QUEUE", "SEMAPHORE", "BLOCKING_SEMAPHORE", "LOCK"])
def test_one_opening_tells_an_object_from_its_faulty_twin(name, prefix, expected):
    module = service_module(f"{FILE}:{prefix}{name}")
    plan = draw_plan(module.SYSTEM, workload="service", profile="delay", seed=19)
    verdict = module.CLAIMS[0].by.checker(run_plan(plan, module.SYSTEM).evidence)
    assert isinstance(verdict, expected), verdict


@pytest.mark.parametrize("seed", [9, 29, 1239])
def test_other_calls_and_faults_follow_the_opening(seed):
    system = service_module(f"{FILE}:STORE").SYSTEM
    calls = planner_of(system).opening.calls
    plan = draw_plan(system, workload="service", profile="delay,partition,pause", seed=seed, is_calibrated=False)
    operations = list(run_plan(plan, system).evidence.history.operations)
    opening = operations[: len(calls)]
    later = operations[len(calls) :]

    assert [(each.session, each.argument) for each in opening] == [(client, call.argument) for client, call in calls]
    assert all(first.precedes(second) for first, second in pairwise([*opening, later[0]]))
    assert min(fault.at_ns for fault in plan.faults) > opening[-1].completed_ns
    assert {each.argument for each in opening} & {each.argument for each in later} == {None}


def test_one_success_ends_the_final_reads_of_a_key_that_only_the_opening_wrote():
    system = service_module(f"{FILE}:STORE").SYSTEM
    plan = draw_plan(system, workload="service", profile="delay", seed=19)
    operations = run_plan(plan, system).evidence.history.operations
    planned = [each for each in plan.operations if each.key == "f1" and each.at_ns >= plan.phases.final_ns]
    invoked = [each for each in operations if each.key == "f1" and each.invoked_ns >= plan.phases.final_ns]
    assert (len(planned), len(invoked)) == (3, 1)


@pytest.mark.parametrize(
    ("name", "remedy"),
    [("STORE", "add them to the service's `actions`"), ("OWN_WORKLOAD", "extend the service's `workload`")],
)
def test_a_pass_names_the_actions_that_were_left_out(name, remedy, upheld):
    result = upheld("run", f"{FILE}:{name}", "--runs", 1, "--faults", "calm", "--jobs", 1)
    assert result.status == 0, result
    assert f"actions not called: append, cas, delete; {remedy}" in result.out


def test_a_pass_names_unchecked_results_and_an_omitted_action_can_be_accepted(upheld):
    options = ("--runs", 1, "--seed", 9, "--faults", "calm", "--jobs", 1, "--accept", "action:cas")
    result = upheld("run", f"{FILE}:POPPING", *options)
    assert result.status == 0, result
    assert "not checked: field delete.result" in result.out
    assert "has no effect" not in result.err
