"""The claims that requests succeed and take effect, on plans and histories with known verdicts."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import msgspec
import pytest
from trace_tables import outcome, trace

from upheld.checkers.verdict import Upheld, Verdict
from upheld.claims.groups import CORPUS, run_groups
from upheld.claims.registry import open_registry
from upheld.claims.replication.registers import check_products
from upheld.claims.sharding.checkers.placement import check_resizes
from upheld.harness.campaigns.options import Options
from upheld.harness.campaigns.run_group import RunGroup
from upheld.harness.plan import Fault, Phases, Plan, PlannedOperation, read_plan
from upheld.histories.event import Event, Kind
from upheld.histories.evidence import Evidence
from upheld.histories.history import History
from upheld.impl.node import MS, SECOND

REGISTRY = open_registry()


def group_of(claim: str) -> RunGroup:
    (group,) = run_groups([REGISTRY.claim(claim)], REGISTRY, Options())
    return group


def decide(claim: str, plan: Plan, **overrides: Any) -> Verdict:
    """Return the verdict of the reference on a plan, with methods of its client replaced by `overrides`."""
    group = group_of(claim)
    variant = group.system.variants["reference"]
    client: Any = variant.client
    variants = {"reference": replace(variant, client=type("Client", (client,), overrides))}
    group = replace(group, system=replace(group.system, variants=variants))
    plan = msgspec.structs.replace(plan, settings={**variant.settings, **plan.settings})
    return group.judge.decide(group.properties[0], group.judge.run(plan))[1]


LIVENESS_MUTANTS = [
    path
    for path in sorted(CORPUS.rglob("*.plan.json"))
    if (plan := read_plan(path)).mutants and REGISTRY.claim(plan.claims[0]).kind == "eventually"
]


@pytest.mark.parametrize("path", LIVENESS_MUTANTS, ids=lambda path: f"{path.parent.parent.name}-{path.name}")
@pytest.mark.sampled
def test_a_shrunk_liveness_failure_needs_its_mutant(path: Any) -> None:
    plan = msgspec.structs.replace(read_plan(path), mutants=())
    group = group_of(plan.claims[0])
    assert outcome(group.judge.decide(group.properties[0], group.judge.run(plan))[1]) in {"upheld", "undecided"}


def test_a_bounded_read_succeeds_although_dead_nodes_delay_its_client_past_the_bound() -> None:
    plan = Plan(
        system="catalog",
        nodes=5,
        forsaken=("n1", "n5"),
        operations=(PlannedOperation(0, SECOND, "get", "p1", 100 * MS),),
        phases=Phases(0, SECOND, SECOND, 2 * SECOND),
    )
    assert isinstance(decide("catalog.reads_recover", plan), Upheld)


def test_a_torn_write_keeps_the_earlier_profile() -> None:
    plan = read_plan(CORPUS / "profiles" / "refuted" / "overwrites-in-place.plan.json")
    assert isinstance(decide("profiles.durable", msgspec.structs.replace(plan, mutants=())), Upheld)


@pytest.mark.parametrize(("overrides", "expected"), [({}, "upheld"), ({"on_timer": lambda *_: None}, "unanswered")])
def test_a_feed_client_must_fail_over(overrides: dict[str, Any], expected: str) -> None:
    plan = Plan(
        system="feed",
        operations=(PlannedOperation(0, 10 * MS, "read", "ann", node="n1"),),
        faults=(Fault(fault="crash", at_ns=0, nodes=("n1",)),),
        phases=Phases(*[2 * SECOND] * 4),
    )
    assert outcome(decide("feed.fails_over", plan, **overrides)) == expected


@pytest.mark.parametrize(
    ("second_ns", "faults", "expected"),
    [
        pytest.param(SECOND, (), "upheld", id="one after the other"),
        pytest.param(0, (), "undecided", id="an abort under contention"),
        pytest.param(SECOND, (Fault(fault="crash", at_ns=0, nodes=("n2",)),), "undecided", id="an abort in a crash"),
    ],
)
def test_only_an_uncontended_transaction_must_commit(second_ns: int, faults: tuple[Fault, ...], expected: str) -> None:
    operations = tuple(
        PlannedOperation(client, at_ns, "txn", argument=(("w", 1, client + 1),), node="n1")
        for client, at_ns in enumerate((0, second_ns))
    )
    plan = Plan(system="transactions", operations=operations, faults=faults, phases=Phases(*[2 * SECOND] * 4))
    assert outcome(decide("txn.commits_uncontended", plan)) == expected


def test_a_session_guarantee_ends_with_the_client_that_timed_out() -> None:
    operations = (
        PlannedOperation(0, 0, "txn", argument=(("w", 3, 1),), node="n4"),
        PlannedOperation(0, 0, "txn", argument=(("w", 1, 2),), node="n2"),
        PlannedOperation(0, 0, "txn", argument=(("r", 0, None), ("r", 3, None))),
    )
    faults = (
        Fault(fault="clock-offset", at_ns=0, nodes=("n4",), amount_ns=10 * SECOND),
        Fault(fault="partition", at_ns=0, sides=(("n2",),)),
    )
    plan = Plan(system="txn-si", nodes=4, operations=operations, faults=faults, phases=Phases(*[2 * SECOND] * 4))
    assert isinstance(decide("txn.si.isolation", plan), Upheld)


def sequential(*requests: tuple[str, Any, Any, str]) -> History:
    """Return a history of one key with a request every 10 ms. Each is an action, its argument, result and node."""
    return History.of_events(
        Event(process=0, kind=kind, action=action, key="k", value=value, node=node, time=(10 * number + delay) * MS)
        for number, (action, argument, result, node) in enumerate(requests)
        for kind, value, delay in ((Kind.INVOKE, argument, 0), (Kind.OK, result, 1))
    )


@pytest.mark.parametrize(
    ("resizes", "server", "notes", "expected"),
    [
        pytest.param([2], "n2", "", "upheld", id="the new owner"),
        pytest.param([2], "n1", "", "wrong-shard", id="the old owner"),
        pytest.param([1, 2], "n1", "", "wrong-shard", id="the owner after an earlier resize"),
        pytest.param([1, 2], "n1", "@5 n3 crash fault; @6 n3 restart", "upheld", id="a resize may be repeated"),
        pytest.param([], "n1", "", "undecided", id="no resize"),
    ],
)
def test_a_resize_moves_keys(resizes: list[int], server: str, notes: str, expected: str) -> None:
    history = sequential(*(("resize", each, None, "n3") for each in resizes), ("get", None, None, server))
    evidence = Evidence(history, trace(notes, nodes=("n1", "n2", "n3")))
    assert outcome(check_resizes(evidence, lambda _, shards: shards[-1])) == expected


@pytest.mark.parametrize(
    ("write", "bound_ms", "result", "expected"),
    [
        pytest.param(("update", (None, None, 2)), 5, ("a", 1, 2), "upheld", id="an update keeps other fields"),
        pytest.param(("update", (None, None, 2)), 5, ("a", None, 2), "not-linearizable", id="an update loses a field"),
        pytest.param(("remove", None), 5, None, "upheld", id="removed"),
        pytest.param(("remove", None), 5, ("a", 1, 1), "not-linearizable", id="not removed"),
        pytest.param(("remove", None), 15, ("a", 1, 1), "upheld", id="removed within the bound"),
    ],
)
def test_a_bounded_read_shows_the_writes(write: tuple[str, Any], bound_ms: int, result: Any, expected: str) -> None:
    history = sequential(("add", ("a", 1, 1), None, "n1"), (*write, None, "n1"), ("get", bound_ms * MS, result, "n1"))
    assert outcome(check_products(Evidence(history))) == expected
