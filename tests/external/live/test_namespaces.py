"""Faults in network namespaces affect all traffic between nodes, and change nothing outside the namespaces."""

import json
import shlex
import signal
import subprocess
import sys
from pathlib import Path

import psutil
import pytest
from network_faults import COMMAND, check_fault, each_fault
from probing import EXAMPLES, MS, REPLICA, ask, eventually, has_recorded, is_there

from upheld import Fault, Refuted, Undecided, Upheld, cluster
from upheld.harness.servers.namespaces import UNSHARE, find_program, is_permitted

pytestmark = pytest.mark.skipif(not is_permitted(), reason="network namespaces need root or a user namespace")

BRIEFLY = {"seconds": 2, "settle": 0.2, "timeout": 0.3, "actions": ["get", "put"]}
LIVE = [sys.executable, "-m", "upheld", "live", "--client", f"{EXAMPLES}/kv.py:ask", "--actions", "get,put"]
LIVE += ["--start", shlex.join([*REPLICA, "{n1.address}", "udp"]), "--network", "namespaces", "--faults", "partition"]


def machine_state():
    """The interfaces, routes and firewall of this thread's network, and its namespace."""
    commands = (
        ["ip", "-brief", "address"],
        ["ip", "route"],
        ["ip", "netns"],
        ["nft", "--stateless", "list", "ruleset"],
    )
    outputs = [subprocess.check_output([find_program(program), *words]) for program, *words in commands]
    return outputs, Path("/proc/thread-self/ns/net").readlink()


@pytest.mark.parametrize("transport", ["tcp", "udp"])
@pytest.mark.parametrize(("bug", "expected"), [("stale", Refuted), ("none", Upheld)])
def test_partition_cuts_direct_traffic(transport, bug, expected, tmp_path):
    before = machine_state()
    command = [*REPLICA, "{n1.host}:80", transport, bug]
    with cluster(command, network="namespaces", port=80, folder=tmp_path) as servers:
        assert [(each.host, each.port) for each in servers] == [(f"10.77.0.{number}", 80) for number in (1, 2, 3)]
        cut = Fault(fault="partition", sides=(("n3",),), at_ns=200 * MS)
        verdict = servers.exercise(ask, "kv", faults=[cut], readers=3, **BRIEFLY)
    assert type(verdict) is expected, verdict
    assert verdict.evidence["injected"][0]["detail"].startswith("dropped ")
    assert machine_state() == before


def test_overlapping_faults_each_count_their_packets(tmp_path):
    faults = [
        Fault(fault="loss", nodes=("n2",), rate=0.5, at_ns=0),
        Fault(fault="reset", nodes=("n3",), at_ns=0, undo_after_ns=700 * MS),
        Fault(fault="one-way", sides=(("n1",),), at_ns=1_000 * MS),
    ]
    with cluster([*REPLICA, "{n1.address}"], network="namespaces", folder=tmp_path) as servers:
        assert servers.can("slow") == servers.can("delay") == "only the proxy can delay traffic"
        verdict = servers.exercise(ask, "kv", faults=faults, readers=3, **BRIEFLY | {"seconds": 3})
    assert verdict.evidence["faults"] == {"loss": 1, "reset": 1, "partition": 1}


def test_partition_of_an_unused_link_is_undecided(tmp_path):
    with cluster([*REPLICA, "{n1.address}"], network="namespaces", folder=tmp_path) as servers:
        cut = Fault(fault="partition", cut=("n2>n3", "n3>n2"), at_ns=0)
        verdict = servers.exercise(ask, "kv", faults=[cut], **BRIEFLY)
    assert isinstance(verdict, Undecided)
    assert "never took effect: no traffic was affected" in verdict.reason


def test_nothing_remains_after_sigkill(tmp_path):
    before = machine_state()
    with subprocess.Popen([*LIVE, "--store", tmp_path]) as child:
        eventually(lambda: has_recorded(tmp_path / "live", '"partition"'))
        family = psutil.Process(child.pid).children(recursive=True)
        child.send_signal(signal.SIGKILL)
    eventually(lambda: not any(map(is_there, family)))
    assert (len(family) >= 6, machine_state()) == (True, before)


def test_user_namespace_is_enough(tmp_path):
    command = [*LIVE, "--seconds", "2", "--store", tmp_path, "--json"]
    without_rights = ["unshare", "--user", "--map-user=1000", "--map-group=1000"]
    refused = subprocess.run([*without_rights, *command], capture_output=True, text=True, check=False)
    assert (refused.returncode, " ".join(UNSHARE) in refused.stderr) == (2, True)
    assert json.loads(subprocess.check_output([*without_rights, *UNSHARE, *command]))["verdict"] == "upheld"


@each_fault
def test_what_a_node_observes_of_a_network_fault(fault, tmp_path):
    with cluster(COMMAND, network="namespaces", folder=tmp_path) as servers:
        check_fault(servers, fault, has_proxy=False)
