"""Shrinking ends at a limit on simulated work, after a minimum of replays, and always with the same result."""

from __future__ import annotations

from array import array
from dataclasses import replace
from importlib import import_module

import pytest

from upheld.checkers.verdict import Anomaly, Refuted, Upheld, Verdict
from upheld.harness.campaigns.properties import Property
from upheld.harness.campaigns.reproduction import Reproduction, ShrinkStep
from upheld.harness.campaigns.run_group import RunGroup
from upheld.harness.plan import Fault, Link, Phases, Plan, PlannedOperation
from upheld.harness.shrinking.budget import REPLAYS_MIN, Weights, WorkBudget
from upheld.harness.shrinking.failure import Failure
from upheld.harness.shrinking.services import SERVICE_STRATEGIES
from upheld.harness.shrinking.shrink import STRATEGIES, ShrinkResult, Strategy, shrink
from upheld.harness.shrinking.smaller import remove_operations
from upheld.harness.simulator.run import Run, run_plan
from upheld.histories.evidence import Evidence
from upheld.histories.history import HistoryBuilder
from upheld.impl.node import MS, SECOND

toys = import_module("toys")

SYSTEM = toys.system_of(toys.Counter)
EVIDENCE = Evidence(HistoryBuilder().build())
EVENTS = 10


def additions(count: int) -> tuple[PlannedOperation, ...]:
    return tuple(PlannedOperation(0, at * MS, "add", argument=1, node="n1") for at in range(count))


def shrink_needing_all(operations: int, limit: int, strategies: tuple[Strategy, ...] = STRATEGIES) -> ShrinkResult:
    """Shrink a failure that needs all of its operations, but not its lossy links. Each run has `EVENTS` events."""
    work = WorkBudget(limit=limit)

    def failure_of(plan: Plan) -> Failure:
        run = Run(plan=plan, evidence=EVIDENCE, digest="same", order=array("q", [0, 0] * EVENTS), fired={}, busy={})
        return Failure(run, SECOND - 1)

    def reproduce(plan: Plan) -> Failure | None:
        failure = failure_of(plan)
        work.charge(failure.run)
        return failure if len(plan.operations) == operations else None

    phases = Phases(*[SECOND] * 4)
    plan = Plan(system="toy", nodes=1, operations=additions(operations), links={"*": Link(loss=0.1)}, phases=phases)
    return shrink(failure_of(plan), reproduce, strategies=strategies, work=work)


@pytest.mark.parametrize(
    ("limit", "replays"),
    [
        pytest.param(0, REPLAYS_MIN, id="no work"),
        pytest.param(10 * EVENTS, REPLAYS_MIN, id="less work than the minimum needs"),
        pytest.param(70 * EVENTS, 70, id="more work"),
    ],
)
def test_rejected_candidates_spend_the_budget_down_to_the_minimum(limit: int, replays: int) -> None:
    result = shrink_needing_all(60, limit)
    assert result.replays == replays + 2  # two confirm the result
    assert not result.is_complete


def test_detours_leave_work_for_the_ordinary_passes() -> None:
    result = shrink_needing_all(4, 100 * EVENTS)
    assert not any(link.loss for link in result.plan.links.values())
    assert result.replays <= 100
    assert not result.is_complete


def test_a_service_gets_time_to_finish_after_the_budget_is_spent() -> None:
    spending = Strategy((remove_operations,), ())  # the passes for services need a history, which these runs lack
    result = shrink_needing_all(60, 0, (spending, *SERVICE_STRATEGIES))
    assert result.plan.phases.end_ns == SECOND - 1 + result.plan.client_timeout_ns
    assert not result.is_complete


def test_work_counts_events_starts_restarts_and_clients() -> None:
    crash = Fault(fault="crash", at_ns=300 * MS, undo_after_ns=MS, nodes=("n1",))
    run = run_plan(toys.plan_of(crash, operations=additions(2), nodes=3), SYSTEM)
    work = WorkBudget(Weights(event=2, start=10_000, client=1_000_000))
    work.charge(run)
    assert work.spent == 2 * run.event_count + 4 * 10_000 + 1_000_000


def has_many_operations(evidence: Evidence) -> Verdict:
    return Refuted(Anomaly("many", ("It has.",))) if len(evidence.history.operations) >= 20 else Upheld()


def minimize(origin: str = "", *, limits_work: bool = True) -> ShrinkStep:
    prop = Property(claim="counts", checker=has_many_operations)
    group = RunGroup(system=SYSTEM, variant="reference", workload="adding", profile="crashes", properties=(prop,))
    reproduction = Reproduction(
        judge=replace(group, origin=origin).judge, prop=prop, kind="many", limits_work=limits_work
    )
    *_, last = reproduction.minimize(toys.plan_of(operations=additions(24), nodes=1))
    return last


@pytest.fixture
def small_budget(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("upheld.harness.campaigns.reproduction.WORK_MAX", 2_000)
    monkeypatch.setattr("upheld.harness.campaigns.reproduction.REPLAYS_MAX", 40)
    monkeypatch.setattr("upheld.harness.shrinking.shrink.REPLAYS_MIN", 2)


@pytest.mark.usefixtures("small_budget")
def test_the_budget_ends_each_search_at_the_same_replay() -> None:
    first = minimize()
    second = minimize()
    assert 2 + 2 < first.result.replays < 40
    assert not first.is_complete
    assert (second.result.replays, second.result.run.digest) == (first.result.replays, first.result.run.digest)


@pytest.mark.slow
@pytest.mark.usefixtures("small_budget")
def test_built_in_systems_and_resumed_searches_have_no_limit_on_work() -> None:
    assert minimize("upheld.claims.consensus").result.replays == 40 + 2
    assert minimize(limits_work=False).result.replays == 40 + 2
