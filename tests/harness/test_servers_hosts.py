"""Nodes on other hosts, with `env` in place of ssh. `tests/external/live/test_ssh.py` uses real hosts and cuts their links."""

import os
import shlex
import signal
import socket
import subprocess
from contextlib import ExitStack, suppress
from pathlib import Path

import psutil
import pytest
from probing import MS, REPLICA, ask, eventually, is_there, say

from upheld import Fault, Upheld, UsageError, cluster
from upheld.harness.servers import remote

pytestmark = pytest.mark.linux("starts real servers")

BRIEFLY = {"seconds": 1.5, "settle": 0, "timeout": 30, "actions": ["get", "put"]}


@pytest.fixture(autouse=True)
def temporary_folders(tmp_path, monkeypatch):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    monkeypatch.setenv("TMPDIR", str(tmp_path))


def free_hosts(count):
    with ExitStack() as stack:
        listeners = [stack.enter_context(socket.create_server(("127.0.0.9", 0))) for _ in range(count)]
        return [f"127.0.0.9:{each.getsockname()[1]}" for each in listeners]


def process_of(server):
    return psutil.Process(say(server, "pid", None, None))


@pytest.fixture
def attached(tmp_path):
    """The arguments that attach to a running server."""
    (host,), folder = free_hosts(1), tmp_path / "its data"
    folder.mkdir()
    command = [*REPLICA[:3], "n1", *host.split(":"), "-"]
    with (folder / "log").open("w") as log, subprocess.Popen(command, cwd=folder, stdout=log) as first:
        eventually(lambda: (folder / "pid").exists() and (folder / "pid").read_text())
        finder = f"cat {shlex.quote(str(folder))}/pid"
        yield {"command": command, "hosts": [host], "via": "env", "attach": finder, "data": str(folder)}
        first.kill()
        with suppress(ProcessLookupError):
            os.kill(int((folder / "pid").read_text()), signal.SIGKILL)


@pytest.mark.slow
def test_servers_are_started_paused_killed_and_removed():
    def command(server):
        (server.folder / "config").write_text(server.name)
        return [*REPLICA, "{n1.address}", "an 'odd'\n$word"]

    with cluster(command, hosts=free_hosts(2), via="env") as servers:
        folder = Path(servers[1].fill("{folder}"))
        assert (servers[1].run("cat config"), servers[1].run(["echo", "a  $b"])) == ("n2", "a  $b\n")
        assert "several nodes have the same address" in servers.can("partition")
        faults = [Fault(fault=kind, nodes=(node,), at_ns=0) for kind, node in (("pause", "n1"), ("kill", "n2"))]
        verdict = servers.exercise(ask, "kv", faults=faults, **BRIEFLY)
        processes = [process_of(server) for server in servers]
        assert processes[1].cmdline()[-1] == "an 'odd'\n$word"
        assert servers[1].log.read_text() == "n2 starts\n" * 2
    assert (type(verdict), verdict.evidence["faults"]) == (Upheld, {"pause": 1, "crash": 1})
    assert not any(map(is_there, processes))
    assert not folder.exists()


@pytest.mark.slow
def test_firewall_of_this_machine_is_never_changed():
    hosts = [host.replace(".9:", f".{number}:") for number, host in enumerate(free_hosts(2), 9)]
    with cluster([*REPLICA, "-"], hosts=hosts, via="env") as servers:
        assert "whose firewall it never changes" in servers.can("partition")


@pytest.mark.slow
def test_attached_server_is_left_running_and_its_data_is_noticed(attached):
    with cluster(**attached) as servers:
        kill = Fault(fault="kill", at_ns=100 * MS, undo_after_ns=100 * MS)
        assert isinstance(servers.exercise(ask, "kv", faults=[kill], **BRIEFLY), Upheld)
    with cluster(**attached | {"data": ""}) as servers:
        assert "`data` does not name the folder" in servers.can("bit-flip")
        with pytest.raises(UsageError, match="the attached servers already hold data"):
            servers.exercise(ask, "kv", **BRIEFLY)
    assert is_there(process_of(servers[0]))


@pytest.mark.parametrize("fault", ["pause", "kill"])
@pytest.mark.slow
def test_host_undoes_a_fault_when_upheld_falls_silent(attached, fault, monkeypatch):
    monkeypatch.setattr(remote, "LEASE_S", 2)
    monkeypatch.setattr(remote.RemoteHost, "_send_heartbeats", lambda _: None)

    def answers():
        with suppress(OSError):
            return say(servers[0], "pid", None, None, timeout=0.1)

    with cluster(**attached) as servers, pytest.raises(UsageError, match="cannot reach n1"), servers.fault(fault):  # noqa: PT012
        assert not answers()
        eventually(answers)


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"hosts": ["-oProxyCommand=x"]}, "is not a host"),
        ({"hosts": ["root@db1"]}, "belong in `via`"),
        ({"hosts": ["127.0.0.9", "127.0.0.9"]}, "listed twice"),
        ({"nodes": 2}, "one host for each"),
        ({"port": 70_000}, "is not a port"),
        ({"via": "./nothing"}, "cannot run ./nothing to reach n1"),
        ({"via": "sh -c 'echo denied >&2'"}, "cannot reach n1: .* ends with 'denied'"),
        ({"attach": "true"}, "prints no ID of a running process"),
        ({"attach": "true", "data": "/"}, "name the folder that holds only"),
        ({"command": "./nothing"}, "n1 exited unexpectedly with status 127"),
        ({"network": "namespaces"}, "`network` cannot be used with `hosts`"),
        ({"data": "x"}, "`data` cannot be used without `attach`"),
        ({"hosts": (), "via": None, "port": 80}, "each node needs its own port"),
    ],
)
def test_invalid_argument_is_named(options, message):
    arguments = {"command": "sleep 60", "hosts": ["127.0.0.9"], "via": "env"} | options
    with pytest.raises(UsageError, match=message), cluster(**arguments):
        pass
