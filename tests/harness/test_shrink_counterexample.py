"""A service's failure shrinks straight to its counterexample, and its crash keeps its trigger."""

from importlib import import_module

import pytest
from msgspec.structs import replace

from upheld import run_plan
from upheld.harness.plan import Fault, Occurrence, PlannedOperation
from upheld.harness.shrinking.counterexample import (
    keep_counterexample,
    keep_counterexample_and_trigger,
    keep_one_trigger,
)
from upheld.harness.shrinking.failure import Failure
from upheld.harness.shrinking.services import SERVICE_STRATEGIES, THOROUGH_SERVICE_STRATEGIES, use_observed_fault_times
from upheld.harness.shrinking.shrink import shrink
from upheld.impl.node import MS

toys = import_module("toys")

ADDING = tuple(PlannedOperation(at % 2, at * 20 * MS, "add", argument=at, node="n1") for at in range(1, 21))
NEEDED = (ADDING[2], ADDING[17])
PAUSE = Fault(fault="pause", at_ns=10 * MS, undo_after_ns=MS, nodes=("n2",))


def crash_at_sync(k):
    return Fault(fault="crash", on=Occurrence("n1", "sync", k), after_ns=MS, undo_after_ns=0)


PLAN = toys.plan_of(PAUSE, crash_at_sync(7), operations=ADDING)


def reproduce(plan):
    """Fail if both needed operations have completed, and a triggered fault has begun."""
    run = run_plan(plan, toys.COUNTERS)
    arguments = [each.argument for each in NEEDED]
    found = [each for each in run.evidence.history.operations if each.argument in arguments and each.completed_ns]
    if len(found) < len(NEEDED) or not any(plan.faults[at].on for at in run.began_ns):
        return None
    return Failure(run, found[-1].completed_ns, counterexample=frozenset(each.invocation for each in found))


@pytest.mark.parametrize("skipped", [(), (PlannedOperation(1, 0, "release", undoes="acquire"),)])
def test_the_first_candidate_is_the_counterexample_with_one_crash(skipped):
    candidate = next(keep_counterexample_and_trigger(reproduce(replace(PLAN, operations=skipped + ADDING))))
    assert [each.argument for each in candidate.operations] == [each.argument for each in NEEDED]
    assert candidate.faults == (crash_at_sync(1),)


def test_the_counterexample_keeps_its_times_and_the_last_candidate_its_triggers():
    failure = reproduce(PLAN)
    first, *_, last = keep_counterexample(failure)
    assert first.operations == NEEDED
    assert [each.at_ns for each in first.faults] == list(failure.run.began_ns.values())
    assert (last.operations, last.faults) == (ADDING[:18], PLAN.faults)


def test_a_failure_without_operations_tries_its_last_crash_earlier():
    run = run_plan(PLAN, toys.COUNTERS)
    failure = Failure(run, run.ended_ns)
    assert not list(keep_counterexample_and_trigger(failure))
    assert [each.faults for each in keep_one_trigger(failure)] == [(crash_at_sync(1),), (crash_at_sync(2),)]


def test_only_an_early_trigger_is_kept():
    failure = reproduce(replace(PLAN, faults=(crash_at_sync(1), crash_at_sync(7))))
    early, late = next(use_observed_fault_times(failure)).faults
    assert early == crash_at_sync(1)
    assert (late.on, late.at_ns) == (None, failure.run.began_ns[1])


def test_a_small_plan_takes_few_replays():
    quick = shrink(reproduce(PLAN), reproduce, strategies=SERVICE_STRATEGIES)
    thorough = shrink(reproduce(PLAN), reproduce, strategies=THOROUGH_SERVICE_STRATEGIES)
    assert quick.plan.size == thorough.plan.size == (2, 1)
    assert quick.replays <= 30 < thorough.replays
