"""The suite `transactions` accepts correct stores at their own level, and finds their bugs."""

from __future__ import annotations

from dataclasses import replace

import pytest
from naive_transactions import READ_COMMITTED, TWO_PHASE, WITHOUT_READ_LOCKS
from suite_checks import assert_upheld, claims_of, refutes, verdicts

from upheld import Refuted, UsageError
from upheld.claims.conformance.catalog import suite_named
from upheld.claims.conformance.transactions.commitment import CommitsUnanimously
from upheld.claims.conformance.transactions.in_doubt import EVERY
from upheld.claims.sharding.transactions import REFERENCE
from upheld.conformance import Result, TransactClient
from upheld.harness.randomness import SeededRng, stream
from upheld.harness.simulator.run import run_plan
from upheld.harness.swarm import generate_plan
from upheld.histories.trace import Note
from upheld.impl.node import Context, Invocation, RecordingOutbox

SUITE = "transactions"


@pytest.mark.parametrize("target", [TWO_PHASE, WITHOUT_READ_LOCKS, REFERENCE], ids=["strict", "weak", "reference"])
@pytest.mark.slow
def test_a_correct_store_is_not_refuted(target):
    assert_upheld(SUITE, target, range(2))


@pytest.mark.parametrize(
    ("target", "mutant", "claim"),
    [
        (TWO_PHASE, "locks-only-writes", "isolation"),
        (TWO_PHASE, "forgets-commits", "ac1"),
        (TWO_PHASE, "never-inquires", "ac5"),
        (TWO_PHASE, "never-inquires", "commits_uncontended"),
        (READ_COMMITTED, "forgets-commits", "all_or_nothing"),
        (TWO_PHASE, "cannot-upgrade-locks", "commits_uncontended"),
        (TWO_PHASE, "aborts-after-commit", "all_or_nothing"),
        (REFERENCE, "ignores-one-vote", "ac3"),
        (REFERENCE, "aborts-anyway", "ac4"),
    ],
)
@pytest.mark.sampled
def test_a_planted_bug_is_found(target, mutant, claim):
    assert refutes(SUITE, target, mutant, claim, range(40))


@pytest.mark.slow
def test_a_conflict_right_after_a_restart_exposes_lost_locks():
    seeds = range(EVERY - 1, 3 * EVERY, EVERY)
    assert refutes(SUITE, TWO_PHASE, "forgets-read-locks", "isolation", seeds)
    assert_upheld(SUITE, TWO_PHASE, seeds[:1], nodes=3)


@pytest.mark.parametrize("result", [None, (), (("r", 2, 5),), (("w", 1, 5),), (("r", 1),), (7,)])
def test_the_client_rejects_a_result_with_other_steps(result):
    client = TransactClient(Context("c0", ("n1",), None, SeededRng(stream(0, "client"))))
    client.on_invoke(Invocation("txn", argument=(("r", 1, None),)), RecordingOutbox())
    with pytest.raises(ValueError, match="the same steps"):
        client.on_message("n1", Result(1, result), RecordingOutbox())


def test_an_abort_after_faults_is_explained_as_such():
    found = verdicts(SUITE, TWO_PHASE, range(6), mutant="cannot-upgrade-locks", only="commits_uncontended")
    assert {verdict.anomaly.explanation[0] for _, verdict in found if isinstance(verdict, Refuted)} == {
        "A transaction that ran alone and without faults did not commit (conflict):",
        "A transaction that ran alone after the recovery from faults did not commit (conflict):",
    }


@pytest.mark.parametrize(("earlier", "expected"), [(["yes"], "and later votes no"), ([], "without a prior yes vote")])
def test_a_second_vote_is_not_explained_as_a_missing_one(earlier, expected):
    events = [*(("n2", "prepared", vote) for vote in earlier), ("n1", "concluded", "commit"), ("n2", "prepared", "no")]
    notes = [Note(time=time, node=node, kind=kind, facts=("t", word)) for time, (node, kind, word) in enumerate(events)]
    *_, anomaly = map(CommitsUnanimously().observe, notes)
    assert expected in anomaly.explanation[0]


def test_ac4_needs_the_vote_timeout():
    assert "vote_ns" in claims_of(SUITE, replace(TWO_PHASE, settings={}))["ac4"].not_applicable


def test_an_unknown_level_is_an_error():
    with pytest.raises(UsageError, match="snapshot"):
        claims_of(SUITE, replace(TWO_PHASE, settings={"isolation": "snapshots"}))


@pytest.mark.parametrize(("mutants", "spans_shards"), [((), True), (("one-shard",), False)])
def test_the_white_box_tier_needs_a_commit_across_shards(mutants, spans_shards):
    system, (*_, claim) = suite_named(SUITE).build("tested", TWO_PHASE)
    plan = generate_plan(system, workload=claim.by.workload, profile="calm", seed=1, mutants=mutants)
    (feature,) = claim.features
    assert bool(feature.uses(run_plan(plan, system).evidence)) == spans_shards
