"""The Raft suite reaches one voter, a removed leader that still runs, and transfers of leadership."""

from dataclasses import replace
from pathlib import Path

import pytest
from suite_checks import assert_upheld, verdicts

from upheld import Message, Refuted, SimulatedCluster, Upheld
from upheld.claims.conformance.raft import build
from upheld.claims.conformance.raft_reference import REFERENCE
from upheld.claims.conformance.raft_risks import completed_transfers
from upheld.claims.groups import run_groups
from upheld.cli.listing import registry_of
from upheld.conformance import Implementation, Result, TransferLeadership
from upheld.harness.campaigns.options import Options
from upheld.harness.campaigns.variation import Variation
from upheld.harness.faults.aiming import Moment
from upheld.harness.simulator.checks import check_plan
from upheld.harness.swarm import generate_plan
from upheld.histories.errors import UsageError
from upheld.histories.evidence import Evidence
from upheld.impl.consensus.messages import Answer
from upheld.impl.consensus.raft.reference import Raft
from upheld.usercode.loading import load_object

LogRaft = load_object(f"{Path(__file__).resolve().parents[2] / 'examples/suites/raft_log.py'}:Raft")

WALKS = range(5, 400, 8)
DESCENTS = range(13, 400, 16)
TRANSFER_WALKS = range(3, 400, 16)


class TimeoutNow(Message, frozen=True):
    term: int


class HandsOver(LogRaft):
    def on_transfer(self, node, out):
        if self.match.get(node) == self.last_index():
            out.send(node, TimeoutNow(self.term))

    def on_message(self, sender, message, out):
        if not isinstance(message, TimeoutNow):
            super().on_message(sender, message, out)
        elif message.term == self.term:
            self.on_timer("timeout", out)


class DropsTransfers(LogRaft):
    def on_transfer(self, node, out):
        pass


class ConfirmsAtOnce(Raft):
    def on_change(self, sender, message, out):
        if message.action == "leadership-transfer":
            out.send(sender, Answer(message.msg_id))
        else:
            super().on_change(sender, message, out)


class ConfirmsForOthers(Raft):
    """Its leader replies to the public request, and begins no transfer."""

    def on_message(self, sender, message, out):
        if not isinstance(message, TransferLeadership):
            super().on_message(sender, message, out)
        elif self.role == "leader":
            out.send(sender, Result(message.msg_id))


def on_log(core):
    return Implementation(core, features=["leadership-transfer"])


def find_refutation(implementation, claim, seeds, **options):
    found = verdicts("raft", implementation, seeds, only=claim, **options)
    return next((verdict for _, verdict in found if isinstance(verdict, Refuted)), None)


def test_the_walks_pass_through_every_size_in_both_directions():
    system, _ = build("tested", REFERENCE)
    changes = set()
    for seed in WALKS:
        plan = generate_plan(system, workload="key-value", seed=seed)
        size = plan.nodes
        for fault in plan.faults:
            step = {"join": 1, "leave": -1}.get(fault.fault, 0)
            changes.add((size, size + step))
            size += step
    assert changes >= {pair for size in range(1, 5) for pair in ((size, size + 1), (size + 1, size))}
    assert min(after for _, after in changes) == 1


def test_only_a_cluster_with_membership_starts_as_one_node():
    without = replace(REFERENCE, features=("leadership-transfer",))
    assert [min(build("tested", each)[0].sizes) for each in (REFERENCE, without)] == [1, 3]
    assert_upheld("raft", REFERENCE, [1], nodes=1, only="membership")


@pytest.mark.slow
@pytest.mark.parametrize("nodes", [1, 2, None])
def test_no_claim_refutes_the_reference_in_a_walk(nodes):
    assert_upheld("raft", REFERENCE, [*WALKS[:4], *TRANSFER_WALKS[:2]], nodes=nodes)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("mutant", "claim", "seeds"),
    [
        ("last-voter-never-wins", "available_with_majority", DESCENTS),
        ("removed-leader-reads-alone", "linearizable", DESCENTS),
        ("never-abandons-transfer", "available_with_majority", TRANSFER_WALKS),
        ("ignores-timeout-now", "leadership_transfer", TRANSFER_WALKS),
        ("keeps-lease-in-transfer", "linearizable", TRANSFER_WALKS),
        ("successor-skips-election", "elected_by_majority", TRANSFER_WALKS),
    ],
)
def test_a_mutant_is_refuted_in_a_walk(mutant, claim, seeds):
    assert find_refutation(REFERENCE, claim, seeds, mutant=mutant) is not None


