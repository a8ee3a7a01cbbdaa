"""The suite `sharded-store` accepts correct stores, finds their bugs, and needs a shard that has moved."""

from __future__ import annotations

import pytest
from naive_shards import DELAYED_MOVES, HANDOVER
from suite_checks import assert_upheld, refutes

from upheld.claims.conformance.catalog import suite_named
from upheld.claims.sharding.directory import REFERENCE
from upheld.harness.simulator.run import run_plan
from upheld.harness.swarm import generate_plan

SUITE = "sharded-store"


@pytest.mark.parametrize("target", [HANDOVER, REFERENCE], ids=["handover", "reference"])
@pytest.mark.slow
def test_a_correct_store_is_not_refuted(target):
    assert_upheld(SUITE, target, range(2))


@pytest.mark.slow
def test_a_partition_may_delay_a_move_beyond_the_recovery_time():
    assert_upheld(SUITE, DELAYED_MOVES, range(15, 20), only="recovers")


@pytest.mark.parametrize(
    ("target", "mutant", "claim"),
    [
        (HANDOVER, "moves-one-key", "move_loses_nothing"),
        (HANDOVER, "accepts-old-offers", "one_owner"),
        (HANDOVER, "does-not-resume", "recovers"),
        (HANDOVER, "undoes-moves", "recovers"),
        (HANDOVER, "ignores-moves", "moves_take_effect"),
        (HANDOVER, "waits-for-first-node", "fault_isolation"),
        (REFERENCE, "moves-without-fence", "one_owner"),
    ],
)
@pytest.mark.sampled
def test_a_planted_bug_is_found(target, mutant, claim):
    assert refutes(SUITE, target, mutant, claim, range(60))


@pytest.mark.parametrize(("mutants", "is_at_risk"), [((), True), (("ignores-moves",), False)])
def test_a_run_counts_only_if_data_has_moved(mutants, is_at_risk):
    system, (claim, *_) = suite_named(SUITE).build("tested", HANDOVER)
    plan = generate_plan(system, workload=claim.by.workload, profile="calm", seed=1, mutants=mutants)
    assert bool(claim.antecedent(run_plan(plan, system).evidence)) == is_at_risk
