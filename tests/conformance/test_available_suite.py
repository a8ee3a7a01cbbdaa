"""The suite `available-store` accepts correct stores, and finds their bugs and the guarantees that they lack."""

from __future__ import annotations

from dataclasses import replace

import pytest
from msgspec import structs
from naive_available import GOSSIP
from suite_checks import assert_upheld, claims_of, refutes

from upheld import Refuted, Undecided, UsageError
from upheld.claims.conformance.available.workload import MANY_KEYS, Sessions
from upheld.claims.conformance.catalog import suite_named
from upheld.claims.replication.profiles import REFERENCE
from upheld.harness.shrinking.failure import find_pinned_phases
from upheld.harness.swarm import generate_plan
from upheld.histories.event import Event, Kind
from upheld.histories.evidence import Evidence
from upheld.histories.history import History
from upheld.histories.trace import Trace

SUITE = "available-store"
FOLLOWING = replace(GOSSIP, features=("monotonic-reads", "writes-follow-reads"))


@pytest.mark.parametrize("target", [GOSSIP, REFERENCE], ids=["gossip", "reference"])
@pytest.mark.slow
def test_a_correct_store_is_not_refuted(target):
    assert_upheld(SUITE, target, range(2))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("target", "mutant", "claim"),
    [
        (GOSSIP, "keeps-own-on-ties", "converges"),
        (GOSSIP, "gossips-one-batch", "converges"),
        (GOSSIP, "never-syncs", "durable"),
        (GOSSIP, "never-syncs", "read_your_writes"),
        (GOSSIP, "never-syncs", "monotonic_reads"),
        (GOSSIP, "pushes-single-writes", "monotonic_writes"),
        (FOLLOWING, "pushes-single-writes", "writes_follow_reads"),
        (FOLLOWING, "prefers-last-nodes", "writes_follow_reads"),
        (GOSSIP, "waits-for-majority", "available"),
        (REFERENCE, "first-only", "any_primary_writes"),
    ],
)
@pytest.mark.sampled
def test_a_planted_bug_is_found(target, mutant, claim):
    assert refutes(SUITE, target, mutant, claim, range(60))


def test_a_repair_of_many_keys_gets_more_time_without_partitions_too():
    suite = suite_named(SUITE)
    system, _ = suite.build("tested", suite.prepare(GOSSIP))
    workload = claims_of(SUITE, GOSSIP)["converges"].by.workload
    plans = [generate_plan(system, seed=seed, workload=workload) for seed in range(30)]
    plan = next(plan for plan in plans if not any(each.key in MANY_KEYS for each in plan.operations))
    many = (*plan.operations, *(structs.replace(plan.operations[0], key=key) for key in MANY_KEYS))
    adjusted = Sessions().adjust(structs.replace(plan, operations=many), ["crash", "loss"])
    assert adjusted.phases.final_ns > plan.phases.final_ns
    assert adjusted.faults == plan.faults


@pytest.mark.parametrize(("node", "expected"), [("n1", Refuted), ("n2", Undecided)])
def test_a_client_that_moves_refutes_no_guarantee(node, expected):
    events = [
        Event(process=0, kind=Kind.INVOKE, action="put", key="x", value=1, node="n1"),
        Event(process=0, kind=Kind.OK, action="put", key="x", node="n1"),
        Event(process=0, kind=Kind.INVOKE, action="get", key="x", node=node),
        Event(process=0, kind=Kind.OK, action="get", key="x", value=None, node=node),
    ]
    evidence = Evidence(History.of_events(events), Trace(()))
    assert isinstance(claims_of(SUITE, GOSSIP)["read_your_writes"].by.checker(evidence), expected)


def test_the_plans_keep_each_client_at_one_node():
    suite = suite_named(SUITE)
    system, _ = suite.build("tested", suite.prepare(GOSSIP))
    workload = claims_of(SUITE, GOSSIP)["read_your_writes"].by.workload
    for seed in range(10):
        assert "all" in find_pinned_phases(generate_plan(system, seed=seed, workload=workload))


def test_a_guarantee_that_no_client_could_observe_is_an_error():
    with pytest.raises(UsageError, match="monotonic-reads"):
        claims_of(SUITE, replace(GOSSIP, features=("monotonic-writes",)))
