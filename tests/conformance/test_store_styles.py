"""The fault that cuts nodes off from services, and the plan styles that withhold writes."""

from __future__ import annotations

from dataclasses import replace

import pytest
from msgspec import structs
from naive_available import GOSSIP, Replica, SilentAfterRestart
from naive_shards import HANDOVER
from naive_stores import CAS_PAXOS, DYNAMO, PAIR, PairNode
from naive_transactions import TWO_PHASE
from paper_raft import PAPER
from suite_checks import claims_of

from upheld import Budget, Error, Refuted
from upheld.checkers.verdict import is_vacuous
from upheld.claims.clients import HandledLocally
from upheld.claims.conformance.catalog import suite_named
from upheld.claims.conformance.stores.common import BUDGET, is_read
from upheld.claims.verification import check_fault_budget
from upheld.conformance import MS, Get, Result
from upheld.harness.campaigns.options import Options
from upheld.harness.plan import Fault, PlannedOperation
from upheld.harness.simulator.checks import check_plan
from upheld.harness.simulator.run import run_plan
from upheld.harness.styles import ROTATION, STORE_STYLES, draw_plan
from upheld.harness.styles.calibration import Calibration
from upheld.harness.swarm import generate_plan, kinds_within
from upheld.histories.errors import UsageError
from upheld.histories.event import Kind

CUT = "service-partition"
STORES = {
    "linearizable-store": CAS_PAXOS,
    "primary-backup": PAIR,
    "quorum-store": DYNAMO,
    "available-store": GOSSIP,
    "sharded-store": HANDOVER,
    "transactions": TWO_PHASE,
}


def build(suite, **changes):
    return suite_named(suite).build("tested", replace(STORES[suite], **changes))[0]


def plans(system, style, seeds=6, **options):
    workload = next(iter(system.variant("reference").workloads))
    for seed in range(seeds):
        yield draw_plan(system, workload=workload, seed=seed, style=style, calibration=Calibration(), **options)


@pytest.mark.parametrize(
    ("changes", "profile", "beyond_budget", "expected"),
    [
        pytest.param({}, "storm", False, True, id="default"),
        pytest.param({}, "partitions", False, False, id="other profile"),
        pytest.param({}, "crash,partition", False, False, id="list of kinds"),
        pytest.param({"budget": BUDGET}, "storm", False, False, id="own budget"),
        pytest.param({"services": {}}, "storm", True, False, id="no services"),
    ],
)
def test_when_nodes_are_cut_off_from_services(changes, profile, beyond_budget, expected):
    system = build("primary-backup", **changes)
    kinds = kinds_within(system.budget, system.variant("reference"), profile, beyond_budget=beyond_budget)
    assert (CUT in kinds) == expected


def test_the_fault_is_refused_without_services():
    with pytest.raises(UsageError, match="has no `services`"):
        check_fault_budget(build("quorum-store"), Options(faults=CUT, beyond_budget=True))


@pytest.mark.parametrize(("node", "primaries"), [("n1", {"n1", "n2"}), ("n2", {"n1"})])
def test_the_arbiter_replaces_a_primary_that_cannot_reach_it(node, primaries):
    system = build("primary-backup")
    plan = generate_plan(system, workload="key-value", profile="calm", seed=0)
    run = run_plan(structs.replace(plan, faults=(Fault(fault=CUT, at_ns=500 * MS, nodes=(node,)),)), system)
    assert run.fired[CUT]
    assert {note.node for note in run.evidence.trace.of_kind("leads")} == primaries


class RefusesEarlyGets(Replica):
    async def handle(self, sender, message):
        if isinstance(message, Get) and self.context.clock.monotonic_ns() < 2_000 * MS:
            self.out.send(sender, Error(message.msg_id, Error.TEMPORARILY_UNAVAILABLE))
        else:
            await super().handle(sender, message)


@pytest.mark.parametrize("cut_off", [(), ("n1",), ("n1", "n2")])
def test_an_available_store_may_refuse_only_without_its_services(cut_off):
    faults = tuple(Fault(fault=CUT, at_ns=0, nodes=(node,)) for node in cut_off)
    system = build("available-store", nodes=RefusesEarlyGets, mutants=(), services=PAIR.services)
    plan = generate_plan(system, workload="key-value", profile="calm", seed=0, nodes=2)
    check = claims_of("available-store", GOSSIP)["any_primary_writes"].by.checker
    verdict = check(run_plan(structs.replace(plan, faults=faults), system).evidence)
    assert isinstance(verdict, Refuted) == (len(cut_off) < 2)


def test_a_run_with_only_excused_refusals_does_not_count():
    system = build("available-store", nodes=RefusesEarlyGets, mutants=(), services=PAIR.services)
    plan = generate_plan(system, workload="key-value", profile="calm", seed=0, nodes=2)
    get = PlannedOperation(0, 100 * MS, "get", "x", node="n1")
    run = run_plan(structs.replace(plan, faults=(Fault(fault=CUT, at_ns=0),), operations=(get,)), system)
    assert [each.outcome for each in run.evidence.history.operations] == [Kind.FAIL]
    assert is_vacuous(HandledLocally(actions=("get",)).check(run.evidence.history))


RAFT_WITH_UNUSED_SERVICE = replace(PAPER, mutants=(), services=PAIR.services)
WITH_UNUSED_SERVICE = replace(GOSSIP, mutants=(), services=PAIR.services, settings={**PAIR.settings, **GOSSIP.settings})


