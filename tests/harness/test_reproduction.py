"""A smaller plan has to fail for the same reason, and to keep what the claim rests on."""

from __future__ import annotations

from dataclasses import replace
from importlib import import_module

import msgspec
import pytest

from upheld.checkers.verdict import Anomaly, Refuted, Undecided, Upheld, Verdict
from upheld.claims import nearby
from upheld.claims.groups import CORPUS
from upheld.claims.registry import open_registry
from upheld.harness.campaigns.properties import Property
from upheld.harness.campaigns.reproduction import Reproduction
from upheld.harness.campaigns.run_group import RunGroup
from upheld.harness.plan import Delivery, Fault, Plan, PlannedOperation, read_plan
from upheld.harness.shrinking.shrink import ShrinkResult, ShrinkSearch, shrink, weight
from upheld.histories.evidence import Evidence
from upheld.impl.node import MS

toys = import_module("toys")


class Forgetful(toys.Counter):
    """Begins at zero whenever it starts."""

    def __init__(self, context):
        super().__init__(context)
        self.total = 0


SYSTEM = replace(toys.system_of(toys.Counter, mutants=(Forgetful,)), sizes=(3, 5))
CRASH = Fault(fault="crash", at_ns=300 * MS, undo_after_ns=MS, nodes=("n1",))


def group_of(judge: object, **about: object) -> tuple[RunGroup, Property]:
    asked = Property(claim="counts", checker=judge, **about)
    group = RunGroup(
        system=SYSTEM,
        variant="reference",
        workload="adding",
        profile="crashes",
        properties=(asked,),
    )
    return group, asked


def forgets(evidence: Evidence) -> Verdict:
    """Refuted where a node tells less than it has told before."""
    told: dict[str | None, int] = {}
    for operation in evidence.history.operations:
        if not isinstance(operation.result, int):
            continue
        if operation.result < told.get(operation.node, 0):
            return Refuted(Anomaly("forgot", ("It did.",), operations=(operation,)))
        told[operation.node] = operation.result
    return Upheld()


def crashes(evidence: Evidence) -> Verdict:
    return Refuted(Anomaly("crashed", ("It did.",))) if evidence.trace.of_kind("crash") else Upheld()


ADDS = [PlannedOperation(0, at * MS, "add", argument=1, node=f"n{at % 3 + 1}") for at in range(0, 800, 50)]


def test_a_mutant_is_refuted_by_what_the_unbroken_system_does_not_do() -> None:
    plan = toys.plan_of(CRASH, operations=ADDS, nodes=3, mutants=("forgetful",))
    group, asked = group_of(forgets)
    assert isinstance(group.judge.decide(asked, group.judge.run(plan))[1], Refuted)
    assert Reproduction(judge=group.judge, prop=asked, kind="forgot")(plan) is not None


def test_what_the_unbroken_system_does_too_is_no_failure_of_a_mutant() -> None:
    plan = toys.plan_of(CRASH, operations=ADDS, nodes=3, mutants=("forgetful",))
    group, asked = group_of(crashes)
    verdict = group.judge.decide(asked, group.judge.run(plan))[1]
    assert isinstance(verdict, Undecided)
    assert verdict.reason == "the same plan refutes it without forgetful, too"
    assert Reproduction(judge=group.judge, prop=asked, kind="crashed")(plan) is None
    unbroken = msgspec.structs.replace(plan, mutants=())
    assert Reproduction(judge=group.judge, prop=asked, kind="crashed")(unbroken) is not None


def test_a_claim_that_something_happens_sometimes_is_shown_by_whoever_does_it() -> None:
    plan = toys.plan_of(CRASH, operations=ADDS, nodes=3, mutants=("forgetful",))
    group, asked = group_of(crashes, is_sometimes=True)
    assert isinstance(group.judge.decide(asked, group.judge.run(plan))[1], Refuted)


def smallest(plan: Plan, judge: object, kind: str, **about: object) -> ShrinkResult:
    group, asked = group_of(judge, **about)
    reproduce = Reproduction(judge=group.judge, prop=asked, kind=kind)
    failure = reproduce(plan)
    assert failure is not None
    return shrink(*reproduce.prepare_shrinking(failure, plan))


