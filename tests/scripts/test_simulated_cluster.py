"""`SimulatedCluster`: calls, faults, time, checks and the messages for wrong arguments."""

from __future__ import annotations

import random
import time
from pathlib import Path

import pytest
from script_stores import Floods, Forgets, LazyPrimary, Raises, ReadsClock, RefusesAll, RefusesWrites

from upheld import (
    CallFailed,
    NodeRaised,
    NondeterministicRun,
    OutcomeUnknown,
    Refused,
    SimulatedCluster,
    UsageError,
    run_plan,
)
from upheld.harness.simulator import driver, kernel

SUITES = Path(__file__).resolve().parents[2] / "examples" / "suites"


def store(node: type = LazyPrimary, **options) -> SimulatedCluster:
    return SimulatedCluster(node, suite="linearizable-store", **options)


@pytest.mark.parametrize(
    ("system", "write", "read", "expected"),
    [
        ("bank", ("transfer", {"from": "a", "to": "b", "amount": 3}), ("read",), {"a": 7, "b": 13, "c": 10}),
        ("feed", ("post", "ann", "hello"), ("read", "ann"), ["hello"]),
        ("raft-kv", ("put", "k", "v"), ("get", "k"), "v"),
        ("catalog", ("add", "p1", "Lamp", 999, 10), ("get", "p1"), ["Lamp", 999, 10]),
        ("profiles", ("put", "ann.city", "Oslo"), ("get", "ann.city"), "Oslo"),
        ("orders", ("create", 5000, ["o1", 99]), ("get", 5000, "o1"), 99),
        ("cache", ("set", "k", "v"), ("get", "k"), "v"),
        ("chat", ("send", "hello"), ("read",), ["hello"]),
    ],
)
def test_each_system_of_the_guide_answers_calls(system, write, read, expected) -> None:
    cluster = SimulatedCluster(system)
    cluster.call(*write)
    cluster.sleep(0.5)
    assert cluster.call(*read) == expected
    assert cluster.check().verdict != "refuted"


def test_in_a_partition_a_system_is_unavailable_or_inconsistent() -> None:
    consistent, available = SimulatedCluster("raft-kv"), SimulatedCluster("profiles")
    for cluster in (consistent, available):
        cluster.partition("n1")
        cluster.call("put", "ann.city", "Oslo", at="n2")
    with pytest.raises(OutcomeUnknown, match=r"get\('ann.city'\) at n1 is unknown: timeout"):
        consistent.call("get", "ann.city", at="n1")
    assert available.call("get", "ann.city", at="n1") is None
    assert available.check("linearizable").verdict == "refuted"


def test_a_deposed_leader_serves_a_stale_read() -> None:
    cluster = SimulatedCluster("raft-kv", mutants="leader-reads-without-quorum+without-check-quorum")
    cluster.call("put", "x", 1)
    old = cluster.leader
    cluster.partition("leader")
    cluster.run_until(lambda: cluster.leader != old)
    cluster.call("put", "x", 2, at=cluster.leader)
    read = cluster.start("get", "x", at=old)
    assert (read.result(), read.node) == (1, old)
    assert cluster.check().verdict == "refuted"


def test_an_answer_is_seen_without_its_question() -> None:
    cluster = SimulatedCluster("quorum", settings={"r": 1, "w": 1})
    cluster.partition("n3")
    cluster.call("put", "question", 1, at="n1")
    cluster.sleep(0.01)
    assert cluster.call("get", "question", at="n2") == 1
    cluster.heal()
    cluster.call("put", "answer", 2, at="n2")
    cluster.sleep(0.01)
    cluster.partition("n3")
    assert cluster.call("get", "answer", at="n3") == 2
    assert cluster.call("get", "question", at="n3") is None
    assert cluster.check("causal").verdict == "refuted"


def test_a_named_client_moves_between_the_sides_of_a_partition_and_stays() -> None:
    cluster = store()
    cluster.partition("n1")
    cluster.call("put", "x", 1, at="n1", client="ann")
    assert cluster.call("get", "x", at="n2") is None
    assert cluster.check("read-your-writes").verdict != "refuted"
    assert cluster.call("get", "x", at="n2", client="ann") is None
    assert cluster.check("read-your-writes").verdict == "refuted"
    with pytest.raises(OutcomeUnknown):
        cluster.call("put", "x", 2, client="ann")
    cluster.call("put", "x", 3)


