"""A cluster on three hosts that are reached with ssh. Each host is a network namespace with its own sshd."""

import json
import os
import shlex
import signal
import socket
import subprocess
import sys
from contextlib import ExitStack, suppress
from pathlib import Path
from types import SimpleNamespace

import psutil
import pytest
from network_faults import COMMAND, check_fault, each_fault
from probing import EXAMPLES, REPLICA, ask, die_with_parent, eventually, is_there, say

from upheld import Refuted, Upheld, cluster
from upheld.harness.servers.namespaces import find_program, private_network
from upheld.harness.servers.remote import SSH

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="sshd needs root")

SERVER = [*REPLICA, "{n1.address}"]
OPTIONS = {"actions": ["get", "put"], "faults": "pause,kill,partition", "seconds": 9, "timeout": 0.3, "readers": 3}
HOLD_FAULTS = """
import json, sys, time, upheld
with upheld.cluster(**json.loads(sys.argv[1])) as servers:
    with servers.fault("partition", sides=[["n1"]]), servers.fault("pause", nodes=["n2"]):
        with servers.fault("kill", nodes=["n3"]):
            print("injected", flush=True)
            time.sleep(600)
"""


def pid_at(host):
    with suppress(OSError):
        return say(SimpleNamespace(host=host, port=7000), "pid", None, None, timeout=0.5)


def accepts(host, port):
    with suppress(OSError), socket.create_connection((host, port), 1):
        return True


@pytest.fixture
def hosts(tmp_path):
    """The namespaces by address, with the prefix that reaches them. The test runs in a namespace next to them."""
    key = tmp_path / "key"
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key], check=True)
    Path("/run/sshd").mkdir(exist_ok=True)
    settings = [f"AuthorizedKeysFile={key}.pub", "StrictModes=no", "PidFile=none", f"SetEnv=TMPDIR={tmp_path}"]
    sshd = [find_program("sshd"), "-D", "-f", "/dev/null", "-h", key, *(f"-o{each}" for each in settings)]
    with ExitStack() as stack:
        namespaces = stack.enter_context(private_network(3))
        for address, namespace in namespaces.items():
            with namespace.entered():
                stack.enter_context(subprocess.Popen(sshd, preexec_fn=die_with_parent))  # noqa: PLW1509
            stack.callback(end_processes_in, namespace)
            eventually(lambda: accepts(address, 22))  # noqa: B023
        options = f"-F none -i {key} -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null"
        yield SimpleNamespace(
            namespaces=namespaces,
            arguments={"hosts": list(namespaces), "port": 7000, "via": SSH.replace("ssh", f"ssh -q {options}")},
        )


def processes_in(namespace):
    found = []
    for process in psutil.process_iter():
        with suppress(OSError):
            found += [process] if Path(f"/proc/{process.pid}/ns/net").samefile(namespace.path) else []
    return found


def end_processes_in(namespace):
    for process in processes_in(namespace):
        with suppress(psutil.NoSuchProcess):
            process.kill()


def rules_in(namespace):
    with namespace.entered():
        return subprocess.check_output([find_program("nft"), "list", "ruleset"], text=True)


def inject_and_die(hosts, **arguments):
    command = [sys.executable, "-c", HOLD_FAULTS, json.dumps(hosts.arguments | arguments)]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as child:
        assert child.stdout.readline() == "injected\n"
        assert all("drop" in rules_in(each) for each in hosts.namespaces.values())
        assert [bool(pid_at(host)) for host in hosts.namespaces] == [True, False, False]
        clients = psutil.Process(child.pid).children(recursive=True)
        child.send_signal(signal.SIGKILL)
    eventually(lambda: not any(map(is_there, clients)))
    assert [rules_in(each) for each in hosts.namespaces.values()] == [""] * 3


@pytest.mark.parametrize(("bug", "expected"), [("stale", Refuted), ("none", Upheld)])
def test_cluster_is_paused_killed_and_partitioned(hosts, bug, expected, tmp_path):
    with cluster([*SERVER, bug], folder=tmp_path / "run", **hosts.arguments) as servers:
        verdict = servers.exercise(ask, "kv", **OPTIONS)
    assert type(verdict) is expected, verdict
    assert verdict.evidence["faults"] == {"pause": 1, "crash": 1, "partition": 1}


