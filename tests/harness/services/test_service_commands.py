"""`Service.from_command`: how its programs start and end, and what is refused."""

import socket
from dataclasses import replace
from pathlib import Path

import pytest
from service_runs import SECOND, results

from upheld import Call, Fault, Plan, Service, UsageError, cluster, run_plan
from upheld.claims.registry import load
from upheld.harness.campaigns.source import load_user_code
from upheld.harness.plan import Occurrence, Phases, PlannedOperation
from upheld.harness.servers.described import cluster_arguments
from upheld.harness.services.diagnostics import describe_reimported
from upheld.harness.services.plans.faults import draw_service_faults
from upheld.usercode.loading import load_object
from upheld.usercode.sources import sources_in_use

ORIGIN = f"{Path(__file__).resolve().parent / 'programs' / 'commands' / 'members.py'}:SERVICE"


def run(*calls, origin=ORIGIN, **fields):
    operations = tuple(PlannedOperation(0, at_s * SECOND, action, node=node) for at_s, action, node in calls)
    system = load(origin).system
    phases = Phases(3 * SECOND, 3 * SECOND, 3 * SECOND, 9 * SECOND)
    return run_plan(Plan(system=system.name, nodes=2, operations=operations, phases=phases, **fields), system)


@pytest.mark.slow
def test_nodes_start_in_order_and_clients_wait_for_the_setup():
    done = run((0, "look", "n1"), (1, "look", "n1"), (1, "late", "n1"), (1, "look", "n2"))
    first, _, second = results(done)
    assert (first["role"], first["argv"], first["config"]) == ("seed-n1", (), "joined")
    assert (second["role"], second["argv"], second["config"]) == (None, ("127.0.0.1:20003",), "n2 {port}")
    assert first["main"] is second["main"] is True
    assert second["started"] >= first["started"] + 0.2
    assert (first["process"], second["process"]) == (0, 1_000_000)


@pytest.mark.slow
def test_nodes_do_not_start_at_the_same_instant(tmp_path):
    (tmp_path / "started.py").write_text("import time\nraise RuntimeError(time.time())")
    described = tmp_path / "apart.py"
    described.write_text("import upheld\nS = upheld.Service.from_command('python started.py', lambda call: 0, nodes=2)")
    (_, first), (_, second), *_ = run((1, "get", "n1"), origin=f"{described}:S").evidence.raised
    assert float(second.message) - float(first.message) == pytest.approx(0.01, abs=0.001)


@pytest.mark.slow
def test_a_program_ends_with_its_last_thread_and_keeps_its_files():
    done = run((1, "quit", "n1"), (2, "look", "n1"))
    before, after = results(done)
    assert (before["log"], after["log"], after["config"]) == ("", "bye", "joined")
    assert [error.message for error in done.errors] == ["the program ended"]


@pytest.mark.slow
def test_a_power_loss_finds_the_leader_and_spares_its_initial_files():
    crash = Fault(fault="crash", nodes=("leader",), at_ns=SECOND, undo_after_ns=1)
    done = run((2, "look", "n2"), faults=(crash,), settings={"power_loss": True})
    assert [note.node for note in done.evidence.trace.of_kind("crash")] == ["n2"]
    assert results(done)[0]["config"] == "n2 {port}"


@pytest.mark.slow
def test_faults_wait_until_the_cluster_is_ready_and_keep_their_end():
    brief = Fault(fault="crash", nodes=("n2",), at_ns=0, undo_after_ns=1)
    triggered = Fault(fault="crash", on=Occurrence("n1", "sync"), undo_after_ns=0)
    lasting = Fault(fault="crash", nodes=("n1",), at_ns=0, undo_after_ns=SECOND)
    done = run((2, "look", "n1"), faults=(brief, triggered, lasting))
    assert results(done)[0]["config"] == "joined"
    assert list(done.began_ns) == [2]
    assert [note.time for note in done.evidence.trace.of_kind("restart")] == [SECOND]


@pytest.mark.slow
def test_a_cluster_that_never_gets_ready_says_why():
    done = run((3, "look", "n1"), origin=ORIGIN.replace("SERVICE", "UNFORMED"))
    assert results(done)[0].startswith("the servers are not ready: `setup` raised IndexError")


@pytest.mark.parametrize(("never_crash", "aimed"), [((), {"crash", "pause"}), (("n1",), {"pause"})])
def test_faults_aim_at_the_leader_unless_it_may_be_a_node_that_never_crashes(never_crash, aimed):
    service = replace(load_object(ORIGIN), never_crash=never_crash)
    faults = []
    for seed in range(20):
        plan = Plan(system="members", nodes=2, seed=seed, phases=Phases(3 * SECOND, 3 * SECOND, 3 * SECOND))
        faults += draw_service_faults(service, plan, ["crash", "pause"], clients=2, begin_ns=0, scale_ns=SECOND)
    assert {each.fault for each in faults if "leader" in each.nodes} == aimed


