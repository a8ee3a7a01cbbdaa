"""A `ClusterMachine` whose rules use one key finds a write that overtakes its cause on another."""

from __future__ import annotations

from pathlib import Path

import pytest
from chain_stores import KEEPING, PROMISING, Relays, RepairsByKey, SendsOwnWrites
from hypothesis import Phase, seed, settings
from hypothesis.stateful import rule
from script_stores import CausalStore

from upheld import RefutedError, UndecidedError
from upheld.testing import ClusterMachine, any_node

pytestmark = pytest.mark.slow

SERVICES = Path(__file__).with_name("chain_stores.py")
UNSHRUNK = settings(stateful_step_count=12, derandomize=True, database=None, phases=[Phase.generate])
ROUTE = ("n1", "n2", "n3")


class Store(ClusterMachine):
    suite = "available-store"
    checks = "causal"

    @rule(node=any_node)
    def put(self, node):
        self.call("put", "x", self.unique(), at=node)

    @rule(node=any_node)
    def get(self, node):
        self.call("get", "x", at=node)


def machine(system, **attributes) -> type[Store]:
    return type("Machine", (Store,), {"system": system, **attributes})


def play(cls: type[Store], route=ROUTE) -> Store:
    """Run the steps of an example, as a user would paste them."""
    state = cls()
    assert route in state._routes
    state.end_with_causal_chain(route)
    for node in ("n1", "n2"):
        state.put(node)
        state.put(node)
        state.sleep(0.1)
        state.get("n2")
        state.get("n1")
    state.teardown()
    return state


@pytest.mark.parametrize("store", [SendsOwnWrites, Relays, RepairsByKey])
def test_a_store_without_causal_logic_is_refuted(store) -> None:
    with pytest.raises(RefutedError, match=r"(?m)^refuted: causal"):
        machine(store).run(UNSHRUNK)


@pytest.mark.long
@pytest.mark.parametrize("number", [3, 28_462, 90_417, 777_001, 5_512_873])
def test_the_default_settings_refute_a_gossip_store(number) -> None:
    with pytest.raises(RefutedError, match=r"(?m)^refuted: causal"):
        seed(number)(machine(SendsOwnWrites)).run()


def test_a_causal_store_is_upheld() -> None:
    machine(CausalStore).run(settings(UNSHRUNK, max_examples=15))


@pytest.mark.parametrize(
    ("checks", "route", "refuted"),
    [
        pytest.param((), ROUTE, "ap.writes_follow_reads", id="the claims of the suite"),
        pytest.param("ap.monotonic_writes", ("n1", "n1", "n3"), "ap.monotonic_writes", id="a named claim"),
        pytest.param("session.three.global", ("n1", "n1", "n3"), "session.three.global", id="session guarantees"),
        pytest.param("causal,eventual", ROUTE, "causal", id="after the final reads"),
    ],
)
def test_a_chain_separates_the_stores_with_and_without_a_property(checks, route, refuted) -> None:
    with pytest.raises(RefutedError, match=f"(?m)^refuted: {refuted}"):
        play(machine(PROMISING, checks=checks), route)
    play(machine(KEEPING, checks=checks), route)


@pytest.mark.linux("runs simulated services")
def test_the_consistency_of_a_service_selects_the_chain() -> None:
    play(machine(f"{SERVICES}:CAUSAL", suite=None, checks=()))
    with pytest.raises(RefutedError, match="causal past"):
        play(machine(f"{SERVICES}:UNORDERED", suite=None, checks=()))


@pytest.mark.parametrize(
    ("attributes", "has_chain"),
    [
        ({"checks": "sequential"}, True),
        ({"checks": ()}, True),
        ({"checks": "linearizable"}, False),
        ({"checks": "eventual"}, False),
        ({"checks": "read-your-writes"}, False),
        ({"checks": (), "system": Relays}, False),
        ({"faults": "crash"}, False),
        ({"checks": (), "system": "chat", "suite": None}, True),
    ],
)
def test_only_checks_that_involve_causality_have_the_rule(attributes, has_chain) -> None:
    assert bool(machine(**{"system": KEEPING, **attributes})()._routes) == has_chain


def test_a_chain_avoids_the_keys_and_values_of_the_rules() -> None:
    first = play(machine(CausalStore)).cluster.plan.operations
    chain = [(each.key, each.argument) for each in first if each.action == "put" and each.key != "x"]
    state = machine(CausalStore)()
    state.end_with_causal_chain(ROUTE)
    for key, value in chain:
        state.call("put", key, value, at="n1")
        state.call("get", key, at="n1")
    state.teardown()
    puts = [each for each in state.cluster.plan.operations if each.action == "put"]
    assert len({each.key for each in puts}) == len({each.argument for each in puts}) == 4


def test_a_chain_does_not_make_up_for_rules_that_test_nothing() -> None:
    state = machine(CausalStore)()
    state.end_with_causal_chain(ROUTE)
    state.call("put", "x", 1, at="n1")
    state.call("get", "y", at="n1")
    with pytest.raises(UndecidedError, match="nothing was proven"):
        state.teardown()
    assert state.cluster.check("causal")