def test_command_line_damages_a_file_and_the_run_is_replayed(hosts, tmp_path):
    upheld = [sys.executable, "-m", "upheld"]
    options = ["--start", shlex.join(SERVER), "--client", f"{EXAMPLES}/kv.py:ask", "--actions", "get,put"]
    options += ["--hosts", ",".join(hosts.namespaces), "--via", hosts.arguments["via"], "--seconds", "3"]
    options += ["--faults", "truncate", "--files", "pid", "--json"]
    first = json.loads(subprocess.check_output([*upheld, "live", *options], cwd=tmp_path))
    again = json.loads(subprocess.check_output([*upheld, "replay", "live/1", "--json"], cwd=tmp_path))
    for evidence in first["evidence"], again["evidence"]:
        injected = evidence["injected"]
        assert [each["fault"] for each in injected] == ["truncate n3", "truncate n2", "truncate n1"]
        # Whether the later faults fit into the run depends on the speed of SSH.
        assert injected[0]["fired"]
        assert injected[0]["detail"].startswith("truncated pid on n3")
        assert evidence["faults"] == {"truncate": sum(each["fired"] for each in injected)}


def test_nothing_remains_after_sigkill(hosts, tmp_path):
    inject_and_die(hosts, command=SERVER, folder=str(tmp_path / "run"))
    eventually(lambda: [len(processes_in(each)) for each in hosts.namespaces.values()] == [1] * 3)
    assert not list(tmp_path.glob("upheld-*"))


def test_attached_servers_run_after_sigkill(hosts, tmp_path):
    with ExitStack() as stack:
        for number, (address, namespace) in enumerate(hosts.namespaces.items(), 1):
            (folder := tmp_path / f"n{number}").mkdir()
            with namespace.entered():
                server = subprocess.Popen([*REPLICA[:3], folder.name, address, "7000", "10.77.0.1:7000"], cwd=folder)
            stack.callback(server.wait)
            stack.callback(server.kill)
        eventually(lambda: all(map(pid_at, hosts.namespaces)))
        before = list(map(pid_at, hosts.namespaces))
        attach = {"attach": f"cat {tmp_path}/{{node}}/pid", "data": f"{tmp_path}/{{node}}"}
        inject_and_die(hosts, command=SERVER, folder=str(tmp_path / "run"), **attach)
        eventually(lambda: all(map(pid_at, hosts.namespaces)))
        assert [pid_at(host) == pid for host, pid in zip(hosts.namespaces, before, strict=True)] == [True, True, False]
        eventually(lambda: [len(processes_in(each)) for each in hosts.namespaces.values()] == [2] * 3)


@each_fault
def test_what_a_node_observes_of_a_network_fault(hosts, fault, tmp_path):
    with cluster(COMMAND, folder=tmp_path / "run", **hosts.arguments) as servers:
        check_fault(servers, fault, has_proxy=False)


@pytest.mark.parametrize("setting", ["RequestTTY force", "RemoteCommand tmux attach"])
def test_default_prefix_overrides_a_configuration_for_interactive_use(hosts, setting, tmp_path):
    (tmp_path / "config").write_text(setting)
    via = hosts.arguments["via"].replace("-F none", f"-F {tmp_path}/config")
    with cluster(COMMAND, folder=tmp_path / "run", **hosts.arguments | {"via": via}) as servers:
        assert servers.servers[0].run("echo hello") == "hello\n"


def test_run_ends_on_coverage(hosts, tmp_path):
    with cluster(SERVER, folder=tmp_path / "run", **hosts.arguments) as servers:
        verdict = servers.exercise(ask, "kv", **OPTIONS | {"seconds": None, "rate": 20})
    assert type(verdict) is Upheld, verdict
    assert verdict.evidence["nodes_hit"] == {name: ["n1", "n2", "n3"] for name in ("pause", "crash", "partition")}