@pytest.mark.slow
def test_a_minimal_plan_has_as_many_nodes_as_the_system_is_made_for() -> None:
    plan = toys.plan_of(CRASH, operations=ADDS, nodes=5, mutants=("forgetful",))
    assert smallest(plan, forgets, "forgot").plan.nodes == 3
    assert smallest(plan, forgets, "forgot", nodes=5).plan.nodes == 5


def lacks(evidence: Evidence) -> Verdict:
    """Refuted where a node tells in the final phase that it has counted nothing."""
    final = next((event.time for event in evidence.history if event.action == "final"), None)
    if final is None:
        return Undecided("nobody says when the final phase begins")
    late = [each for each in evidence.history.operations if (each.invoked_ns or 0) >= final]
    empty = [each for each in late if each.result == 0]
    return Refuted(Anomaly("empty", ("It is.",), operations=tuple(empty[:1]))) if empty else Upheld()


@pytest.mark.slow
def test_a_claim_about_the_end_keeps_the_time_to_recover_and_the_final_reads() -> None:
    reads = [PlannedOperation(0, 800 * MS, "add", argument=0, node=f"n{node}") for node in (1, 2, 3)]
    plan = toys.plan_of(CRASH, operations=[*ADDS[:5], *reads], nodes=3, mutants=("forgetful",))
    found = smallest(plan, lacks, "empty").plan
    assert found.phases.quiet_ns - found.phases.heal_ns == plan.phases.quiet_ns - plan.phases.heal_ns
    assert found.phases.final_ns - found.phases.quiet_ns == plan.phases.final_ns - plan.phases.quiet_ns
    final = [operation for operation in found.operations if operation.at_ns >= found.phases.final_ns]
    assert {operation.node for operation in final} == set(found.node_ids)


@pytest.mark.parametrize(
    ("changes", "is_allowed"),
    [
        pytest.param({"forsaken": ("n2",)}, True, id="a minority is dead"),
        pytest.param({"forsaken": ("n2", "n3")}, False, id="a majority is dead"),
        pytest.param({"deliveries": {"n1>n2#1": Delivery(None)}}, True, id="a loss before the heal"),
        pytest.param({"deliveries": {"n1>n2#1": Delivery(700 * MS)}}, False, id="a delay past the heal"),
        pytest.param({"deliveries": {"n1>n2#35": Delivery(None)}}, False, id="a loss after the heal"),
    ],
)
def test_shrinking_stays_within_what_a_claim_about_the_end_assumes(
    changes: dict[str, object], *, is_allowed: bool
) -> None:
    plan = toys.plan_of(operations=[PlannedOperation(0, 800 * MS, "add", argument=0, node="n1")], nodes=3)
    group, asked = group_of(lacks)
    reproduce = Reproduction(judge=group.judge, prop=asked, kind="empty")
    failure, reproduce = reproduce.prepare_shrinking(reproduce.reproduce_original(plan), plan)
    candidate = msgspec.structs.replace(plan, **changes)
    assert (failure.preconditions.allows(candidate) and reproduce(candidate) is not None) == is_allowed


def adds_at_two_nodes(evidence: Evidence) -> Verdict:
    nodes = {each.node for each in evidence.history.operations if each.result is not None}
    return Refuted(Anomaly("two", ("It did.",))) if len(nodes) > 1 else Upheld()


@pytest.mark.parametrize(
    ("is_pinned", "second_ms", "clients"),
    [
        pytest.param(False, 100, 1, id="clients may move"),
        pytest.param(True, 100, 2, id="pinned"),
        pytest.param(True, 800, 2, id="pinned in the final phase too"),
    ],
)
@pytest.mark.slow
def test_shrinking_does_not_move_a_pinned_client(second_ms: int, clients: int, *, is_pinned: bool) -> None:
    first = PlannedOperation(0, 0, "add", argument=1, node="n1")
    second = PlannedOperation(1, second_ms * MS, "add", argument=1, node="n2")
    plan = toys.plan_of(operations=[first, second], nodes=3)
    group, asked = group_of(adds_at_two_nodes)
    group = replace(group, system=replace(SYSTEM, clients_pinned=is_pinned))
    reproduce = Reproduction(judge=group.judge, prop=asked, kind="two")
    found = shrink(*reproduce.prepare_shrinking(reproduce.reproduce_original(plan), plan)).plan
    assert len({each.client for each in found.operations}) == clients


