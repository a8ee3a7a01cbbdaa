"""Runs on real servers that end on coverage: their plans, their triggered faults, and the reads after a restart."""

import os
import subprocess
import threading
from itertools import product

import psutil
import pytest
from msgspec.structs import replace
from probing import KV, MS, PROBE, REPLICA, ask, eventually, has_recorded, say, unchecked

from upheld import Call, Fault, Plan, Refuted, Upheld, UsageError, cluster, read_history
from upheld.harness.plan import Phases, read_plan
from upheld.harness.servers.clients import LiveClient
from upheld.harness.servers.faults import reported_name
from upheld.harness.servers.generation import draw_covering_faults, draw_faults, fault_names
from upheld.harness.servers.plans import ACKNOWLEDGEMENT
from upheld.harness.servers.power_loss import LossResult, NativeDisk
from upheld.harness.servers.probes import Probe, Probes
from upheld.harness.servers.supervisor import Descendants, list_processes

OPTIONS = {"settle": 0, "timeout": 30, "recovery": 60, "actions": ["get", "put"]}


@pytest.fixture(autouse=True)
def temporary_folders(tmp_path, monkeypatch):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))


def triggered(kind, **fields):
    return Fault(fault=kind, on=ACKNOWLEDGEMENT, undo_after_ns=30_000 * MS, **fields)


def targets(faults):
    return {(reported_name(each), *(each.sides[0] if each.sides else each.nodes)) for each in faults}


@pytest.mark.parametrize(("nodes", "has_leader", "overlap"), [(1, False, 1), (2, True, 1), (3, True, 2), (5, False, 1)])
def test_each_kind_is_planned_for_each_node(nodes, has_leader, overlap):
    for seed in range(20):
        plan, names = Plan(system="live", seed=seed, nodes=nodes), list(fault_names("full,delay,slow"))
        faults, _ = draw_covering_faults(plan, names, 4_000 * MS, has_leader=has_leader, overlap=overlap)
        expected = {("stop-all",), ("power-loss",), *product(["pause", "crash", "partition"], plan.node_ids)}
        assert targets(each for each in faults if each.on) == expected
        assert targets(faults) >= set(product(["delay", "slow"], plan.node_ids))
        assert len({reported_name(each) for each in faults if not each.on}) == len(names)


@pytest.mark.parametrize(("profile", "seconds"), [("pause,kill,partition", 108), ("full", 148)])
def test_documented_bounds(profile, seconds):
    _, bound_ns = draw_covering_faults(Plan(system="live"), list(fault_names(profile)), 4_000 * MS, has_leader=False)
    assert bound_ns == seconds * 1_000 * MS


@pytest.mark.parametrize("names", [["kill"], ["pause", "partition"]])
def test_short_run_hits_every_node(names):
    for seed in range(20):
        plan = Plan(system="live", seed=seed, nodes=5, phases=Phases(heal_ns=4_000 * MS))
        faults = draw_faults(plan, names, 4_000 * MS, has_leader=True)
        assert sorted(node for _, node in targets(faults)) == list(plan.node_ids)


def test_custom_fault_may_have_the_name_of_the_full_profile():
    assert fault_names("full", ["full"]) == {"full": True}


@pytest.mark.parametrize(
    "draw", [None, lambda _, number: Call("put", f"k{number}", number)], ids=["workload", "own calls"]
)
@pytest.mark.slow
def test_run_ends_on_coverage_and_replays(draw, tmp_path, monkeypatch):
    monkeypatch.setattr(
        "upheld.harness.servers.generation.RECOVERY_ALLOWANCE_NS", 200_000 * MS
    )  # above the test's limit
    progress = []
    with cluster(KV, nodes=2, folder=tmp_path / "first") as servers:
        servers.runner.show_progress = progress.append
        first = servers.exercise(ask, "kv", faults="pause", interval=0.2, draw=draw, rate=20, **OPTIONS)
    with cluster(KV, nodes=2) as servers:
        again = servers.replay(ask, tmp_path / "first/plan.json")
    for verdict in (first, again):
        assert (type(verdict), verdict.evidence["nodes_hit"]) == (Upheld, {"pause": ["n1", "n2"]})
        assert verdict.operations < 8_000
        assert "not tested: stop-all and power-loss" in str(verdict)
    assert progress[-2].startswith("fault 7 of 7 in at most 401.4 s: pause n")


@pytest.mark.parametrize("kill", [triggered("kill"), Fault(fault="kill", at_ns=0, undo_after_ns=MS)])
@pytest.mark.slow
def test_register_is_read_back_before_it_is_overwritten(kill):
    values, reads = {}, []

    def forgetful(call, server):
        """Keep one value for each incarnation of the server, and refuse the first reads after a restart."""
        try:
            pid = say(server, "pid")
        except OSError, ValueError:
            raise ConnectionRefusedError from None
        if call.action == "write":
            values[pid] = call.argument
        elif values.keys() - {pid} and len(reads) < 20:
            reads.append(call)
            raise ConnectionRefusedError
        return values.get(pid)

    with cluster(PROBE, nodes=1) as servers:
        options = OPTIONS | {"actions": ["read", "write"], "seconds": 60 if kill.on else 2}
        assert isinstance(servers.exercise(forgetful, "register", faults=[kill], **options), Refuted)


