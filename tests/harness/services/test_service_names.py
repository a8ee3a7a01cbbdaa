"""The keys of the commands name the nodes, and `n1` still means the first."""

import json
import re

import pytest

from upheld import Plan, Service, SimulatedCluster, UsageError, run_plan
from upheld.claims.registry import load
from upheld.harness.commands.node_names import ByNode
from upheld.harness.plan import Phases
from upheld.harness.services.description.layout import Layout

pytestmark = pytest.mark.linux("runs simulated services")

CACHE = """
import socket, sys
values = {}
server = socket.create_server(("", int(sys.argv[1])))
while True:
    with server.accept()[0] as connection:
        key, *value = connection.makefile().readline().split() or [""]
        values.update((key, each) for each in value)
        connection.sendall(values.get(key, "null").encode())
"""
PROXY = """
import contextlib, socket, sys
print("this is", socket.gethostname(), flush=True)
server = socket.create_server(("", int(sys.argv[1])))
while True:
    with contextlib.suppress(OSError), server.accept()[0] as connection:
        with socket.create_connection((sys.argv[2], int(sys.argv[3])), timeout=1) as upstream:
            upstream.sendall(connection.makefile("rb").readline())
            connection.sendall(upstream.makefile("rb").read())
"""
DESCRIPTION = """
import json, socket, upheld

def ask(call, server):
    if call.key == "hosts":
        return [socket.gethostbyname(name) for name in ("CACHE", "api-1", "worker", "n3")]
    with socket.create_connection((server.host, server.port)) as connection:
        connection.sendall(f"{call.key} {call.argument if call.action == 'put' else ''}\\n".encode())
        return json.loads(connection.makefile().read())

SERVICE = upheld.Service.from_command(
    {
        "cache": "python cache.py {port}",
        "api-1": "python proxy.py {port} {cache.host} {cache.port}",
        "Worker": "python proxy.py {port} {api-1.host} {api-1.port}",
    },
    ask,
    actions="get,put",
    OPTIONS
)
"""
NUMBERED = re.compile(r"\bn[1-3]\b")


def describe(folder, options=""):
    (folder / "cache.py").write_text(CACHE)
    (folder / "proxy.py").write_text(PROXY)
    path = folder / "named.py"
    path.write_text(DESCRIPTION.replace("OPTIONS", options))
    return path


def service(names, **options):
    return Service.from_command(dict.fromkeys(names, "python node.py"), lambda call, server: None, **options)


@pytest.mark.slow
def test_a_failure_has_only_the_names(upheld, tmp_path):
    path = describe(tmp_path, 'targets="n3", port=7000')
    found = upheld("run", path, "--faults", "crash", "--runs", 10, "--jobs", 1)
    assert found.status == 1, found.err
    assert "Worker" in found.out
    shown = upheld("show", "latest", "--all")
    assert "api-1>cache" in shown.out
    assert "this is Worker" in shown.out
    assert upheld("report", "latest", "--output", "report.html").status == 0
    replayed = upheld("replay", "latest")
    assert replayed.status == 1, replayed.err
    page = (tmp_path / "report.html").read_text()
    for text in (found.out, found.err, shown.out, replayed.out, replayed.err, page):
        assert not re.findall(f".{{0,30}}{NUMBERED.pattern}.{{0,30}}", text)
    for plan in (tmp_path / "runs").rglob("plan.json"):
        assert json.loads(plan.read_text())["nodes"] == 3
    assert upheld("show", "latest", "--node", "n1").out == upheld("show", "latest", "--node", "cache").out


@pytest.mark.slow
def test_a_script_takes_names_and_numbers(tmp_path):
    with SimulatedCluster(str(describe(tmp_path))) as cluster:
        assert cluster.nodes == ["cache", "api-1", "Worker"]
        assert cluster.call("get", "hosts") == ["10.0.0.1", "10.0.0.2", "10.0.0.3", "10.0.0.3"]
        cluster.call("put", "x", 1, at="n3")
        assert cluster.partition(cut="n2>cache").fault.cut == ("api-1>cache",)
        cluster.heal()
        cluster.crash("n1")
        assert cluster.crashed == ["cache"]
        cluster.restart("cache")
        cluster.sleep(1)
        assert cluster.call("get", "x", at="Worker") is None


@pytest.mark.slow
def test_real_servers_have_the_names(upheld, tmp_path):
    result = upheld("live", describe(tmp_path), "--faults", "pause", "--seconds", 1)
    assert result.status in {0, 3}, result.err
    (history,) = (tmp_path / "runs").rglob("history.jsonl")
    assert '"api-1"' in history.read_text()
    assert not NUMBERED.search(result.out + history.read_text())


def test_a_plan_for_other_nodes_is_refused(tmp_path):
    system = load(str(describe(tmp_path))).system
    with pytest.raises(UsageError, match=r"for the nodes n1, n2, n3, but .* has cache, api-1, Worker"):
        run_plan(Plan(system=system.name, phases=Phases(1, 1, 1, 1)), system)


def test_options_and_placeholders_take_names_and_numbers():
    named = service(["nginx", "stripe.test", "*"], targets="n1,n3", as_executable="n2", addresses={"db": "n2"}, port=80)
    assert named.targets == ("n3", "nginx")
    assert named.start.as_executable == ("stripe.test",)
    layout = Layout(named.start, named.addresses, ["nginx", "stripe.test", "n3"])
    assert layout.owners == {("db", 0): "stripe.test"}
    text = "{node} {number} {stripe.test.address} {n1.node} {{stripe.test.port}} {self.port}"
    assert layout.fill("n3", text) == "n3 3 10.0.0.2:80 nginx {stripe.test.port} {self.port}"
    assert ByNode(layout.servers)["n2"].name == "stripe.test"


@pytest.mark.parametrize(
    ("names", "options", "expected"),
    [
        pytest.param(["c0"], {}, "for a client", id="client"),
        pytest.param(["admin"], {}, "forms the cluster", id="machine of upheld"),
        pytest.param(["n2", "db"], {}, "it is node 1", id="number in another place"),
        pytest.param(["web", "Web"], {}, "same host name", id="case"),
        pytest.param(["a>b"], {}, "not a host name", id="link"),
        pytest.param(["db", "api"], {"nodes": 1}, "at least 2, for db, api", id="too few nodes"),
        pytest.param(["db", "api"], {"targets": "web"}, "among db, api", id="unknown target"),
    ],
)
def test_invalid_names_are_refused(names, options, expected):
    with pytest.raises(UsageError, match=expected):
        service(names, **options)
