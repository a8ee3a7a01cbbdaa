"""A cluster of real servers: how it starts and ends, what is drawn for it, and what its verdicts are worth."""

import re
import shlex
import threading
from collections import Counter
from contextlib import suppress

import psutil
import pytest
from probing import KV, MS, PROBE, ask, eventually, is_there, say

from upheld import Fault, Kind, Plan, Refuted, Undecided, Upheld, UsageError, cluster, read_history
from upheld.harness.faults import FAULTS
from upheld.harness.plan import Phases
from upheld.harness.servers.faults import ACTIONS, FAULTS_BY_NAME
from upheld.harness.servers.generation import draw_faults

BRIEFLY = {"seconds": 0.5, "settle": 0, "timeout": 30, "actions": ["get", "put"]}


@pytest.fixture(autouse=True)
def temporary_folders(tmp_path, monkeypatch):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))


@pytest.mark.slow
def test_the_story_of_a_lost_write_names_the_fault():
    written = threading.Event()

    def noting(call, server):
        answer = ask(call, server)
        if call.action == "put":
            written.set()
        return answer

    with cluster(KV, nodes=1, leader=lambda _: written.wait(30), grace=30) as servers:
        kill = Fault(fault="kill", nodes=("leader",), at_ns=0)
        verdict = servers.exercise(noting, "kv", faults=[kill], **BRIEFLY | {"seconds": 1})
    assert isinstance(verdict, Refuted)
    for line in (r"(put|get)\(.*\) succeeds on n1", "crash n1, until", r"get\(.*\) succeeds on n1"):
        assert re.search(rf"at [\d.]+ s: {line}", str(verdict.anomaly))
    assert (servers.folder / "history.jsonl").exists()


@pytest.mark.slow
def test_a_server_that_keeps_its_writes_is_upheld_once_and_leaves_no_folder():
    with cluster([*KV, "--sync"], nodes=1) as servers:
        faults = [Fault(fault="kill", at_ns=900 * MS)]
        verdict = servers.exercise(ask, "kv", faults=faults, **BRIEFLY | {"seconds": 1})
        with pytest.raises(UsageError, match="start a new cluster"):
            servers.exercise(ask, "kv")
    assert (type(verdict), verdict.evidence["faults"], servers.folder.exists()) == (Upheld, {"crash": 1}, False)


@pytest.mark.slow
def test_faults_that_cannot_be_done_or_hit_nothing_are_told_and_nothing_is_upheld(monkeypatch):
    monkeypatch.setenv("UPHELD_LIBFAKETIME", "nowhere")
    with cluster(KV, nodes=2, clocks=True) as servers:
        n1 = servers.servers[0]
        verdict = servers.exercise(lambda call: ask(call, n1), "kv", faults="partition,clock-step,rot", **BRIEFLY)
    assert isinstance(verdict, Undecided)
    assert {
        "skipped: rot (only the simulator supports it)",
        "skipped: clock-step (libfaketime is not installed)",
        "partition had no effect: no traffic was affected",
    } <= set(verdict.notes)


@pytest.mark.slow
def test_nodes_that_talk_past_the_proxy_or_end_by_themselves_are_told():
    with cluster([*PROBE, "{host}:{n2.port},{peers}"]) as servers:
        say(servers.servers[0], "echo", 0, "hello")
        supervisor = (third := psutil.Process(say(servers.servers[2], "pid"))).parent()
        third.kill()
        eventually(lambda: not is_there(supervisor))
        told = str(servers.exercise(lambda _: None, "kv", faults="partition", **BRIEFLY))
    assert "n1 connects to n2 without the proxy" in told
    assert "n3 exited unexpectedly with status 137" in told


@pytest.mark.slow
def test_an_operation_is_tried_once_and_is_info_when_its_time_is_up_whatever_was_declared_definite():
    calls, never = [], threading.Event()
    with cluster(KV, nodes=1) as servers:
        how = BRIEFLY | {"timeout": 0.1, "recovery": 0, "definite": (OSError,)}
        verdict = servers.exercise(lambda call: calls.append(call) or never.wait(), "kv", **how)
    never.set()
    kinds = Counter(each.kind for each in read_history(servers.folder / "history.jsonl") if each.process != "phases")
    eventually(lambda: kinds == {Kind.INVOKE: len(calls), Kind.INFO: len(calls)})
    assert len({call.process for call in calls}) == len(calls)
    assert "nothing was proven" in verdict.reason


@pytest.mark.slow
def test_nothing_is_upheld_without_the_final_reads():
    def until_the_end(call, server):
        if '"final"' in (servers.folder / "history.jsonl").read_text():
            raise ConnectionRefusedError
        return ask(call, server)

    with cluster(KV, nodes=1) as servers:
        verdict = servers.exercise(until_the_end, "kv", recovery=0, **BRIEFLY)
    assert isinstance(verdict, Undecided)
    assert "final reads did not succeed on n1" in verdict.notes


def test_a_daemon_ends_with_a_block_that_raises():
    with suppress(KeyError), cluster(["sh", "-c", f"setsid {shlex.join(PROBE)} &"], nodes=1) as servers:
        daemon = psutil.Process(say(servers.servers[0], "pid"))
        raise KeyError
    assert not is_there(daemon)