@pytest.mark.parametrize(("bug", "expected"), [("stale", Refuted), ("none", Upheld)])
@pytest.mark.slow
def test_isolated_node_is_asked_for_newer_writes(bug, expected, monkeypatch):
    monkeypatch.setattr("upheld.harness.servers.triggered.SEND_TIME_NS", 1_500 * MS)
    with cluster([*REPLICA, "{n1.address}", bug]) as servers:
        verdict = servers.exercise(ask, "kv", faults=[triggered("partition", sides=(("n3",),))], seconds=60, **OPTIONS)
    assert type(verdict) is expected
    assert verdict.evidence["injected"][0]["follows_write"]
    assert ("not tested: partition of n1, n2" in verdict.notes) == (expected is Upheld)


@pytest.mark.slow
def test_run_that_reaches_its_bound_is_undecided():
    with cluster(KV, nodes=1) as servers:
        verdict = servers.exercise(ask, "kv", faults=[triggered("pause")] * 20, seconds=0.5, **OPTIONS)
    assert "schedule" in unchecked(verdict)


@pytest.mark.slow
def test_run_in_which_no_write_triggers_a_fault_is_undecided(tmp_path, monkeypatch):
    monkeypatch.setattr("upheld.harness.servers.triggered.ACKNOWLEDGEMENT_TIME_NS", 0)

    def read_only_after_the_opening(call, server):
        if call.action == "put" and has_recorded(tmp_path, '"storm"'):
            raise ConnectionRefusedError
        return ask(call, server)

    with cluster(KV, nodes=1, folder=tmp_path / "run") as servers:
        verdict = servers.exercise(read_only_after_the_opening, "kv", faults="pause", interval=0.1, **OPTIONS)
    assert unchecked(verdict) == ["schedule"]
    assert "no write was acknowledged" in verdict.reason


@pytest.mark.slow
def test_run_in_which_a_kind_misses_a_node_is_undecided(monkeypatch):
    monkeypatch.setattr("upheld.harness.servers.triggered.NEW_WRITES", 0)
    with cluster(KV, nodes=2) as servers:
        node = servers.runner.targets.nodes["n2"]
        monkeypatch.setattr(node.processes, "pause", lambda: False)
        faults = [replace(triggered("pause", nodes=(name,)), undo_after_ns=500 * MS) for name in ("n1", "n2")]
        verdict = servers.exercise(ask, "kv", faults=faults, seconds=60, **OPTIONS)
    assert unchecked(verdict) == ["schedule"]
    assert "pause n2 never took effect" in verdict.reason


@pytest.mark.slow
def test_granted_lock_triggers_a_fault():
    lock = threading.Lock()

    def use_lock(call):
        return lock.acquire(blocking=False) if call.action == "acquire" else lock.release()

    with cluster(PROBE, nodes=1) as servers:
        verdict = servers.exercise(use_lock, "mutex", faults=[triggered("pause")], seconds=60, settle=0, timeout=30)
    assert (type(verdict), verdict.evidence["injected"][0]["follows_write"]) == (Upheld, True)


@pytest.mark.parametrize(("element", "is_write"), [(1, True), (None, False)])
@pytest.mark.slow
def test_drawn_dequeue_triggers_a_fault_unless_the_queue_is_empty(element, is_write):
    options = {"faults": [triggered("pause")], "seconds": 3, "settle": 0, "timeout": 30}
    with cluster(PROBE, nodes=1) as servers:
        verdict = servers.exercise(lambda _: element, "queue", draw=lambda _rng, _number: Call("dequeue"), **options)
    assert verdict.evidence["injected"][0]["follows_write"] == is_write


@pytest.mark.slow
def test_a_recorded_write_is_reported_on_its_thread_unless_a_probe_made_it(monkeypatch):
    send, note_write = LiveClient.send, Probes.note_write
    threads, reports, values = {}, set(), {}

    def observe_send(client, call, server):
        if call.action == "put":
            threads[client] = threading.get_ident()
        return send(client, call, server)

    def observe_write(probes, client, write):
        reports.add((type(client), client.attempts[-1].call is write, threads[client] == threading.get_ident()))
        note_write(probes, client, write)

    def use_map(call):
        return values.get(call.key) if call.action == "get" else values.update({call.key: call.argument})

    monkeypatch.setattr(LiveClient, "send", observe_send)
    monkeypatch.setattr(Probes, "note_write", observe_write)
    with cluster([*REPLICA, "{n1.address}", "none"]) as servers:
        servers.exercise(use_map, "kv", faults=[triggered("partition", sides=(("n3",),))], seconds=60, **OPTIONS)
    assert Probe in map(type, threads)
    assert reports == {(LiveClient, True, True)}


