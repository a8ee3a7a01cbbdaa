"""A short state machine for each property upholds a store that has it, and refutes the next weaker store."""

from __future__ import annotations

import pytest
from hypothesis import Phase, settings
from hypothesis.stateful import rule
from hypothesis.strategies import permutations, sampled_from
from script_stores import CausalStore, EagerGossip, Island, SingleCopy

from upheld.testing import ClusterMachine, any_node

pytestmark = pytest.mark.slow

UNSHRUNK = settings(stateful_step_count=20, derandomize=True, database=None, phases=[Phase.generate])


class Linearizable(ClusterMachine):
    suite = "linearizable-store"
    checks = "linearizable"

    @rule(node=any_node)
    def put(self, node):
        self.call("put", "x", self.unique(), at=node)

    @rule(node=any_node)
    def get(self, node):
        self.call("get", "x", at=node)


class Causal(ClusterMachine):
    suite = "available-store"
    checks = "causal"

    @rule(node=any_node, key=sampled_from(["x", "y"]), keys=permutations(["x", "y"]))
    def put_and_read_everywhere(self, node, key, keys):
        self.call("put", key, self.unique(), at=node)
        for reader in self.cluster.running:
            for each in keys:
                self.call("get", each, at=reader)


class Convergent(ClusterMachine):
    suite = "available-store"
    checks = "eventual"

    @rule(node=any_node)
    def put(self, node):
        self.call("put", "x", self.unique(), at=node)


@pytest.mark.parametrize(
    ("machine", "correct", "weaker"),
    [(Linearizable, SingleCopy, CausalStore), (Causal, CausalStore, EagerGossip), (Convergent, EagerGossip, Island)],
)
def test_a_machine_separates_a_store_from_the_next_weaker_one(machine, correct, weaker) -> None:
    type("Correct", (machine,), {"system": correct}).run(settings(UNSHRUNK, max_examples=10))
    with pytest.raises(AssertionError, match=f"(?m)^refuted: {machine.checks}"):
        type("Weaker", (machine,), {"system": weaker}).run(settings(UNSHRUNK, max_examples=500))