@pytest.mark.slow
def test_placeholders_are_filled_in_and_other_braces_left_alone():
    with cluster(KV, nodes=2) as servers:
        n1, n2 = servers.servers
        assert (
            n1.fill('{node} {n2.port} {{port}} ${port} {"id":{number}}')
            == f'n1 {n2.port} {{port}} ${{port}} {{"id":1}}'
        )
        assert n1.fill("{port:raft}") == n2.fill("{n1.port:raft}") != str(n1.port)


@pytest.mark.sampled
@pytest.mark.parametrize(
    ("command", "how", "told"),
    [
        ("./nothing", {}, "cannot start ./nothing: No such file"),
        ("sh -c 'echo no config; exit 3'", {}, "n1 exited unexpectedly with status 3; .*n1.log ends with 'no config'"),
        ("sleep 60", {"startup": 0.1}, "n1 is not up after 0.1 s"),
        ("sleep {prot}", {}, "no placeholder 'prot'; did you mean"),
        ("sleep {n7.port}", {}, "no node 'n7'"),
        ("sleep '", {}, "cannot be split"),
        ("", {}, "the command is empty"),
    ],
)
def test_a_server_that_does_not_come_up_gets_a_sentence(command, how, told):
    with pytest.raises(UsageError, match=told), cluster(command, nodes=1, **how):
        pass


def test_so_does_a_run_that_makes_no_sense():
    wrong = {
        "did you mean pause": {"faults": "paus"},
        "kv has no action 'read'": {"actions": ["read"]},
        "seconds is nan": {"seconds": float("nan")},
        "needs an `at_ns`": {"faults": [Fault(fault="pause")]},
        "cannot have the cause halt": {"faults": [Fault(fault="pause", cause="halt", at_ns=0)]},
        "targets unknown node 'n2'": {"faults": [Fault(fault="pause", at_ns=0, nodes=("n2",))]},
        "the mode replay": {"faults": [Fault(fault="partition", at_ns=0, sides=(("n1",),), mode="replay")]},
        "pass `leader` to the cluster": {"faults": [Fault(fault="pause", at_ns=0, nodes=("leader",))]},
        "the initial value of the bank is unknown": {"model": "bank", "ask": lambda _: None},
        "must return an upheld.Call": {"draw": lambda *_: "get"},
        "overlap from 1 to 10": {"overlap": 0},
        "Invalid enum value 'node'": {"sessions": "node"},
        "must be a named function": {"faults": [lambda _: None]},
        "must be a function": {"ask": lambda: None},
        "which is not a JSON value; convert it first": {"ask": lambda _: object()},
    }
    with cluster(KV, nodes=1) as servers:
        for told, how in wrong.items():
            with pytest.raises(UsageError, match=told):
                servers.exercise(**{"ask": ask, "model": "kv", "seconds": 1} | how)


@pytest.mark.parametrize("nodes", [1, 2, 3, 5])
def test_a_seed_draws_every_fault_that_is_named_one_after_the_other(nodes):
    names = [name for name, fault in FAULTS_BY_NAME.items() if fault.fault in ACTIONS]
    for seed in range(10):
        plan = Plan(system="live", seed=seed, nodes=nodes, phases=Phases(heal_ns=20_000 * MS))
        faults, again = (list(draw_faults(plan, names, 4_000 * MS, has_leader=False)) for _ in range(2))
        times = [time for fault in faults for time in (fault.at_ns, fault.at_ns + fault.undo_after_ns)]
        assert (faults, {fault.fault for fault in faults}) == (again, set(ACTIONS))
        assert [*times, plan.phases.heal_ns] == sorted([*times, plan.phases.heal_ns])
        assert not any(FAULTS[fault.fault].problem(fault) for fault in faults if fault.fault in FAULTS)


@pytest.mark.slow
def test_an_action_that_only_raises_programming_errors_is_not_upheld():
    def without_delete(call, server):
        return {"get": ask, "put": ask}[call.action](call, server)

    with cluster(KV, nodes=1) as servers:
        verdict = servers.exercise(without_delete, "kv", **BRIEFLY | {"actions": ["get", "put", "delete"]})
    assert isinstance(verdict, Undecided)
    assert [entry.name for entry in verdict.coverage.unchecked] == ["delete"]


@pytest.mark.slow
def test_an_assertion_in_the_client_function_is_not_upheld():
    failures = [AssertionError("rare")]

    def fail_once(call, server):
        if call.action == "get" and failures:
            raise failures.pop()
        return ask(call, server)

    with cluster(KV, nodes=1) as servers:
        verdict = servers.exercise(fail_once, "kv", **BRIEFLY)
    assert isinstance(verdict, Undecided)
    assert "assertions" in [entry.name for entry in verdict.coverage.unchecked]


@pytest.mark.slow
def test_unread_writes_can_be_accepted():
    def until_the_end(call, server):
        if '"final"' in (servers.folder / "history.jsonl").read_text():
            raise ConnectionRefusedError
        return ask(call, server)

    with cluster(KV, nodes=1) as servers:
        verdict = servers.exercise(until_the_end, "kv", recovery=0, accept=["final-reads"], **BRIEFLY)
    assert isinstance(verdict, Upheld)
