"""The user's functions in a run on real servers (clients, setup and faults), and the faults that damage files."""

import asyncio
import os
from contextlib import contextmanager

import pytest
from model_stores import make
from probing import MS, PROBE, REPLICA, ask, unchecked

from upheld import Answer, Fault, Kind, Plan, ServerCluster, Undecided, Upheld, UsageError, cluster, read_history
from upheld.harness.plan import Phases
from upheld.harness.servers.generation import draw_faults, fault_names

BRIEFLY = {"seconds": 0.4, "settle": 0, "timeout": 30, "actions": ["get", "put"]}


@pytest.fixture(autouse=True)
def temporary_folders(tmp_path, monkeypatch):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))


@pytest.mark.slow
def test_async_functions_share_one_loop_and_a_late_call_is_cancelled():
    store, steps, loops, cancelled = make("kv"), [], set(), []

    async def setup(servers):
        assert isinstance(servers, ServerCluster)
        steps.append([server.name for server in servers])

    async def ready(_):
        steps.append("ready")
        return True

    async def client(call, _):
        loops.add(asyncio.get_running_loop())
        if call.argument == 1:
            try:
                await asyncio.Future()
            finally:
                cancelled.append(call)
        return store(call)

    with cluster(PROBE, nodes=1, setup=setup, ready=ready) as servers:
        verdict = servers.exercise(client, "kv", **BRIEFLY | {"timeout": 0.5})
    assert (type(verdict), steps, len(loops), len(cancelled)) == (Upheld, [["n1"], "ready"], 1, 1)


@pytest.mark.slow
def test_setup_that_raises_is_a_usage_error():
    with pytest.raises(UsageError, match="`setup` raised ZeroDivisionError"), cluster(PROBE, setup=lambda _: 1 / 0):
        pass


@pytest.mark.slow
def test_read_only_clients_only_read_and_answers_name_their_nodes(tmp_path):
    store = make("kv")
    with cluster(PROBE, nodes=2, folder=tmp_path / "run") as servers:
        n2 = servers[1]
        names = [n2, "n2", (n2.host, n2.port), n2.fill("{address}"), f"localhost:{n2.port}"]
        servers.exercise(lambda call: Answer(store(call), names[call.process]), "kv", clients=2, readers=3, **BRIEFLY)
    operations = read_history(tmp_path / "run/history.jsonl").operations
    assert {each.process for each in operations if each.action == "put"} == {0, 1}
    assert {(each.process, each.node) for each in operations} == {(number, "n2") for number in range(5)}


def fault_functions(log):
    def plain(server):
        log.extend(["start", "end"])

    def generator(server, servers):
        log.append("start")
        yield
        log.append("end")

    async def asynchronous(server):
        log.append("start")
        yield
        log.append("end")

    @contextmanager
    def manager(server):
        yield from generator(server, ())

    return {each.__name__: each for each in (plain, generator, asynchronous, manager)}


@pytest.mark.parametrize("name", fault_functions([]))
@pytest.mark.slow
def test_custom_fault_is_drawn_and_recorded(name, tmp_path):
    log = []
    with cluster(PROBE, nodes=1, folder=tmp_path / "run") as servers:
        verdict = servers.exercise(make("kv"), "kv", faults=[fault_functions(log)[name]], **BRIEFLY)
    assert (type(verdict), log, verdict.evidence["faults"]) == (Upheld, ["start", "end"], {name: 1})
    events = read_history(tmp_path / "run/history.jsonl").of("nemesis")
    assert [(each.kind, each.action, each.value) for each in events] == [
        (Kind.INFO, action, ("n1",)) for action in (name, f"undo-{name}")
    ]