def test_started_calls_overlap() -> None:
    cluster = store()
    calls = [cluster.start("put", "x", value, at="n1") for value in (1, 2)]
    assert not any(call.done for call in calls)
    assert [call.result() for call in calls] == [None, None]
    first, second = cluster.history.operations
    assert not first.precedes(second)


def test_crashes_and_pauses_outlast_a_heal() -> None:
    cluster = store()
    cluster.call("put", "x", 1)
    cluster.crash("n1")
    cluster.pause("n2")
    cluster.heal()
    assert (cluster.crashed, cluster.paused) == (["n1"], ["n2"])
    cluster.restart("n1")
    cluster.resume()
    assert (cluster.crashed, cluster.paused) == ([], [])
    assert cluster.node("n1").values == {"x": 1}


def test_one_fault_can_be_healed_alone() -> None:
    cluster = store()
    held = cluster.partition("n2", messages="update", mode="hold")
    cluster.inject("loss", "n3", rate=1)
    cluster.call("put", "x", 1, at="n1")
    cluster.sleep(1)
    assert cluster.node("n2").values == {}
    cluster.heal(held)
    cluster.sleep(1)
    assert (cluster.node("n2").values, cluster.node("n3").values) == ({"x": 1}, {})


def test_time_passes_in_seconds_and_a_wait_is_bounded() -> None:
    cluster = store()
    cluster.sleep(2.5)
    assert cluster.now == 2.5
    with pytest.raises(TimeoutError, match="within 5 simulated seconds"):
        cluster.run_until(lambda: False, within=5)
    assert cluster.now == 7.5


def test_the_leader_is_forgotten_when_it_crashes() -> None:
    cluster = SimulatedCluster("raft-kv")
    old = cluster.run_until(lambda: cluster.leader)
    cluster.crash(old)
    assert cluster.leader is None
    assert cluster.run_until(lambda: cluster.leader) != old
    assert cluster.check("election_safety")


@pytest.mark.parametrize("names", [(), ("linearizable",)])
def test_a_store_that_refuses_every_call_is_undecided(names) -> None:
    cluster = store(RefusesAll)
    assert cluster.check(*names).verdict == "undecided"
    with pytest.raises(Refused, match="closed"):
        cluster.call("put", "x", 1)
    with pytest.raises(CallFailed):
        cluster.call("get", "x")
    with pytest.raises(TypeError, match="undecided"):
        assert cluster.check(*names)


def test_elections_do_not_uphold_a_raft_whose_calls_all_time_out() -> None:
    cluster = SimulatedCluster("raft-kv")
    cluster.partition("n1")
    cluster.start("put", "x", 1, at="n1").wait()
    assert cluster.check().is_vacuous


def test_notes_do_not_uphold_a_raft_from_which_nothing_was_read() -> None:
    cluster = SimulatedCluster("raft-kv")
    cluster.call("put", "x", 1)
    assert cluster.check().is_vacuous
    assert cluster.check("state_machine_safety")
    cluster.call("get", "x")
    assert cluster.check()


@pytest.mark.parametrize("names", [(), ("linearizable",)])
def test_a_script_without_an_acknowledged_update_is_vacuous(names) -> None:
    cluster = store(RefusesWrites)
    cluster.start("put", "x", 1).wait()
    cluster.call("get", "x")
    result = cluster.check(*names)
    assert result.is_vacuous
    assert "no update was acknowledged" in str(result)


def test_a_plain_check_uses_only_claims_that_are_tested_with_the_settings() -> None:
    cluster = SimulatedCluster("quorum", settings={"r": 1, "w": 1})
    cluster.partition("n1")
    cluster.call("put", "x", 1, at="n1")
    cluster.call("get", "x", at="n2")
    assert cluster.check().verdict == "undecided"
    assert "with r=1, w=1; name a claim" in str(cluster.check())
    assert cluster.check("refines").verdict == "refuted"


def test_a_plain_check_accepts_a_drawn_setting_and_names_what_it_left_out() -> None:
    cluster = SimulatedCluster("raft-kv", settings={"pre_vote": False})
    cluster.call("put", "x", 1)
    cluster.call("get", "x")
    upheld, left_out = str(cluster.check()).splitlines()
    assert upheld.startswith("upheld: ")
    assert left_out.startswith("left out: ")
    assert "raft.pre_vote" in left_out


