"""A script that ends as a campaign does can decide convergence and durability, by the claims that apply to it."""

from __future__ import annotations

from dataclasses import replace

import pytest
from script_stores import EagerGossip, Forgets, Gossip, Island, KeepsRefused, LazyPrimary, SingleCopy
from script_tally import SYSTEM, Counting, Idle, Tally

from upheld import Fault, SimulatedCluster, Variant
from upheld.claims.scripts.ending import ending_of
from upheld.harness.plan import PlannedOperation, write_plan
from upheld.histories.errors import UsageError
from upheld.histories.evidence import Evidence

STORES = pytest.mark.parametrize(("node", "expected"), [(Gossip, "upheld"), (Island, "refuted")])


def write_in_partition(node: type) -> SimulatedCluster:
    cluster = SimulatedCluster(node, suite="available-store")
    cluster.partition("n1")
    cluster.call("put", "x", 1, at="n1")
    return cluster


@STORES
@pytest.mark.parametrize("names", [(), ("eventual",), ("converges",)])
def test_finish_ends_all_faults_and_decides_convergence(node, expected, names) -> None:
    cluster = write_in_partition(node)
    cluster.crash("n2")
    cluster.pause("n3")
    assert cluster.check(*names).needs_finish
    cluster.finish()
    assert cluster.crashed == cluster.paused == []
    assert cluster.check(*names).verdict == expected


@pytest.mark.parametrize(("node", "expected"), [(SingleCopy, "upheld"), (Forgets, "refuted")])
def test_finish_decides_durability(node, expected) -> None:
    cluster = SimulatedCluster(node, suite="linearizable-store")
    cluster.call("put", "x", 1)
    cluster.crash("n1")
    cluster.finish()
    assert cluster.check("durable").verdict == expected


@STORES
def test_own_reads_decide_convergence_if_they_are_late_and_cover_the_nodes(node, expected) -> None:
    cluster = write_in_partition(node)
    cluster.heal()
    for name in cluster.nodes:
        cluster.call("get", "x", at=name)
    assert "cluster.finish()" in str(cluster.check("eventual"))
    cluster.sleep(7)
    cluster.call("get", "x", at="n1")
    assert 'n2 answered no final read of "x"' in str(cluster.check("eventual"))
    cluster.call("get", "x", at="n2")
    cluster.call("get", "x", at="n3")
    assert cluster.check("eventual").verdict == expected


def test_a_read_counts_for_the_node_that_answered() -> None:
    cluster = SimulatedCluster(SingleCopy, suite="linearizable-store")
    cluster.call("put", "x", 1)
    cluster.finish()
    message, _, claims = str(cluster.check("eventual")).rpartition("\n")
    assert message == 'undecided: eventual\n    n2 answered no final read of "x"'
    assert "store.durable" in claims
    assert "no_exceptions" not in claims


@pytest.mark.parametrize("step", [lambda c: c.call("put", "x", 2, at="n1"), lambda c: c.partition("n1")])
@pytest.mark.parametrize("name", ["eventual", "converges"])
def test_a_later_update_or_fault_needs_another_ending(step, name) -> None:
    cluster = write_in_partition(Gossip)
    cluster.finish()
    cluster.call("get", "x", at="n2")
    assert cluster.check(name)
    step(cluster)
    cluster.call("get", "x", at="n1")
    assert "cluster.finish()" in str(cluster.check(name))
    cluster.finish()
    assert cluster.check(name)


@pytest.mark.slow
@STORES
def test_the_ending_is_saved_and_replays(node, expected, tmp_path, upheld) -> None:
    cluster = write_in_partition(node)
    assert b"phases" not in write_plan(cluster.plan).partition(b'"script":')[2]
    cluster.check("eventual")
    cluster.finish()
    cluster.check("eventual")
    assert upheld("replay", cluster.save(tmp_path)).status == (expected == "refuted")


def test_an_undeclared_feature_refutes_nothing() -> None:
    cluster = write_in_partition(Gossip)
    cluster.call("put", "x", 2, at="n1", client="ann")
    assert cluster.call("get", "x", at="n2", client="ann") is None
    assert "ap.read_your_writes" not in cluster.check().verdicts
    assert 'add "read-your-writes" to `features`' in str(cluster.check("ap.read_your_writes"))
    assert cluster.check("read-your-writes").verdict == "refuted"


def test_a_repeated_value_does_not_refute_a_claim_that_assumes_unique_ones() -> None:
    cluster = SimulatedCluster("quorum")
    cluster.call("put", "x", 1)
    cluster.call("put", "x", 1)
    cluster.call("get", "x")
    assert cluster.check().verdict == "undecided"
    assert "writes 1 twice" in str(cluster.check())


def test_writing_the_initial_value_does_not_refute_a_claim_that_assumes_unique_ones() -> None:
    cluster = SimulatedCluster("quorum")
    cluster.call("put", "x", 1)
    cluster.call("put", "x", None)
    cluster.call("get", "x")
    result = cluster.check()
    assert result.verdict == "undecided"
    assert "writes null" in str(result)


def test_a_repeated_value_does_not_hide_the_violation_of_a_consistency_model() -> None:
    cluster = SimulatedCluster(Island, suite="linearizable-store")
    cluster.call("put", "x", 1, at="n1")
    cluster.call("put", "x", 1, at="n1")
    cluster.call("get", "x", at="n2")
    assert cluster.check().verdict == "refuted"


