"""A script that ends as a campaign does can decide convergence and durability, by the claims that apply to it."""

from __future__ import annotations

import pytest
from script_stores import Forgets, Gossip, Island, SingleCopy

from upheld import Fault, SimulatedCluster
from upheld.harness.plan import write_plan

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


def test_a_repeated_value_does_not_hide_the_violation_of_a_consistency_model() -> None:
    cluster = SimulatedCluster(Island, suite="linearizable-store")
    cluster.call("put", "x", 1, at="n1")
    cluster.call("put", "x", 1, at="n1")
    cluster.call("get", "x", at="n2")
    assert cluster.check().verdict == "refuted"


def test_a_campaign_refers_planned_faults_to_a_script(simulate) -> None:
    with pytest.raises(pytest.fail.Exception, match=r"faults takes names.*SimulatedCluster"):
        simulate("feed", faults=[Fault(fault="crash", at_ns=0)])
