"""Traces of our own Raft are runs of the election that the paper describes, and those of a Raft that is broken there are not."""

from __future__ import annotations

from collections.abc import Iterable

import pytest

from upheld.checkers.traces import trace_verdict, validate
from upheld.checkers.traces.logs import notes
from upheld.checkers.traces.mapping import open_log
from upheld.checkers.verdict import verdict_name
from upheld.claims.consensus.raft import SYSTEM
from upheld.harness.simulator.run import run_plan
from upheld.harness.swarm import generate_plan
from upheld.histories.errors import UsageError
from upheld.specs.maps.raft_elections import MAP, RaftElections

RUNS = 200
MUTANTS = {
    ("votes-twice",): 1,
    ("vote-not-persisted",): 0,
    ("counts-a-stale-grant", "without-pre-vote"): 12,
}
"""Election mutants, each with a seed that shows it."""


def verdicts(seeds: Iterable[int], *mutants: str, profile: str = "crash,partition,loss") -> list[str]:
    found = []
    for seed in seeds:
        plan = generate_plan(SYSTEM, workload="key-value", seed=seed, mutants=mutants, profile=profile)
        found.append(
            verdict_name(trace_verdict(validate(*open_log(MAP, notes(run_plan(plan, SYSTEM).evidence.trace)))))
        )
    return found


@pytest.mark.slow
@pytest.mark.parametrize("profile", ["crash,partition,loss", "crashes", "nodes"])
@pytest.mark.sampled
def test_traces_of_the_reference_are_runs_of_the_protocol(profile: str) -> None:
    assert verdicts(range(6), profile=profile) == ["upheld"] * 6


@pytest.mark.parametrize("mutants", MUTANTS, ids="+".join)
def test_traces_of_a_mutant_are_not(mutants: tuple[str, ...]) -> None:
    assert verdicts([MUTANTS[mutants]], *mutants) == ["refuted"]


def test_the_map_refuses_the_trace_of_a_node_that_joined_in_a_sentence() -> None:
    events = [{"kind": "term", "node": "n4", "term": 2}]
    with pytest.raises(UsageError, match="n4 joined the cluster later"):
        list(RaftElections(["n1", "n2", "n3"]).read(events))


@pytest.mark.long
@pytest.mark.parametrize("profile", ["crash,partition,loss", "crashes", "nodes", "lossy", "clocks"])
def test_no_trace_of_many_is_rejected(profile: str) -> None:
    assert verdicts(range(RUNS), profile=profile) == ["upheld"] * RUNS