def test_a_reason_is_about_a_script_and_not_a_campaign_or_command() -> None:
    cluster = store(Forgets)
    cluster.call("put", "x", 1)
    cluster.crash("n1")
    cluster.restart()
    cluster.call("get", "x")
    assert "the final reads of cluster.finish(); check a consistency model" in str(cluster.check("durable"))
    bank = SimulatedCluster("bank")
    bank.call("transfer", {"from": "a", "to": "b", "amount": 15})
    bank.call("read")
    assert str(bank.check("nonnegative")).endswith("so no totals can be compared")


def test_each_named_check_must_be_conclusive() -> None:
    cluster = SimulatedCluster("raft-kv")
    cluster.call("put", "x", 1)
    cluster.call("get", "x")
    result = cluster.check("linearizable", "election_safety")
    assert result.is_vacuous
    assert str(result).startswith("undecided: raft.election_safety")
    cluster.crash(cluster.leader)
    cluster.run_until(lambda: cluster.leader)
    assert cluster.check("linearizable", "election_safety")


def test_a_check_waits_for_a_result_that_refutes_it() -> None:
    cluster = store()
    cluster.partition("n1")
    cluster.call("put", "x", 1, at="n1")
    cluster.call("get", "x", at="n1")
    cluster.start("get", "x", at="n2")
    assert cluster.check().verdict == "refuted"


def test_without_validation_a_call_may_be_unlike_those_of_the_workloads() -> None:
    with pytest.raises(UsageError, match=r"key of type str.*validate_calls=False"):
        store().call("put", 7, 1)
    cluster = SimulatedCluster("raft-kv", validate_calls=False)
    cluster.call("put", 7, 1)
    assert cluster.call("get", 7) == 1
    assert cluster.check("linearizable")


def test_claims_about_the_end_of_a_run_or_other_calls_are_set_aside() -> None:
    profiles, transactions = SimulatedCluster("profiles"), SimulatedCluster("transactions")
    profiles.partition("n1")
    for value, node in enumerate(profiles.nodes):
        profiles.call("put", "ann.city", value, at=node)
        profiles.call("get", "ann.city", at=node)
    assert profiles.check()
    transactions.call("txn", [["append", 0, 1]])
    assert transactions.call("txn", [["r", 0, None]]) == [["r", 0, [1]]]
    assert transactions.check()


def test_an_exception_in_a_node_names_its_line() -> None:
    cluster = store(Raises)
    with pytest.raises(
        NodeRaised, match=r"script_stores.py:\d+: n1 raised KeyError: 'x', while handling Put"
    ) as raised:
        cluster.call("put", "x", 1, at="n1")
    assert isinstance(raised.value.__cause__, KeyError)
    cluster.restart("n1")
    assert cluster.call("get", "x", at="n1") is None
    assert cluster.check("linearizable").anomaly.kind == "exception"
    assert list(run_plan(cluster.plan, cluster.system).evidence.history) == list(cluster.history)


def test_the_guards_apply_to_nodes_and_not_to_the_test() -> None:
    cluster = store(ReadsClock)
    call = cluster.start("get", "x")
    cluster.run_until(lambda: time.time() + random.random() and call.done)
    with pytest.raises(NondeterministicRun, match=r"time\.time.*script_stores\.py"):
        cluster.call("put", "x", 1)
    with pytest.raises(UsageError, match="cannot go on"):
        cluster.sleep(1)
    with pytest.raises(UsageError, match="cannot go on"):
        cluster.check()


def test_virtual_random_numbers_continue_from_step_to_step() -> None:
    cluster = store(ReadsClock, determinism="virtual")
    for value in (1, 2):
        cluster.call("put", "x", value, at="n1")
        cluster.call("get", "x", at="n1")
    assert list(run_plan(cluster.plan, cluster.system).evidence.history) == list(cluster.history)


def test_the_event_limit_stops_a_flood_but_not_a_long_script(monkeypatch) -> None:
    monkeypatch.setattr(kernel, "EVENTS_MAX", 1000)
    monkeypatch.setattr(driver, "EVENTS_MAX", 1000)
    with pytest.raises(UsageError, match="within one simulated second"):
        store(Floods)
    cluster = SimulatedCluster("raft-kv")
    cluster.sleep(20)
    assert cluster.plan.script.events > 2000
    assert not run_plan(cluster.plan, cluster.system).is_cut_off


def test_the_fixture_finds_a_file_next_to_the_test(simulated_cluster, monkeypatch, tmp_path) -> None:
    monkeypatch.chdir(tmp_path)
    assert simulated_cluster("script_stores.py:LazyPrimary@linearizable-store").call("get", "x") is None