@pytest.mark.slow
def test_interrupt_right_after_the_trigger_leaves_no_process_stopped(monkeypatch):
    def interrupt(_):
        eventually(lambda: process.status() == psutil.STATUS_STOPPED)
        raise KeyboardInterrupt

    monkeypatch.setattr("upheld.harness.servers.probes.Probes.hold_writes", interrupt)
    with cluster(KV, nodes=1) as servers:
        process = psutil.Process(*servers.runner.targets.nodes["n1"].pids())
        with pytest.raises(KeyboardInterrupt):
            servers.exercise(ask, "kv", faults=[triggered("pause")], seconds=60, **OPTIONS)
        assert process.status() != psutil.STATUS_STOPPED


@pytest.mark.slow
def test_plan_of_an_earlier_release_has_no_probes(tmp_path):
    def count_clients(folder):
        return len({each.process % 1_000_000 for each in read_history(folder / "history.jsonl").operations})

    with cluster([*KV, "--sync"], nodes=1, folder=tmp_path / "new") as servers:
        with pytest.raises(UsageError, match="needs an `undo_after_ns`"):
            servers.exercise(ask, "kv", faults=[Fault(fault="pause", on=ACKNOWLEDGEMENT)])
        servers.exercise(ask, "kv", faults=[Fault(fault="kill", at_ns=0)], seconds=1, **OPTIONS)
    plan = read_plan(tmp_path / "new/plan.json")
    settings = {name: value for name, value in plan.settings.items() if name != "probes"}
    with cluster([*KV, "--sync"], nodes=1, folder=tmp_path / "old") as servers:
        servers.replay(ask, replace(plan, settings=settings))
    assert (count_clients(tmp_path / "new"), count_clients(tmp_path / "old")) == (4, 2)


def test_descendants_agree_with_psutil():
    script = "read line; sh -c 'echo; read line'; true"
    with subprocess.Popen(["sh", "-c", script], stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0) as shell:
        own, below_shell = Descendants(os.getpid(), set()), Descendants(shell.pid, list_processes())
        assert (below_shell.find(), psutil.Process(shell.pid) in own.find()) == ([], True)
        shell.stdin.write(b"\n")
        shell.stdout.readline()
        assert below_shell.find() == psutil.Process(shell.pid).children() != []
        assert set(own.find()) == set(psutil.Process().children(recursive=True))


@pytest.fixture
def doubts(monkeypatch):
    """The doubts of the next power losses. Later ones have none, even if another program flushes the file system."""
    doubts = []
    monkeypatch.setattr(NativeDisk, "lose_unsynced", lambda *_: LossResult(doubt=doubts.pop() if doubts else ""))
    return doubts


@pytest.mark.usefixtures("doubts")
@pytest.mark.parametrize("losses", [1, 2])
@pytest.mark.slow
def test_each_power_loss_follows_another_action(losses):
    with cluster([*KV, "--sync"], nodes=1, disks=True) as servers:
        if reason := servers.can("power-loss"):
            pytest.skip(reason)
        values, lock = {}, threading.Lock()

        def use_map(call):
            with lock:
                if call.action == "get":
                    return values.get(call.key)
                values[call.key] = call.argument
                return None

        options = OPTIONS | {"actions": ["get", "put", "delete"], "faults": [triggered("power-loss")] * losses}
        verdict = servers.exercise(use_map, "kv", seconds=60, **options)
    assert any("power-loss right after" in note for note in verdict.notes) == (losses == 1)


@pytest.mark.slow
@pytest.mark.parametrize("refuses", [False, True])
def test_run_without_writes_under_faults_says_so(tmp_path, refuses):
    def client(call, server):
        if refuses and call.action == "put" and has_recorded(tmp_path, "storm"):
            raise ConnectionRefusedError
        return ask(call, server)

    with cluster([*KV, "--sync"], nodes=1) as servers:
        pause = Fault(fault="pause", at_ns=0, undo_after_ns=100 * MS)
        verdict = servers.exercise(client, "kv", faults=[pause], seconds=3, **OPTIONS)
    assert any("since none was acknowledged" in note for note in verdict.notes) == refuses


@pytest.mark.slow
def test_a_profile_has_a_power_loss_for_each_write_action(monkeypatch, doubts):
    doubts.append("flushed")
    losses = (triggered("power-loss"),) * 2
    monkeypatch.setattr("upheld.harness.servers.cluster.draw_covering_faults", lambda *_, **__: (losses, 120_000 * MS))
    with cluster([*KV, "--sync"], nodes=1, disks=True) as servers:
        if reason := servers.can("power-loss"):
            pytest.skip(reason)
        verdict = servers.exercise(
            ask, "kv", faults="power-loss", **OPTIONS | {"actions": ["get", "put", "cas", "append"]}
        )
    assert [each["follows_write"] for each in verdict.evidence["injected"]] == [True] * (4 - len(doubts))
    assert "schedule" not in unchecked(verdict)
