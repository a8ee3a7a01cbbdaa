"""A script passes only if its calls could have refuted the check, and if the check has examined them."""

from __future__ import annotations

import pytest

from upheld import SimulatedCluster

BOUND_NS = 300_000_000
ADD = ("add", "p1", ["Lamp", 999, 10])


@pytest.mark.parametrize(
    ("write", "wait", "read"),
    [
        pytest.param(("update", "p1", [None, 5, None]), 0.4, ("get", "p1", BOUND_NS), id="price"),
        pytest.param(("remove", "p1"), 0.4, ("get", "p1", BOUND_NS), id="remove"),
        pytest.param(("update", "p1", [None, None, 5]), 0.1, ("get", "p1", BOUND_NS // 6), id="own-bound"),
        pytest.param(("update", "p1", [None, None, 5]), 0.4, ("search", "lamp", BOUND_NS), id="search"),
    ],
)
@pytest.mark.parametrize(("mutants", "expected"), [("ignores-bound", "refuted"), ("", "upheld")])
def test_the_staleness_bound_covers_every_write_and_bounded_read(write, wait, read, mutants, expected) -> None:
    cluster = SimulatedCluster("catalog", mutants=mutants, validate_calls=False)
    cluster.call(*ADD)
    cluster.call("add", "p2", ["Desk", 50, 1])
    cluster.sleep(0.4)
    cluster.call("get", "p2", BOUND_NS)
    replica = next(each for each in cluster.nodes if each != cluster.leader)
    cluster.partition(replica)
    cluster.call(*write, at=cluster.leader)
    cluster.sleep(wait)
    call = cluster.start(*read, at=replica)
    cluster.sleep(0.01)
    cluster.heal()
    call.result()
    assert cluster.check("catalog.staleness_bound").verdict == expected


@pytest.mark.parametrize(("claim", "bound"), [("staleness_bound", BOUND_NS), ("search_matches_get", None)])
def test_a_search_need_not_find_a_part_of_a_word(claim, bound) -> None:
    cluster = SimulatedCluster("catalog", validate_calls=False)
    cluster.call(*ADD)
    cluster.sleep(0.4)
    cluster.call("get", "p1", bound, at="n1")
    assert cluster.call("search", "lam", bound, at="n1") == []
    assert cluster.check(claim)


def test_a_wrong_result_of_a_write_does_not_refute_the_staleness_bound() -> None:
    cluster = SimulatedCluster("catalog", mutants="answers-nil")
    cluster.call(*ADD)
    cluster.call("update", "p9", [None, 1, 2])
    cluster.sleep(0.4)
    cluster.call("get", "p1", BOUND_NS)
    assert cluster.check("staleness_bound").verdict == "undecided"
    assert cluster.check("applies_writes").verdict == "refuted"


def test_a_read_within_its_bound_of_every_write_does_not_test_the_bound() -> None:
    cluster = SimulatedCluster("catalog")
    cluster.call(*ADD)
    cluster.call("get", "p1", BOUND_NS)
    assert cluster.check("staleness_bound").is_vacuous


@pytest.mark.parametrize(
    ("system", "write", "read"),
    [
        ("raft-kv", ("put", "x", 1), ("get", "x")),
        ("catalog", ADD, ("get", "p1")),
        ("transactions", ("txn", [["w", 0, 1], ["w", 1, 2]]), ("txn", [["r", 0, None], ["r", 1, None]])),
    ],
)
@pytest.mark.parametrize("name", ["read-your-writes", "monotonic-reads", "session.three.global", "session"])
def test_a_session_guarantee_needs_a_session_that_puts_it_at_risk(system, write, read, name) -> None:
    cluster = SimulatedCluster(system)
    cluster.call(*write, at="n1")
    cluster.sleep(0.2)
    cluster.call(*read, at="n2")
    result = cluster.check(name)
    assert result.is_vacuous
    assert "client=" in str(result)
    cluster.call(*read, at="n1")
    cluster.call(*read, at="n1")
    assert cluster.check(name)


def test_a_guarantee_that_no_result_could_refute_is_vacuous() -> None:
    cluster = SimulatedCluster("raft-kv")
    cluster.call("put", "x", 1)
    cluster.call("put", "x", 2)
    cluster.call("get", "x")
    assert "check session.three.global" in str(cluster.check("monotonic-writes"))
    assert cluster.check("writes-follow-reads").is_vacuous
    cluster.call("put", "x", 3)
    assert cluster.check("writes-follow-reads")


def test_a_read_with_a_custom_name_is_no_update(simulated_cluster) -> None:
    cluster = simulated_cluster("script_tally.py")
    cluster.call("tally")
    cluster.call("tally")
    assert cluster.check().is_vacuous
    assert cluster.check("tally.nonnegative").is_vacuous
    cluster.call("bump")
    cluster.call("tally")
    assert cluster.check()


@pytest.mark.parametrize("names", [["tally.nonnegative"], []])
def test_a_claim_is_not_upheld_on_actions_that_its_workload_lacks(simulated_cluster, names) -> None:
    cluster = simulated_cluster("script_tally.py", validate_calls=False)
    for action in ("tally", "bump", "tally"):
        cluster.call(action)
    assert cluster.call("estimate") == -1
    result = cluster.check(*names)
    assert result.is_vacuous
    assert "never calls estimate" in str(result)


@pytest.mark.parametrize(("name", "unit"), [("k-atomic", "k"), ("delta-atomic", "delta_ns"), ("t-visible", "t_ns")])
def test_a_staleness_model_does_not_pass_lost_data(name, unit) -> None:
    cluster = SimulatedCluster("quorum", mutants="never-syncs")
    cluster.call("put", "x", 1)
    cluster.call("get", "x")
    assert cluster.check(name)
    cluster.crash(*cluster.nodes)
    cluster.restart()
    assert cluster.call("get", "x") is None
    result = cluster.check(name)
    assert result.verdict == "undecided"
    assert not result.is_vacuous
    assert result.verdicts[name].evidence[unit] > 1
