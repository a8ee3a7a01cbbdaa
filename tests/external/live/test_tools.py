"""The faults that need the proxy, nftables, libfaketime or a suitable file system have their effect on a real server."""

import json
import os
import time

import pytest
import redis
from network_faults import COMMAND, check_fault, each_fault
from probing import MS, PROBE, say
from redis.backoff import NoBackoff
from redis.retry import Retry

import upheld
from upheld.harness.servers.disks import why_no_lazyfs


def require(cluster, fault):
    if reason := cluster.can(fault):
        pytest.skip(f"{fault}: {reason}")


def test_loss_makes_tcp_send_again_and_spares_other_links():
    with upheld.cluster([*PROBE, "{addresses}"]) as cluster:
        require(cluster, "loss")
        n1, n2, n3 = cluster.servers
        with cluster.fault("loss", nodes=["n1"], rate=1):
            say(n1, "send", 1, "late")
            say(n3, "echo", 1, "spared")
            time.sleep(0.5)
            assert say(n2, "heard") == ["spared"]
        assert say(n1, "receive", 1) == "late"
        with cluster.fault("loss", nodes=["n1"], rate=0.1):
            began = time.monotonic()
            assert [say(n1, "echo", 1, number) for number in range(50)] == list(range(50))
            assert time.monotonic() - began > 0.2  # the least time after which Linux sends again


@pytest.mark.parametrize(("fault", "afterwards"), [("clock-offset", 0), ("clock-step", -1)])
def test_the_clock_of_one_server_jumps(fault, afterwards):
    def hours_off():
        return [round((say(server, "time") - time.time()) / 3600) for server in cluster.servers]

    with upheld.cluster(PROBE, nodes=2, clocks=True) as cluster:
        with cluster.fault(fault, nodes=["n1"], amount_ns=-3_600_000 * MS):
            assert hours_off() == [-1, 0]
        assert hours_off() == [afterwards, 0]


def test_a_loss_of_power_takes_what_was_not_synced_and_a_kill_does_not(tmp_path):
    with upheld.cluster(PROBE, nodes=1, disks=True, folder=tmp_path) as cluster:
        require(cluster, "power-loss")
        (n1,) = cluster.servers
        synced = "s" * os.statvfs(tmp_path).f_bsize
        say(n1, "write", synced, True)
        say(n1, "write", " and not", False)
        with cluster.fault("kill"):
            assert (n1.folder / "file").read_text() == f"{synced} and not"
        with cluster.fault("power-loss"):
            assert (n1.folder / "file").read_text().rstrip("\0") == synced
    assert not n1.folder.is_mount()


@pytest.mark.parametrize(("appendfsync", "expected"), [("no", upheld.Refuted), ("always", upheld.Upheld)])
def test_redis_survives_a_power_loss_only_if_it_syncs(appendfsync, expected, tmp_path):
    def connect(server):
        return redis.Redis(server.host, server.port, retry=Retry(NoBackoff(), 0))

    def ask(call, server):
        with connect(server) as client:
            if call.action == "put":
                return client.set(call.key, json.dumps(call.argument))
            return json.loads(client.get(call.key) or "null")

    command = f"redis-server --bind {{host}} --port {{port}} --appendonly yes --appendfsync {appendfsync}"
    with upheld.cluster(command, nodes=1, disks=True, memory="500M", folder=tmp_path) as cluster:
        require(cluster, "power-loss")
        verdict = cluster.exercise(ask, "kv", actions=["get", "put"], faults="power-loss", timeout=5)
    assert type(verdict) is expected, verdict


def test_a_power_loss_that_finds_no_data_is_no_pass(tmp_path):
    if not why_no_lazyfs():
        pytest.skip("lazyfs does not say what was lost")
    data = {}  # out of reach of the fault

    def ask(call, server):
        result = data.update({call.key: call.argument}) if call.action == "put" else data.get(call.key)
        try:
            say(server, "pid")
        except ConnectionRefusedError:
            raise TimeoutError from None
        return result

    with upheld.cluster(PROBE, nodes=1, disks=True, folder=tmp_path) as cluster:
        require(cluster, "power-loss")
        verdict = cluster.exercise(ask, "kv", actions=["get", "put"], faults="power-loss", seconds=2, rate=30)
    assert "may not have tested any write" in verdict.reason


@each_fault
def test_what_a_node_observes_of_a_network_fault(fault, tmp_path):
    with upheld.cluster(COMMAND, folder=tmp_path) as cluster:
        require(cluster, fault)
        check_fault(cluster, fault, has_proxy=True)