@pytest.mark.slow
def test_a_core_on_the_log_interface_must_hand_over():
    found = [verdict for _, verdict in verdicts("raft", on_log(HandsOver), [3, 5], only="leadership_transfer")]
    assert [type(each) for each in found] == [Upheld, Upheld]
    refuted = find_refutation(on_log(DropsTransfers), "leadership_transfer", TRANSFER_WALKS)
    assert "a successful leadership-transfer" in str(refuted)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("implementation", "checker_says"),
    [
        pytest.param(replace(REFERENCE, nodes=ConfirmsAtOnce), "had never been elected", id="as a follower"),
        pytest.param(
            replace(REFERENCE, nodes=ConfirmsForOthers, operator=None),
            "a successful leadership-transfer",
            id="for another node",
        ),
    ],
)
def test_a_false_confirmation_is_refuted(implementation, checker_says):
    alone = replace(implementation, features=("exactly-once", "leadership-transfer"), mutants=(), masks=())
    assert checker_says in str(find_refutation(alone, "leadership_transfer", TRANSFER_WALKS))


def test_a_script_transfers_the_leadership():
    cluster = SimulatedCluster("raft-kv")
    cluster.call("put", "x", 1)
    for node in ("n2", "n3"):
        cluster.inject("leadership-transfer", node)
        cluster.sleep(0.5)
        assert cluster.node(node).role == "leader"
    assert cluster.call("get", "x") == 1
    assert cluster.check("linearizable")


def test_a_script_needs_the_feature_for_a_transfer():
    with pytest.raises(UsageError, match="cannot transfer its leadership"):
        SimulatedCluster("multipaxos").inject("leadership-transfer", "n2")


@pytest.mark.parametrize(("role", "lingers"), [("leader", True), ("follower", False)])
def test_only_a_leader_runs_on_after_its_removal(role, lingers):
    cluster = SimulatedCluster("raft-kv")
    cluster.call("put", "x", 1)
    leaving = next(node for node in cluster.nodes if cluster.node(node).role == role)
    cluster.inject("leave", leaving, amount=2)
    cluster.sleep(1)
    assert (leaving in cluster.running) == lingers
    cluster.sleep(2)
    assert leaving not in cluster.running


def test_a_request_for_the_current_leader_is_no_use_of_the_feature():
    cluster = SimulatedCluster("raft-kv")
    cluster.call("put", "x", 1)
    counts = []
    for role in ("leader", "follower"):
        cluster.inject("leadership-transfer", next(node for node in cluster.nodes if cluster.node(node).role == role))
        cluster.sleep(0.5)
        counts.append(completed_transfers(Evidence(cluster.history, cluster.trace)))
    assert counts == [0, 1]


def test_other_faults_leave_no_operation_at_a_node_that_never_joins():
    registry = registry_of(["raft-kv"])
    (group,) = run_groups([registry.claim("raft.membership")], registry, Options())
    plan = group.plans.draw(13)
    assert {each.node for each in plan.operations} - {*plan.node_ids}
    moment = Moment(at_ns=0, node="n1", note="start", k=1, k_of_all=1)
    variation = Variation(seed=13, prefix_faults=(), moment=moment, fault_seed=0)
    check_plan(replace(group.plans, varied={0: variation}).draw(0), registry.system("raft-kv"))


class NeverShrinksToOne(Raft):
    def may_change(self):
        return super().may_change() and len(self.members) > 2


@pytest.mark.slow
def test_a_stuck_change_is_refuted_although_others_wait_behind_it():
    stuck = replace(REFERENCE, nodes=NeverShrinksToOne, mutants=(), masks=())
    found = [verdict for _, verdict in verdicts("raft", stuck, DESCENTS[:4], nodes=3, only="membership")]
    assert [type(each) for each in found] == [Refuted] * 4
