"""Traces of our own transactions are runs of two-phase commit, and those that break atomicity are not."""

from __future__ import annotations

from collections.abc import Iterable

import pytest

from upheld.checkers.traces.logs import notes
from upheld.checkers.traces.runs import check_logs
from upheld.checkers.verdict import Refuted, Verdict, verdict_name
from upheld.claims.sharding.transactions import SYSTEM
from upheld.harness.simulator.run import run_plan
from upheld.harness.swarm import generate_plan
from upheld.specs.maps.two_phase import MAP

MUTANTS = {
    "ignores-one-vote": 0,
    "decision-not-persisted": 1,
    "aborts-while-prepared": 0,
    "acknowledges-before-sync": 0,
    "vote-not-persisted": 17,
    "votes-on-copies": 0,
}
"""Mutants that break atomicity, each with a seed that shows it."""


def verdicts(seeds: Iterable[int], *mutants: str) -> list[Verdict]:
    plans = [generate_plan(SYSTEM, workload="transactions", seed=seed, mutants=mutants) for seed in seeds]
    return [check_logs(MAP, {"trace": notes(run_plan(plan, SYSTEM).evidence.trace)}) for plan in plans]


@pytest.mark.slow
def test_traces_of_the_reference_are_runs_of_the_protocol() -> None:
    found = verdicts(range(10))
    assert list(map(verdict_name, found)) == ["upheld"] * 10
    assert found[0].evidence["runs"] > 1


def test_the_logs_of_the_nodes_may_be_apart() -> None:
    """The coordinator of a transaction says who takes part, so that its log has to come first."""
    plan = generate_plan(SYSTEM, workload="transactions", seed=3)
    events = [event for event in notes(run_plan(plan, SYSTEM).evidence.trace) if event.get("transaction")]
    first = next(event["transaction"] for event in events if event["kind"] == "enlisted")
    of_one = [event for event in events if event["transaction"] == first]
    logs = {
        node: [event for event in of_one if event["node"] == node] for node in dict.fromkeys(e["node"] for e in of_one)
    }
    assert len(logs) > 1
    assert verdict_name(check_logs(MAP, logs)) == "upheld"


@pytest.mark.parametrize("mutant", MUTANTS)
def test_traces_of_a_mutant_are_not(mutant: str) -> None:
    (verdict,) = verdicts([MUTANTS[mutant]], mutant)
    assert isinstance(verdict, Refuted)
    assert verdict.anomaly.explanation[0].startswith("In run n")


@pytest.mark.long
def test_no_trace_of_many_is_rejected() -> None:
    assert set(map(verdict_name, verdicts(range(500)))) == {"upheld"}
