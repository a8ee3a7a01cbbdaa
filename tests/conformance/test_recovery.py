"""A store that stops serving any one of its actions passes no key-value suite."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import msgspec
import pytest
from naive_available import GOSSIP
from naive_shards import HANDOVER
from naive_stores import CAS_PAXOS, DYNAMO, SYNCHRONOUS
from paper_raft import PAPER, REJECTS
from suite_checks import verdicts

from upheld import Refuted, Upheld, generate_plan, run_plan
from upheld.claims.conformance.catalog import suite_named
from upheld.conformance import MS, Implementation

STORES = {
    "linearizable-store": (CAS_PAXOS, "available_after_heal", "Get Put Delete Cas"),
    "primary-backup": (SYNCHRONOUS, "available_after_heal", "Get Put Delete Cas GetLocal"),
    "quorum-store": (DYNAMO, "available_after_heal", "Get Put Delete"),
    "available-store": (GOSSIP, "recovers", "Get Put"),
    "sharded-store": (HANDOVER, "recovers", "ShardGet ShardPut MoveShard"),
    "raft": (PAPER, "available_with_majority", "Get Put Delete Cas"),
    "multi-paxos": (PAPER, "available_with_majority", "Get Put Delete Cas"),
}


def ignoring(store: Implementation, request: str) -> Implementation:
    """Return the store with nodes that ignore one kind of request once they have run for a while."""

    class Ignores(store.nodes):
        def __init__(self, context: Any) -> None:
            super().__init__(context)
            self.read_clock = context.clock.monotonic_ns
            self.stops_ns = self.read_clock() + 300 * MS

        def on_message(self, sender: str, message: Any, out: Any) -> None:
            if type(message).__name__ != request or self.read_clock() < self.stops_ns:
                super().on_message(sender, message, out)

    return replace(store, nodes=Ignores, mutants=())


@pytest.mark.sampled
@pytest.mark.parametrize(("suite", "ignored"), [(name, each) for name in STORES for each in STORES[name][2].split()])
def test_a_store_that_stops_serving_an_action_is_refuted(suite: str, ignored: str) -> None:
    store, claim, _ = STORES[suite]
    found = verdicts(suite, ignoring(store, ignored), range(5), nodes=3, only=claim)
    anomaly = next(verdict.anomaly for _, verdict in found if isinstance(verdict, Refuted))
    assert anomaly.operations[0].action.replace("-", "") == ignored.replace("Shard", "").lower()


@pytest.mark.sampled
@pytest.mark.parametrize("suite", STORES)
def test_a_store_that_serves_every_action_is_upheld(suite: str) -> None:
    store, claim, _ = STORES[suite]
    found = verdicts(suite, ignoring(store, ""), range(2), nodes=3, only=claim)
    assert {type(verdict) for _, verdict in found} == {Upheld}


def test_followers_may_refuse_every_probe() -> None:
    store = replace(REJECTS, features=["cas", "delete"])
    found = verdicts("raft", store, range(2), nodes=3, only="available_with_majority")
    assert {type(verdict) for _, verdict in found} == {Upheld}


@pytest.mark.parametrize("suite", ["linearizable-store", "raft"])
def test_a_plan_is_held_only_to_its_own_probes(suite: str) -> None:
    store, claim, _ = STORES[suite]
    system, claims = suite_named(suite).build("tested", ignoring(store, "Cas"))
    by = next(each.by for each in claims if each.id.endswith(claim))
    plan = generate_plan(system, seed=0, nodes=3, workload=by.workload, profile="calm")
    late = msgspec.structs.replace(plan.operations[-1], action="cas", key="x", argument=(1, 2))
    older = (*(each for each in plan.operations if each.action != "cas"), late, late)
    assert isinstance(by.checker(run_plan(msgspec.structs.replace(plan, operations=older), system).evidence), Upheld)
