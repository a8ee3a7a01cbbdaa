"""How the services of a compose project start: their order, jobs, health checks, and services that were left out."""

from contextlib import closing

import pytest

from upheld import SimulatedCluster, UsageError
from upheld.harness.services.description import stub
from upheld.harness.simulator.run import Simulator
from upheld.impl.node import SECOND

pytestmark = [pytest.mark.linux("runs simulated services"), pytest.mark.slow]

needs_stub = pytest.mark.skipif(not (stub.is_supported() and stub.STUB.exists()), reason="needs the stub")

PROGRAM = """
import os, socket, sys, time

def send(host, text):
    with socket.create_connection((host, 80)) as connection:
        connection.sendall(text.encode())
        return connection.makefile().read()

def serve(reply=None):
    '''Answer with `reply(age)`, or else add the request to a file and answer with that.'''
    begun = time.monotonic()
    listener = socket.create_server(("", 80))
    while True:
        with listener.accept()[0] as connection, open("log", "ab+") as log:
            log.write(connection.recv(1000))
            log.seek(0)
            connection.sendall(reply(time.monotonic() - begun) if reply else log.read())

exec(sys.argv[1])
time.sleep(1000)
"""
DESCRIPTION = """
import socket
from pathlib import Path
from upheld import Service
from upheld.harness.commands.containers import Container, HealthCheck, Project
from upheld.harness.commands.description import ClusterDescription

def runs(code, **fields):
    return Container(words=("python", str(Path(__file__).with_name("program.py")), code), **fields)

def ask(call):
    with socket.create_connection(("db", 80)) as connection:
        connection.sendall(b" ")
        return connection.makefile(errors="replace").read().strip()

containers = dict({containers})
cluster = ClusterDescription(
    commands={{name: each.words for name, each in containers.items()}},
    file=Path(__file__),
    files={{}}, port=None, in_order=False, ready=None, setup=None, leader=None,
    project=Project(containers=containers, left_out={{"queue": "broker"}}),
    {options}
)
SERVICE = Service(cluster, ask, nodes=len(containers), targets="db", actions="get", time_scale=1, split_writes=False)
"""
DB = "db=runs('serve()', ports=(80,))"


@pytest.fixture
def start(tmp_path):
    def start(*containers, options=""):
        (tmp_path / "program.py").write_text(PROGRAM)
        (tmp_path / "project.py").write_text(DESCRIPTION.format(containers=", ".join(containers), options=options))
        return closing(SimulatedCluster(str(tmp_path / "project.py")))

    return start


def error_of(start, *containers, options=""):
    with pytest.raises(UsageError) as raised, start(*containers, options=options):
        pass
    return " ".join(str(raised.value).split())


def test_a_node_waits_for_its_dependencies_and_theirs(start):
    with start(
        """api=runs('send("db", "api "); serve()', ports=(80,), after=("worker",))""",
        """worker=runs('send("db", "worker ")', after=("db",))""",
        "idle=runs('', ports=(80,))",
        "db=runs('time.sleep(2); serve()', ports=(81, 80))",
    ) as cluster:
        cluster.sleep(1)
        assert sorted(cluster.call("get", "x").split()) == ["api", "worker"]


def test_a_plain_dependency_does_not_wait_for_a_health_check_that_needs_the_dependent(start):
    is_up = 'socket.socket().connect_ex(("peer", 80)) == 0'
    reply = f'lambda _: b"HTTP/1.0 200 OK" if {is_up} else b""'
    with start(
        f"db=runs('serve({reply})', ports=(80,), health=HealthCheck('http', 80))",
        """peer=runs('kept = socket.create_server(("", 80))', ports=(80,), after=("db",), after_started=("db",))""",
    ) as cluster:
        assert cluster.call("get", "x") == "HTTP/1.0 200 OK"


@pytest.mark.parametrize(
    ("ending", "options"),
    [
        pytest.param("sys.exit()", "", id="in each run"),
        pytest.param("os._exit(0)", "prepare_once=True", id="in the preparation"),
        pytest.param("time.sleep = id", "", id="ends without a status"),
        pytest.param("sys.exit()", "as_executable=['job']", id="executable", marks=needs_stub),
    ],
)
def test_a_job_runs_once_between_its_neighbors(start, ending, options):
    with start(
        """api=runs('send("db", "api ")', after=("job",))""",
        f"""job=runs('time.sleep(1); send("db", "job "); {ending}', is_job=True, after=("db",))""",
        "db=runs('time.sleep(1); serve()', ports=(80,))",
        options=options,
    ) as cluster:
        cluster.crash("job")
        cluster.restart("job")
        cluster.sleep(3)
        first, *others = cluster.call("get", "x").split()
        assert (first, set(others)) == ("job", {"api"})
        assert [note.node for note in cluster.trace.of_kind("crash")] == ["job"]


@pytest.mark.parametrize(
    ("ending", "options"),
    [("sys.exit(3)", ""), ('sys.exit("0")', ""), ("1 / 0", "prepare_once=True"), ("os.abort()", "")],
)
def test_a_failed_job_is_reported_with_its_output(start, ending, options):
    job = f"""job=runs('print("no such table", flush=True); {ending}', is_job=True)"""
    message = error_of(start, DB, job, options=options)
    assert message.startswith("the job job failed")
    assert "job printed: no such table" in message