@pytest.mark.parametrize("word", ["node.json", "--config={here}/node.json"])
def test_a_file_that_the_command_names_is_digested(word, tmp_path):
    described = tmp_path / "with_data.py"
    described.write_text(f"import upheld\nS = upheld.Service.from_command('python reader.py {word}', lambda call: 0)")
    (tmp_path / "reader.py").touch()
    (tmp_path / "node.json").write_text("1")
    origin = f"{described}:S"
    load(origin)
    before = load_user_code([origin]).digest
    (tmp_path / "node.json").write_text("2")
    assert load_user_code([origin]).digest != before


@pytest.mark.slow
def test_a_module_is_found_on_its_python_path_and_shares_installed_packages(tmp_path):
    (tmp_path / "lib").mkdir()
    (tmp_path / "lib" / "path_server.py").write_text(
        "import iniconfig, socket, sys\n"
        "server = socket.create_server(('127.0.0.1', int(sys.argv[1])))\n"
        "while True:\n"
        "    with server.accept()[0] as connection:\n"
        "        connection.sendall(b'!')\n"
    )
    (tmp_path / "with_path.py").write_text(
        "import socket, upheld\n"
        "def ask(call, server):\n"
        "    with socket.create_connection((server.host, server.port)) as connection:\n"
        "        return connection.recv(1).decode()\n"
        "S = upheld.Service.from_command('PYTHONPATH=lib python -m path_server {port}', ask, nodes=2)\n"
    )
    origin = f"{tmp_path / 'with_path.py'}:S"
    done = run((1, "get", "n1"), origin=origin)
    assert results(done) == ["!"]
    assert describe_reimported(done.evidence) == ""
    service = load_object(origin)
    with cluster(**cluster_arguments(service, service.start, 1)) as servers:
        assert [service.perform(Call("get"), each) for each in servers] == ["!"]


def test_the_program_and_its_imports_are_digested_and_pinned():
    load(ORIGIN)
    sources = load_user_code([ORIGIN]).sources
    assert {Path(each).name for each in sources} == {"members.py", "member.py", "member_delay.py"}
    assert sources.keys() <= sources_in_use().keys()


@pytest.mark.parametrize(
    ("name", "value"),
    [("command", print), ("files", {"../x": ""}), ("port", [1, 1]), ("port", "80"), ("ready", 1), ("connect", print)],
)
def test_an_invalid_argument_is_named(name, value):
    with pytest.raises(UsageError, match=name):
        Service.from_command(**{"command": "python x.py", "ask": lambda _: None, name: value})


@pytest.mark.sampled
@pytest.mark.parametrize(
    ("command", "arguments", "message"),
    [
        ("run", "'python -c pass', ask", "cannot run `python -c pass`"),
        ("run", "'python -O x.py', ask", "`upheld live`"),
        ("run", "'PYTHONHOME=lib python x.py', ask", "cannot set PYTHONHOME"),
        ("run", "'python gone.py', ask", "gone.py, which was not found"),
        ("run", "'python -m gone', ask", "gone, which was not found"),
        ("run", "'python x.py {prot}', ask", "prot"),
        ("run", "{'n2': 'python x.py'}, ask", "n1 has no command"),
        ("run", "'python x.py', ask, port=[1, 2], nodes=3", "one port for each"),
        ("live", "'python x.py', ask, addresses={'db1': 'n1'}", "cannot own db1"),
        ("live", "'python x.py', ask, port=5000, addresses={'localhost:5001': 'n1'}", "its own localhost"),
        ("live", "'python x.py', ask, never_crash='n1'", "only the simulator supports `never_crash`"),
    ],
)
def test_what_cannot_run_is_refused(upheld, command, arguments, message):
    Path("described.py").write_text(f"import upheld\ndef ask(call): ...\nS = upheld.Service.from_command({arguments})")
    result = upheld(command, "described.py")
    assert result.status == 2
    assert message in result.err


@pytest.mark.slow
def test_real_processes_start_from_the_same_description_on_fixed_ports(tmp_path):
    service = load_object(ORIGIN)
    with socket.create_server(("127.0.0.1", 0)) as one, socket.create_server(("127.0.0.1", 0)) as other:
        ports = [one.getsockname()[1], other.getsockname()[1]]
        fixed = {"port": ports, "addresses": {f"localhost:{ports[0]}": "n1"}}
        arguments = cluster_arguments(service, service.start, 2) | fixed
        with pytest.raises(UsageError, match="is not free"), cluster(**arguments, folder=tmp_path):
            pass
    with cluster(**arguments) as servers:
        first, second = (service.perform(Call("look"), each).result for each in servers)
        assert [each.port for each in servers] == ports
        assert "fixed addresses" in servers.can("partition")
    assert (first["role"], first["config"], second["config"]) == ("seed-n1", "joined", "n2 {port}")
    assert second["started"] >= first["started"] + 0.2