def test_a_campaign_refers_planned_faults_to_a_script(simulate) -> None:
    with pytest.raises(pytest.fail.Exception, match=r"faults takes names.*SimulatedCluster"):
        simulate("feed", faults=[Fault(fault="crash", at_ns=0)])


def test_finish_reads_the_key_of_a_refused_write() -> None:
    cluster = SimulatedCluster(KeepsRefused, suite="available-store")
    cluster.call("put", "x", 1)
    assert cluster.start("put", "refused", 2).wait().outcome == "fail"
    cluster.finish()
    assert cluster.check().verdict == cluster.check("eventual").verdict == "refuted"


@STORES
@pytest.mark.parametrize("readers", [("n1", "n2"), ("n1", "n2", "n3")])
def test_settled_reads_count_against_the_claims_without_an_ending(node, expected, readers) -> None:
    cluster = write_in_partition(node)
    cluster.heal()
    for name in readers:
        cluster.call("get", "x", at=name)
    cluster.sleep(7)
    assert cluster.check()
    for name in readers:
        cluster.call("get", "x", at=name)
    assert cluster.check().verdict == expected
    assert cluster.check("valid_reads")
    cluster.call("put", "x", 2, at="n1")
    assert cluster.check().verdict == expected


class SendsOnce(Island, EagerGossip):
    """Never repairs a lost update, but a later one overwrites it."""


@pytest.mark.parametrize("names", [(), ("eventual",), ("converges",)])
def test_a_refutation_at_an_earlier_ending_stands(names, tmp_path, upheld) -> None:
    cluster = write_in_partition(SendsOnce)
    cluster.finish()
    cluster.call("put", "x", 2, at="n1")
    assert cluster.check(*names).verdict == "refuted"
    cluster.finish()
    assert [cluster.call("get", "x", at=name) for name in cluster.nodes] == [2, 2, 2]
    assert cluster.check(*names).verdict == "refuted"
    assert upheld("replay", cluster.save(tmp_path)).status == 1


@pytest.mark.parametrize(("node", "expected"), [(Gossip, "undecided"), (Island, "refuted")])
def test_reads_before_the_last_fault_can_only_refute(node, expected) -> None:
    cluster = write_in_partition(node)
    cluster.finish()
    cluster.crash(cluster.nodes)
    cluster.restart()
    assert cluster.check("eventual").verdict == expected


def test_an_update_after_the_ending_withholds_the_pass() -> None:
    cluster = write_in_partition(Gossip)
    cluster.finish()
    cluster.call("put", "y", 2)
    result = cluster.check()
    assert result.verdict == "undecided"
    assert result.needs_finish
    assert "cluster.finish()" in str(result)


def test_a_later_fault_does_not_change_a_saved_check(tmp_path, upheld) -> None:
    cluster = write_in_partition(Island)
    cluster.heal()
    cluster.sleep(7)
    for name in cluster.nodes:
        cluster.call("get", "x", at=name)
    assert cluster.check("eventual").verdict == "refuted"
    cluster.inject("delay", rate=1, amount=9)
    assert upheld("replay", cluster.save(tmp_path)).status == 1


def test_a_read_is_not_final_while_a_delayed_message_may_arrive() -> None:
    cluster = SimulatedCluster(LazyPrimary, suite="linearizable-store")
    cluster.inject("delay", "n2", rate=1, amount=100)
    cluster.call("put", "x", 1, at="n1")
    cluster.heal()
    cluster.sleep(7)
    assert [cluster.call("get", "x", at=name) for name in cluster.nodes] == [1, None, 1]
    cluster.sleep(300)
    assert cluster.check("eventual").verdict == "undecided"
    cluster.finish()
    assert cluster.check("eventual")


class Probing(Counting):
    """Its final phase ends with an update that has no standard name."""

    def operations(self, stage, rng):
        return [
            PlannedOperation(0, stage.final_ns, "tally", "a"),
            PlannedOperation(0, stage.final_ns + 1, "bump", "a", 1),
        ]


def test_an_update_is_not_a_read_because_the_final_phase_has_its_action() -> None:
    variant = Variant(nodes=Idle, client=Tally, workloads={"probing": Probing()})
    cluster = SimulatedCluster(replace(SYSTEM, name="probed", variants={"reference": variant}))
    cluster.call("bump", "x", 1)
    cluster.finish()
    assert {each.key for each in cluster.history.operations if each.action == "tally"} == {"x"}
    ending = ending_of(cluster.plan, cluster.system)
    assert ending.is_reached(Evidence(cluster.history))
    cluster.call("bump", "x", 2)
    assert not ending.is_reached(Evidence(cluster.history))


@pytest.mark.parametrize(("node", "expected"), [(SingleCopy, "upheld"), (Forgets, "refuted")])
@pytest.mark.parametrize("writer", [{}, {"at": "n1", "client": "ann"}])
def test_each_writer_makes_the_final_reads(node, expected, writer) -> None:
    cluster = SimulatedCluster(node, suite="linearizable-store")
    cluster.call("put", "x", 1, **writer)
    cluster.crash("n1")
    cluster.finish()
    assert cluster.check("causal").verdict == expected


@pytest.mark.parametrize(("name", "meant"), [("convergence", "eventual"), ("strong", "eventual.strong")])
def test_an_ambiguous_short_name_is_rejected(name, meant) -> None:
    cluster = write_in_partition(Island)
    cluster.finish()
    with pytest.raises(UsageError, match=f"ambiguous.*{meant}"):
        cluster.check(name)
    assert cluster.check("causal.convergence")
