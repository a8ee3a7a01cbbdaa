"""Liveness bounds allow for the delays of the plan."""

from __future__ import annotations

import pytest

from upheld.checkers.runs.delays import Delays
from upheld.checkers.verdict import Refuted
from upheld.claims.claim import Trials
from upheld.claims.consensus.raft import CLAIMS, SYSTEM
from upheld.harness.plan import Delay, Fault, Link, Phases, Plan
from upheld.harness.simulator.run import run_plan
from upheld.harness.swarm import generate_plan
from upheld.harness.timing import plan_delays
from upheld.impl.node import MS


def delays(*faults: Fault, fifo: bool = False) -> Delays:
    link = Link(delay=Delay(shape="lognormal", min_ns=2 * MS, mean_ns=22 * MS, max_ns=500 * MS), fifo=fifo)
    return Delays(**plan_delays(Plan(system="", faults=faults, links={"*": link}, phases=Phases(heal_ns=1000))))


def test_the_slowest_message_sets_the_pace_of_a_fifo_link() -> None:
    assert 22 * MS < delays().link_ns < delays(fifo=True).link_ns <= 500 * MS


@pytest.mark.parametrize(
    ("fault", "lingering_ns"),
    [
        pytest.param(Fault(fault="delay", at_ns=0, amount_ns=300), 300, id="until the heal"),
        pytest.param(Fault(fault="delay", at_ns=0, undo_after_ns=900, amount_ns=300), 200, id="shortly before"),
        pytest.param(Fault(fault="disk-slow", at_ns=0, undo_after_ns=100, amount_ns=300), 0, id="long before"),
        pytest.param(Fault(fault="crash-loop", at_ns=0, amount_ns=300), 0, id="delays nothing"),
    ],
)
def test_a_delay_can_outlast_the_heal(fault: Fault, lingering_ns: int) -> None:
    assert delays(fault).lingering_ns == lingering_ns


def test_raft_is_not_refuted_on_a_link_that_is_slower_than_its_timeouts() -> None:
    plan = generate_plan(SYSTEM, workload="key-value", seed=76, nodes=2)
    evidence = run_plan(plan, SYSTEM).evidence
    for claim in CLAIMS:
        if claim.kind == "eventually" and isinstance(claim.by, Trials):
            assert not isinstance(claim.by.checker(evidence), Refuted), claim.id
