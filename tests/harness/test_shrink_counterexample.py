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
from upheld.harness.shrinking.failure import Failure, Preconditions
from upheld.harness.shrinking.services import (
    SERVICE_STRATEGIES,
    THOROUGH_SERVICE_STRATEGIES,
    keep_race,
    shorten_counterexample,
    use_observed_fault_times,
)
from upheld.harness.shrinking.shrink import shrink
from upheld.impl.node import MS

toys = import_module("toys")

ADDING = tuple(PlannedOperation(at % 2, at * 20 * MS, "add", argument=at, node="n1") for at in range(1, 21))
NEEDED = (ADDING[2], ADDING[17])
PAUSE = Fault(fault="pause", at_ns=10 * MS, undo_after_ns=MS, nodes=("n2",))


def crash_at_sync(k, after_ns=MS):
    return Fault(fault="crash", on=Occurrence("n1", "sync", k), after_ns=after_ns, undo_after_ns=0)


PLAN = toys.plan_of(PAUSE, crash_at_sync(7), operations=ADDING)


def reproduce(plan):
    """Fail if both needed operations have completed, and a triggered fault has begun."""
    run = run_plan(plan, toys.COUNTERS)
    arguments = [each.argument for each in NEEDED]
    found = [each for each in run.evidence.history.operations if each.argument in arguments and each.completed_ns]
    if len(found) < len(NEEDED) or not any(plan.faults[at].on for at in run.began_ns):
        return None
    return Failure(run, found[-1].completed_ns, counterexample=frozenset(each.invocation for each in found))


def armed(plan):
    """Return the time and the count of the trigger of a plan's last fault."""
    fault = plan.faults[-1]
    return fault.armed_ns, fault.on.k


@pytest.mark.parametrize("skipped", [(), (PlannedOperation(1, 0, "release", undoes="acquire"),)])
def test_the_first_candidate_is_the_counterexample_with_the_crash_during_it(skipped):
    plan = replace(PLAN, operations=skipped + ADDING, faults=(PAUSE, crash_at_sync(3, after_ns=1)))
    run = run_plan(plan, toys.COUNTERS)
    found = [run.evidence.history.operations[at] for at in (2, -1)]
    failure = Failure(run, found[-1].completed_ns, counterexample=frozenset(each.invocation for each in found))
    candidate = next(keep_counterexample_and_trigger(failure))
    assert [each.argument for each in candidate.operations] == [3, 20]
    assert len(candidate.faults) == 1
    assert armed(candidate) == (candidate.operations[0].at_ns, 1)


def test_an_armed_trigger_fires_as_before_whichever_earlier_operations_remain():
    failure = reproduce(PLAN)
    *_, whole = keep_counterexample(failure)
    assert whole.operations == ADDING[:18]
    assert armed(whole) == (ADDING[6].at_ns, 1)
    for operations in (whole.operations, whole.operations[6:]):
        began_ns = run_plan(replace(whole, operations=operations), toys.COUNTERS).began_ns[1]
        assert abs(began_ns - failure.run.began_ns[1]) < 3 * MS


def test_a_failure_without_a_counterexample_tries_its_triggered_crash_alone():
    run = run_plan(PLAN, toys.COUNTERS)
    failure = Failure(run, run.ended_ns)
    assert not list(keep_counterexample_and_trigger(failure))
    (candidate,) = keep_one_trigger(failure)
    assert (len(candidate.faults), armed(candidate)) == (1, (ADDING[6].at_ns, 1))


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


def test_a_counterexample_with_all_earlier_operations_shrinks_without_polishing():
    def reproduce_with_all(plan):
        failure = reproduce(plan)
        if failure is None:
            return None
        everything = frozenset(each.invocation for each in failure.run.evidence.history.operations)
        return Failure(failure.run, failure.at_ns, counterexample=everything)

    plan = replace(PLAN, faults=(crash_at_sync(1),))
    shrunk = shrink(reproduce_with_all(plan), reproduce_with_all, strategies=SERVICE_STRATEGIES[:1])
    assert [each.argument for each in shrunk.plan.operations] == [each.argument for each in NEEDED]


def failure_with(operations, needed, **fields):
    run = run_plan(toys.plan_of(operations=operations), toys.COUNTERS)
    found = [each for each in run.evidence.history.operations if each.argument in needed]
    return Failure(run, run.ended_ns, counterexample=frozenset(each.invocation for each in found), **fields)


def test_an_operation_keeps_its_observed_time_when_the_one_that_delayed_it_is_removed():
    failure = failure_with(tuple(replace(each, client=0, at_ns=MS) for each in ADDING[:3]), needed=[3])
    last_ns = failure.run.evidence.history.operations[-1].invoked_ns
    assert last_ns > MS
    assert [each.operations[-1].at_ns for each in shorten_counterexample(failure)] == [last_ns, last_ns]


def test_a_failure_to_recover_keeps_its_failed_attempts():
    attempts = tuple(replace(each, timeout_ns=1) for each in ADDING[1:4])
    failure = failure_with((ADDING[0], *attempts), needed=[2, 3, 4], preconditions=Preconditions(recovery_ns=(MS, MS)))
    assert [each.operations for each in shorten_counterexample(failure)] == [attempts]


def test_the_calls_of_a_race_start_together_with_several_seeds():
    write = ADDING[1]
    rival = replace(ADDING[2], at_ns=write.at_ns + 1)
    candidates = list(keep_race(failure_with((ADDING[0], write, rival, ADDING[9]), needed=[1, 2, 10])))
    assert {each.operations for each in candidates} == {(write, replace(rival, at_ns=write.at_ns), ADDING[9])}
    assert len({each.seed for each in candidates}) > 1
    assert not list(keep_race(failure_with(ADDING[:4], needed=[1, 2, 4])))