@pytest.mark.parametrize(
    ("protocol", "early", "late"),
    [
        ("http", rb"HTTP/1.1 503 No\r\n\r\n", rb"HTTP/1.1 302 Found\r\n\r\n"),
        ("postgres", b"E....C57P03", b"E....C28000"),
        ("redis", rb"-LOADING\r\n", rb"-NOAUTH\r\n"),
    ],
)
def test_a_node_is_ready_when_its_health_check_passes(start, protocol, early, late):
    code = f'serve(lambda age: b"{early.decode()}" if age < 3 else b"{late.decode()}")'
    with start(
        f"slow=runs({code!r}, health=HealthCheck({protocol!r}, 80))", "db=runs('serve()', ports=(80,), after=('slow',))"
    ) as cluster:
        assert cluster.call("get", "x") == ""
        assert 3 < cluster.now < 8


def test_a_health_check_that_never_passes_is_the_reason(start):
    sick = """sick=runs('serve(lambda age: b"HTTP/1.1 500 No")', health=HealthCheck("http", 80, "/up"))"""
    message = error_of(start, "db=runs('serve()', after=('sick',))", sick)
    assert "the health check of sick fails: GET /up returned the status 500" in message


def test_a_health_check_on_localhost_is_named_and_passes_once_the_port_is_open(start):
    local = """local=runs('kept = socket.create_server(("127.0.0.1", 80))', health=HealthCheck("http", 80))"""
    with start("db=runs('serve()', ports=(80,), after=('local',))", local) as cluster:
        assert cluster.call("get", "x") == ""
        assert any("local counts as healthy" in note.facts[0] for note in cluster.trace.of_kind("approximated"))


@pytest.mark.parametrize("options", ["", "prepare_once=True"])
def test_the_error_of_each_node_that_fails_at_the_start_is_shown(start, options):
    message = error_of(start, "api=runs('import absent_a')", DB, "worker=runs('absent_b')", options=options)
    assert [each for each in ("absent_a", "absent_b") if each not in message] == []


RETRY = 'while True:\\n try: send("queue", "")\\n except OSError: time.sleep(1)'


@pytest.mark.parametrize(
    ("worker", "options"),
    [
        pytest.param("""runs('send("queue", "")')""", "", id="exits"),
        pytest.param("""runs('socket.socket().connect(("queue", 1))', ports=(1,))""", "", id="connects by name"),
        pytest.param(f"runs('{RETRY}')", "", id="retries"),
        pytest.param("""runs('send("queue", "")', is_job=True)""", "prepare_once=True", id="job"),
        pytest.param("""runs('send("queue", "")')""", "as_executable=['worker']", id="executable", marks=needs_stub),
    ],
)
def test_a_needed_service_that_was_left_out_is_named(start, worker, options):
    message = error_of(start, DB, f"worker={worker}", options=options)
    assert "worker tried to reach broker, which `replace` left out" in message


def test_a_node_may_do_without_a_service_that_was_left_out(start):
    with start("""db=runs('try: send("queue", "")\\nexcept OSError: serve()', ports=(80,))""") as cluster:
        assert cluster.call("get", "x") == ""


@pytest.mark.parametrize("options", ["", "prepare_once=True"])
def test_a_node_may_exit_while_its_database_refuses(start, options):
    db = """db=runs('serve(lambda age: b"ok" if age > 6 else b"")', ports=(80,))"""
    api = """api=runs('serve() if send("db", " ") else sys.exit(1)', ports=(80,), after=("db",))"""
    with start(db, api, options=options) as cluster:
        assert cluster.call("get", "x") in {"", "ok"}  # after the preparation, the database starts again


@pytest.mark.parametrize("options", ["", "prepare_once=True"])
def test_a_node_that_keeps_exiting_after_its_dependencies_is_reported_soon(start, monkeypatch, options):
    runs = []
    run = Simulator.run
    monkeypatch.setattr(Simulator, "run", lambda self, plan: runs.append(run(self, plan)) or runs[-1])
    message = error_of(
        start,
        "proxy=runs('serve()', after=('api',))",
        """api=runs('socket.create_server(("", 81)); sys.exit(1)', ports=(80,), after=("db",))""",
        "worker=runs('')",
        DB,
        options=options,
    )
    assert "api keeps crashing" in message
    assert runs[0].ended_ns < 7 * SECOND


def test_a_preparation_must_not_change_a_stand_in(tmp_path):
    (tmp_path / "shop.py").write_text("import time\ntime.sleep(99)\n")
    (tmp_path / "signing_up.py").write_text(
        "from urllib.request import urlopen\n"
        "from upheld import Service\n"
        "SERVICE = Service.from_command({'bank': lambda _: '', 'shop': 'python shop.py'}, lambda _: None, actions='get',"
        "targets='bank', setup=lambda _: urlopen('http://bank/accounts', b''), prepare_once=True)"
    )
    with pytest.raises(UsageError, match=r"(?s)stand-in bank got POST\s+/accounts.*prepare_once=False"):
        SimulatedCluster(str(tmp_path / "signing_up.py"))


def test_a_stand_in_listens_before_the_other_nodes_start(tmp_path):
    (tmp_path / "shop.py").write_text(
        "import time, urllib.request\nurllib.request.urlopen('http://bank')\ntime.sleep(99)\n"
    )
    (tmp_path / "paying.py").write_text(
        "from upheld import Service\n"
        "SERVICE = Service.from_command({'shop': 'python shop.py', 'bank': lambda _: ''}, lambda _: None, actions='get')"
    )
    with closing(SimulatedCluster(str(tmp_path / "paying.py"))) as cluster:
        cluster.sleep(1)
        assert not list(cluster.trace.of_kind("crash"))