@pytest.mark.parametrize(("crashed_max", "is_allowed"), [("all", True), ("minority", False)])
def test_shrinking_keeps_the_crashes_within_the_budget(crashed_max: str, *, is_allowed: bool) -> None:
    plan = toys.plan_of(CRASH, msgspec.structs.replace(CRASH, nodes=("n2",)), nodes=5)
    group, asked = group_of(crashes)
    system = replace(SYSTEM, budget=replace(SYSTEM.budget, crashed_max=crashed_max))
    reproduce = Reproduction(judge=replace(group, system=system).judge, prop=asked, kind="crashed")
    _, reproduce = reproduce.prepare_shrinking(reproduce.reproduce_original(plan), plan)
    assert (reproduce(msgspec.structs.replace(plan, nodes=3)) is not None) == is_allowed


@pytest.mark.parametrize(
    ("crashed_max", "crashed", "is_allowed"),
    [
        pytest.param("minority", ("n4",), True, id="one of three"),
        pytest.param("minority", ("n3", "n4"), False, id="two of three, although a minority of all"),
        pytest.param("all", ("n3", "n4", "n5"), True, id="all three"),
        pytest.param("all", ("n1",), False, id="a protected node"),
        pytest.param("all", (), False, id="every node"),
    ],
)
def test_shrinking_counts_and_crashes_only_the_unprotected_nodes(
    crashed_max: str, crashed: tuple[str, ...], *, is_allowed: bool
) -> None:
    def crashing(nodes: tuple[str, ...]) -> Plan:
        return toys.plan_of(msgspec.structs.replace(CRASH, nodes=nodes), nodes=5)

    variant = replace(SYSTEM.variant("reference"), never_crash=("n1", "n2"))
    system = replace(SYSTEM, variants={"reference": variant}, budget=replace(SYSTEM.budget, crashed_max=crashed_max))
    group, asked = group_of(crashes)
    reproduce, plan = (
        Reproduction(judge=replace(group, system=system).judge, prop=asked, kind="crashed"),
        crashing(("n3",)),
    )
    _, reproduce = reproduce.prepare_shrinking(reproduce.reproduce_original(plan), plan)
    assert (reproduce(crashing(crashed)) is not None) == is_allowed


@pytest.mark.slow
@pytest.mark.parametrize(
    ("system", "mutant", "nodes"),
    [
        pytest.param("multipaxos", "ballots-collide", 2, id="fewer nodes"),
        pytest.param("raft-kv", "no-retransmission", 2, id="liveness"),
    ],
)
def test_a_run_is_shortened_within_the_preconditions_of_its_claim(system: str, mutant: str, nodes: int) -> None:
    plan = read_plan(CORPUS / system / "refuted" / f"{mutant}.plan.json")
    ((claim, kind),) = plan.expect.anomaly.items()
    group = nearby.group_of(plan, claim, open_registry())
    reproduce = Reproduction(judge=group.judge, prop=group.properties[0], kind=kind)
    failure, reproduce = reproduce.prepare_shrinking(reproduce.reproduce_original(plan), plan)
    *_, shortest = ShrinkSearch(failure, reproduce, 0).reduce_events()
    assert shortest.run.event_count < failure.run.event_count
    assert shortest.plan.nodes == nodes
    assert weight(shortest.plan) <= weight(failure.plan)
    assert failure.preconditions.allows(shortest.plan)
    correct = group.judge.run(msgspec.structs.replace(shortest.plan, mutants=()))
    assert not isinstance(group.judge.decide(reproduce.prop, correct)[1], Refuted)
