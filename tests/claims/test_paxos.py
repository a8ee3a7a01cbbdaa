"""Claims about Paxos: duels, snapshots, and when its claims are at risk."""

from __future__ import annotations

from collections.abc import Sequence

import pytest
from trace_tables import trace

from upheld.checkers.verdict import Refuted, Upheld
from upheld.claims.claim import Trials
from upheld.claims.consensus import multipaxos, paxos
from upheld.claims.consensus.paxos import (
    ballots_after_decision,
    ballots_after_heal,
    competing_proposers,
    crashes_of_acceptors,
)
from upheld.harness.simulator.run import run_plan
from upheld.harness.swarm import generate_plan
from upheld.histories.event import Event, Kind
from upheld.histories.evidence import Evidence
from upheld.histories.history import History

DUEL = next(claim for claim in paxos.CLAIMS if claim.id == "paxos.duel")


@pytest.mark.slow
def test_snapshots_are_made_and_installed() -> None:
    kinds = set[str]()
    for seed in range(40):
        plan = generate_plan(multipaxos.SYSTEM, workload="key-value", seed=seed)
        kinds |= {note.kind for note in run_plan(plan, multipaxos.SYSTEM).evidence.trace}
    assert {"compacted", "installed"} <= kinds


def duel(seed: int, *, back_off: bool) -> Evidence:
    assert isinstance(DUEL.by, Trials)
    plan = generate_plan(
        paxos.SYSTEM,
        workload=DUEL.by.workload,
        profile=DUEL.by.faults,
        seed=seed,
        nodes=3,
        settings={**DUEL.by.settings, "back_off": back_off},
    )
    return run_plan(plan, paxos.SYSTEM).evidence


@pytest.mark.slow
def test_two_proposers_duel_without_a_back_off_and_never_with_one() -> None:
    assert isinstance(DUEL.by, Trials)
    judge = DUEL.by.checker
    without = [judge(duel(seed, back_off=False)) for seed in range(10)]
    assert any(isinstance(verdict, Refuted) for verdict in without)
    backed_off = [judge(duel(seed, back_off=True)) for seed in range(10)]
    assert any(isinstance(verdict, Upheld) for verdict in backed_off)
    assert not any(isinstance(verdict, Refuted) for verdict in backed_off)


def evidence(text: str, events: Sequence[Event] = ()) -> Evidence:
    return Evidence(History.of_events(events), trace(text))


def test_rivals_are_those_who_promise_their_own_ballots() -> None:
    assert competing_proposers(evidence('n1 promised [1,"n1"]; n2 promised [1,"n1"]; n1 promised [2,"n1"]')) == 0
    assert competing_proposers(evidence('n1 promised [1,"n1"]; n2 promised [2,"n2"]; n3 promised [3,"n3"]')) == 2


def test_what_is_chosen_is_at_risk_from_ballots_that_begin_later() -> None:
    assert ballots_after_decision(evidence('n1 promised [1,"n1"]; n1 decided 1 a; n2 promised [1,"n1"]')) == 0
    assert ballots_after_decision(evidence('n1 promised [1,"n1"]; n1 decided 1 a; n2 promised [2,"n2"]')) == 1


def test_only_crashes_of_nodes_that_have_promised_something_count() -> None:
    assert crashes_of_acceptors(evidence('n1 crash f; n1 promised [1,"n2"]; n2 crash f; n1 crash f')) == 1


def test_termination_is_at_risk_where_a_ballot_begins_after_the_heal() -> None:
    heal = [Event(process="phases", kind=Kind.INFO, action="heal", time=2_000_000)]
    assert ballots_after_heal(evidence('n1 promised [1,"n1"]', heal)) == 0
    assert ballots_after_heal(evidence('n1 start; n2 promised [1,"n1"]; n1 promised [1,"n1"]', heal)) == 1
