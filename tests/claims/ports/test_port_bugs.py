"""The stored run of each bug of the guide shows that bug: the port fails it, and passes once that bug is fixed."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from hashlib import sha256
from typing import Any

import port_fixes as fixes
import pytest

from upheld.checkers.verdict import Refuted, Upheld
from upheld.claims.claim import Trials
from upheld.claims.groups import CORPUS
from upheld.claims.registry import open_registry
from upheld.claims.sharding.cache import check_uniformity
from upheld.harness.plan import Plan, read_plan
from upheld.harness.simulator.run import Run, run_plan
from upheld.impl.sequential import SequentialClient
from upheld.impl.sharding.cache.as_written import hash_func

REGISTRY = open_registry()

FIXES: dict[str, Sequence[type[Any]]] = {
    "as-written-bank.recovers": fixes.LOCKS_NODES,
    "as-written-bank.all_or_none": fixes.LOCKS_NODES,
    "as-written-bank.nonnegative": [fixes.RejectsNegativeAmounts],
    "as-written-feed.read_your_writes": fixes.APPENDS_TO_NODE,
    "as-meant-feed.converges": [fixes.ReplicatesPosts],
    "as-written-raft.durable": [fixes.AcknowledgesAfterCommit],
    "as-written-raft.linearizable": [fixes.ReadsAtLeader],
    "as-written-raft.apply_in_order": [fixes.CommitsOnce],
    "as-written-raft.at_most_once": [fixes.CommitsOnce],
    "as-written-raft.election_safety": [fixes.IgnoresOldVotes],
    "as-written-raft.leader_only_writes": [fixes.IgnoresOldVotes],
    "as-written-raft.leader_completeness": [fixes.IgnoresOldVotes],
    "as-written-consensus.agreement": [fixes.IgnoresOldVotes],
    "as-written-cap.single_node_ca": [fixes.WinsAlone],
    "as-written-raft.available_with_majority": [fixes.WinsAlone],
    "as-written-catalog.update_missing": [fixes.RejectsUnknownProducts],
    "as-written-catalog.converges": [fixes.IgnoresOlderProducts],
    "as-written-replication.reads_distributed": [fixes.RotatesSlaves],
    "as-written-profiles.converges": [fixes.ResolvesEqualVersions],
    "as-written-cache.lru": [fixes.RefreshesOnRead],
    "as-written-cache.update_evicts_nothing": [fixes.EvictsOnlyForNewKeys],
    "as-written-cache.coherent": [fixes.EvictsOnlyForNewKeys],
}
"""By corpus entry, the classes that replace the port's nodes or client."""

UNDECIDED_WHEN_FIXED = ("as-meant-feed.converges", "as-written-raft.leader_completeness")
"""Their fixed runs give the checker too little evidence, so each has its own test."""


def read_entry(name: str) -> Plan:
    (path,) = CORPUS.glob(f"*/refuted/{name}.plan.json")
    return read_plan(path)


def run_port(plan: Plan, replacements: Sequence[type[Any]] = ()) -> Run:
    system = REGISTRY.system(plan.system)
    variant = system.variant(plan.variant)
    for each in replacements:
        is_client = issubclass(each, SequentialClient)
        variant = replace(variant, client=each) if is_client else replace(variant, nodes=each)
    return run_plan(plan, replace(system, variants={**system.variants, plan.variant: variant}))


@pytest.mark.parametrize("name", [name for name in FIXES if name not in UNDECIDED_WHEN_FIXED])
def test_a_stored_failure_passes_once_its_bug_is_fixed(name: str) -> None:
    plan = read_entry(name)
    trials = REGISTRY.claim(*plan.claims).by
    assert isinstance(trials, Trials)
    assert isinstance(trials.checker(run_port(plan).evidence), Refuted)

    fixed = run_port(plan, FIXES[name])
    assert not fixed.errors
    assert isinstance(trials.checker(fixed.evidence), Upheld)


@pytest.mark.parametrize("name", [*FIXES, "as-written-catalog.prefix", "as-written-chat.causal_order"])
def test_a_stored_failure_needs_only_delays_and_partitions(name: str) -> None:
    plan = read_entry(name)
    assert {each.fault for each in plan.faults} <= {"partition"}
    assert not plan.forsaken
    assert not any(link.loss or link.duplicate for link in plan.links.values())
    assert all(each.delay_ns is not None and each.copies == 1 for each in plan.deliveries.values())


def test_the_stored_post_reaches_the_first_node_once_it_is_replicated() -> None:
    name = "as-meant-feed.converges"
    for replacements, expected in (((), ()), (FIXES[name], ("hello",))):
        post, *_, read = run_port(read_entry(name), replacements).evidence.history.operations
        assert (post.node, read.node, read.result) == ("n2", "n1", expected)


def test_the_leader_with_an_incomplete_log_is_elected_only_by_old_votes() -> None:
    name = "as-written-raft.leader_completeness"
    for replacements, expected in (((), ["n2", "n1"]), (FIXES[name], ["n2"])):
        trace = run_port(read_entry(name), replacements).evidence.trace
        assert [note.node for note in trace.of_kind("leads")] == expected


def test_the_stored_update_of_an_unknown_product_panics() -> None:
    (error,) = run_port(read_entry("as-written-catalog.update_missing")).errors
    assert "NoneType" in error.message


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("bank.recovers", '-> fail "system inconsistent, rejecting transaction"'),
        ("bank.recovers", 'process 1: transfer({"from":"a","to":"c","amount":6})'),
        ("catalog.update_missing", "c0 crashes: TypeError"),
        ("replication.reads_distributed", "n2 served 12 of 12 operations, n1 none, n3 none."),
    ],
)
def test_the_counterexample_shows_the_bug(name, expected):
    verdict = REGISTRY.claim(name).by.checker(run_port(read_entry(f"as-written-{name}")).evidence)
    assert expected in str(verdict.anomaly)


def test_keys_spread_evenly_once_the_hash_is_not_a_sum() -> None:
    """`cache.even` examines the hash function, so it has no run."""

    def place_by_digest(key: str, shards: Sequence[str]) -> str:
        return shards[int.from_bytes(sha256(key.encode()).digest()) % len(shards)]

    verdict = check_uniformity(hash_func)
    assert isinstance(verdict, Refuted)
    assert "Each of 64 shards should get about 16 of 1,000 keys (sequential: user:0" in str(verdict.anomaly)
    assert isinstance(check_uniformity(place_by_digest), Upheld)