@pytest.mark.parametrize(
    ("step", "message"),
    [
        (lambda c: c.call("write", "x", 1), r"no action 'write'.*call\('put', 'x', 1\)"),
        (lambda c: c.call("get"), r"lacks a key; write it like call\('get'"),
        (lambda c: c.call("put", "x"), "lacks an argument"),
        (lambda c: c.call("get", "x", "n1"), "too many arguments"),
        (lambda c: c.call("cas", "x", 1), "needs 2 values"),
        (lambda c: c.call("put", "x", object()), "must be JSON values"),
        (lambda c: c.call("get", "x", at="n4"), "no node 'n4'; the nodes are n1, n2, n3"),
        (lambda c: c.call("get", "x", timeout=0), "timeout must be above 0"),
        (lambda c: [c.start("get", "x", client="ann") for _ in "12"], "'ann' is still waiting for get"),
        (lambda c: c.restart("n1"), "cannot restart n1, which is running"),
        (lambda c: c.resume("n1"), "cannot resume n1, which is running"),
        (lambda c: [c.crash("n1") for _ in "12"], "which is crashed; you can crash n2, n3"),
        (lambda c: c.crash(), "crash needs a node"),
        (lambda c: c.crash(c.leader), "no leader now"),
        (lambda c: (c.crash("n1"), c.node("n1")), "n1 is crashed"),
        (lambda c: c.partition(), "needs two sides"),
        (lambda c: c.partition(c.nodes), "needs two sides"),
        (lambda c: c.partition(["n1", "n2"], ["n2", "n3"]), "n2 is on two sides"),
        (lambda c: c.partition("n1", messages="gossipp"), "no kind of message 'gossipp'"),
        (lambda c: c.partition("n1", messages="?"), "the kinds are .*append.*vote"),
        (lambda c: c.partition("n1", messages="update"), "no kind of message 'update'"),
        (lambda c: c.partition("n1", messages="request"), "no kind of message 'request'"),
        (lambda c: c.partition(cut="n1>n9"), "unknown node 'n9'"),
        (lambda c: c.heal("n1"), "heal takes no argument"),
        (lambda c: c.inject("lose"), "did you mean loss"),
        (lambda c: c.inject("loss"), "needs a `rate`"),
        (lambda c: c.inject("loss", rate="half"), "invalid field"),
        (lambda c: c.inject("clock-offset", "n1", amount_ns=5), "it takes amount"),
        (lambda c: c.inject("rollback", "n1", amount=1), "pass that to run_plan"),
        (lambda c: c.sleep(-1), "must not be negative"),
        (lambda c: c.sleep(2_000_000_000), "number of seconds"),
        (lambda c: c.run_until(c.leader), "must be a function"),
        (lambda c: c.check("linearisible"), "neither a consistency model.*raft.election_safety"),
        (lambda c: c.check("single_node_ca"), "needs a cluster with nodes=1"),
        (lambda c: SimulatedCluster("crdts", settings={"type": "zzz"}), "no type 'zzz'.*or-set"),
        (lambda c: SimulatedCluster("feed", nodes=1), "nodes must be one of 2, 3"),
        (lambda c: SimulatedCluster("raft-kv", settings={"heartbeat": 1}), "did you mean heartbeat_ns"),
        (lambda c: SimulatedCluster(LazyPrimary), "name the suite"),
        (lambda c: SimulatedCluster(SUITES / "partitioning.py", suite="partitioning"), "are processes"),
    ],
)
def test_a_wrong_argument_gets_a_message(step, message) -> None:
    with pytest.raises(UsageError, match=message):
        step(SimulatedCluster("raft-kv"))


def test_a_claim_about_another_type_is_refused() -> None:
    cluster = SimulatedCluster("crdts", settings={"type": "pn-counter"})
    cluster.call("add", 1)
    with pytest.raises(UsageError, match=r"needs a cluster with settings=.*or-set"):
        cluster.check("or-set.semantics")


def test_initial_data_that_the_claims_assume_cannot_be_changed() -> None:
    with pytest.raises(UsageError, match="accounts cannot be changed"):
        SimulatedCluster("bank", settings={"accounts": {"a": 100, "b": 10, "c": 10}})


def test_a_whole_float_is_the_integer_for_the_nodes_too() -> None:
    cluster = SimulatedCluster("raft-kv")
    cluster.call("put", "x", 1.0)
    assert cluster.call("cas", "x", 1, 2) is True
    assert cluster.check("linearizable")