@pytest.mark.slow
def test_a_service_that_no_node_uses_does_not_prevent_a_pass(upheld):
    options = ("--runs", "4", "--claim", "valid_reads")
    result = upheld("conform", "available-store", f"{__file__}:WITH_UNUSED_SERVICE", *options)
    assert result.status == 0
    assert CUT in result.out


@pytest.mark.parametrize(("faults", "is_required"), [((), False), (("--faults", f"crash,{CUT}"), True)])
def test_an_unused_service_of_raft_matters_only_if_the_user_names_the_fault(upheld, faults, is_required):
    options = ("--runs", "4", "--claim", "linearizable", *faults)
    result = upheld("conform", "raft", f"{__file__}:RAFT_WITH_UNUSED_SERVICE", *options)
    assert result.status == (3 if is_required else 0)
    assert CUT in result.out


OWN_CLAIM = """
from dataclasses import replace
from naive_available import GOSSIP
from naive_stores import PAIR
from upheld import Claim
from upheld.claims.conformance.catalog import suite_named

SYSTEM, claims = suite_named("available-store").build("own", replace(GOSSIP, mutants=(), services=PAIR.services))
trials = next(each.by for each in claims if each.id.endswith("valid_reads"))
trials = replace(trials, faults="service-partition")
CLAIMS = [Claim(id="own.valid_reads", kind="always", statement="Reads are valid.", source="test", by=trials)]
"""


def test_a_claim_that_names_the_fault_is_undecided_if_it_has_no_effect(upheld, tmp_path):
    (tmp_path / "own.py").write_text(OWN_CLAIM)
    result = upheld("run", "own.py", "--keep-going", "--runs", "4")
    assert result.status == 3
    assert CUT in result.out


@pytest.mark.parametrize("suite", STORES)
def test_only_reads_reach_the_isolated_node(suite):
    for plan in plans(build(suite), "long-isolation"):
        (cut,) = (fault for fault in plan.faults if fault.undo_after_ns is None and fault.sides)
        others, (victim,) = cut.sides
        reaching = [each for each in plan.operations if f"c{each.client}" not in others]
        assert {(each.node, is_read(each)) for each in reaching} == {(victim, True)}
        assert plan.phases.heal_ns - cut.at_ns > plan.client_timeout_ns


@pytest.mark.parametrize("suite", STORES)
def test_at_most_one_write_follows_the_rest(suite):
    for plan in plans(build(suite), "last-restart"):
        restart_ns = max(fault.at_ns for fault in plan.faults if fault.fault == "crash")
        late = [each for each in plan.operations if restart_ns - 400 * MS < each.at_ns < plan.phases.final_ns]
        assert [is_read(each) for each in late] in ([], [False])
        assert restart_ns < plan.phases.heal_ns
        values = [each.argument for each in plan.operations if each.action == "put"]
        assert "repeated-values" in STORES[suite].features or len(set(values)) == len(values)


def test_the_ending_keeps_to_the_budget():
    budget = Budget(faults=BUDGET.faults - {"partition"}, crashed_max="minority", permanent_crashes=True)
    system = build("linearizable-store", budget=budget, ordered_links=True)
    system = replace(system, variants={"reference": replace(system.variant("reference"), never_crash=("n1",))})
    for plan in plans(system, "last-restart", 12, nodes=5):
        check_plan(plan, system)
        assert {fault.fault for fault in plan.faults} <= {"crash", "pause", "delay"}
        (crashed,) = {node for fault in plan.faults if fault.fault == "crash" for node in fault.nodes}
        assert crashed != "n1"


@pytest.mark.parametrize(
    ("profile", "expected"),
    [("storm", set(STORE_STYLES)), ("crash", {"last-restart"}), ("partition", {"long-isolation"})],
)
def test_the_styles_take_turns_after_the_first_rotation(profile, expected):
    styles = [plan.style for plan in plans(build("available-store"), None, 15, profile=profile)]
    assert tuple(styles[: len(ROTATION)]) == ROTATION
    assert set(styles) - set(ROTATION) == expected


class ReadsWhenIdle(PairNode):
    """Answers a read without its backup, unless a write is in progress."""

    def on_message(self, sender, message, out):
        if isinstance(message, Get) and self.view.primary == self.context.id and not self.waiting:
            out.send(sender, Result(message.msg_id, dict(self.state.data).get(message.key)))
        else:
            super().on_message(sender, message, out)


class ClockInMemory(Replica):
    """Starts its clock at zero, until gossip advances it."""

    time = 0

    def merge(self, rows):
        self.time = max([self.time, *(row[0] for _, row in rows)])
        super().merge(rows)

    async def put(self, key, value):
        self.time += 1
        self.rows[key] = (self.time, self.context.id, value)
        self.save()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("suite", "style", "nodes", "claim"),
    [
        ("primary-backup", "long-isolation", ReadsWhenIdle, "linearizable"),
        ("available-store", "last-restart", ClockInMemory, "durable"),
        ("available-store", "last-restart", SilentAfterRestart, "converges"),
    ],
)
def test_a_style_refutes_the_bug_but_not_the_correct_store(suite, style, nodes, claim):
    correct, broken = build(suite), build(suite, nodes=nodes, mutants=())
    check = claims_of(suite, STORES[suite])[claim].by.checker
    failing = [plan for plan in plans(broken, style, 12) if isinstance(check(run_plan(plan, broken).evidence), Refuted)]
    assert len(failing) >= 2
    assert not any(isinstance(check(run_plan(plan, correct).evidence), Refuted) for plan in failing)