@pytest.mark.slow
def test_custom_fault_that_fails_does_not_count_and_one_that_stops_a_server_is_allowed():
    def broken(_):
        raise KeyError("leader")

    def declined(_):
        return False

    def remove(server):
        server.run("kill $(cat pid)")

    with cluster([*REPLICA, "{n1.address}"], nodes=2, custom_faults=[broken, declined, remove]) as servers:
        faults = [Fault(fault=name, nodes=("n2",), at_ns=0) for name in ("broken", "declined", "remove")]
        verdict = servers.exercise(ask, "kv", faults=faults, **BRIEFLY)
    assert (type(verdict), unchecked(verdict)) == (Undecided, ["broken", "declined"])
    assert "it raised KeyError: 'leader'" in verdict.reason
    assert "n2 exited after remove, which is allowed, with status 143" in str(verdict)


@pytest.mark.slow
def test_custom_fault_that_did_not_start_excuses_no_exit():
    def declined(server):
        server.run("kill $(cat pid)")
        return False

    with cluster([*REPLICA, "{n1.address}"], nodes=2, custom_faults=[declined]) as servers:
        verdict = servers.exercise(ask, "kv", faults=[Fault(fault="declined", nodes=("n2",), at_ns=0)], **BRIEFLY)
    assert unchecked(verdict) == ["exits", "declined"]


@pytest.mark.slow
def test_custom_fault_on_several_nodes_may_skip_some_but_not_fail():
    def skips(server):
        return server.name == "n1"

    def fails(server):
        return {"n1": True}[server.name]

    with cluster(PROBE, nodes=2, custom_faults=[skips, fails]) as servers:
        faults = [Fault(fault=name, at_ns=0) for name in ("skips", "fails")]
        verdict = servers.exercise(make("kv"), "kv", faults=faults, **BRIEFLY)
    assert (type(verdict), unchecked(verdict)) == (Undecided, ["fails"])
    assert "it raised KeyError: 'n2' for n2" in verdict.reason


def test_overlapping_faults_are_drawn_on_request():
    plan = Plan(system="live", phases=Phases(heal_ns=8_000 * MS))
    faults = draw_faults(plan, ["pause", "kill", "partition"], 4_000 * MS, has_leader=False, overlap=2)
    active = [sum(0 <= one.at_ns - other.at_ns < other.undo_after_ns for other in faults) for one in faults]
    assert (len(faults), max(active), len({each.fault for each in faults})) == (4, 2, 3)


@pytest.mark.slow
def test_file_faults_change_only_files_that_the_server_wrote_in_its_folder(tmp_path):
    outside, content = tmp_path / "outside", bytes(range(200))
    outside.mkdir()
    (outside / "file").write_bytes(content)

    def command(server):
        (server.folder / "config").write_bytes(content)
        return PROBE

    with cluster(command, nodes=1) as servers:
        folder = servers[0].folder
        (folder / "link").symlink_to(outside / "file")
        (folder / "folder").symlink_to(outside)
        os.link(outside / "file", folder / "hard")
        (folder / "a\n200 .").mkdir()
        (folder / "a\n200 ." / "config").write_bytes(content)
        (victim := folder / "-it's $(a) file").write_bytes(content + bytes(100_000))
        (folder / "preallocated").write_bytes(bytes(1_000))
        for _ in range(2):
            with servers.fault("truncate", count=50):
                pass
        assert victim.read_bytes() == content[:100]
        with servers.fault("bit-flip", count=1):
            assert (int.from_bytes(victim.read_bytes()) ^ int.from_bytes(content[:100])).bit_count() == 1
        assert (outside / "file").read_bytes() == (folder / "config").read_bytes() == content
    assert {"truncate", "bit-flip"}.isdisjoint(fault_names("storm,disks,crashes"))


@pytest.mark.slow
def test_exit_after_a_file_fault_is_reported_and_allowed():
    with cluster([*REPLICA, "-"], nodes=1, files="jour*") as servers:
        fault = Fault(fault="truncate", count=1, at_ns=200 * MS)
        verdict = servers.exercise(ask, "kv", faults=[fault], recovery=0.5, **BRIEFLY | {"seconds": 1})
    assert unchecked(verdict) == ["final-reads"]
    for text in (
        "truncated journal on n1 from",
        "n1 exited after truncate, which is allowed",
        "the journal is damaged",
    ):
        assert text in str(verdict)
