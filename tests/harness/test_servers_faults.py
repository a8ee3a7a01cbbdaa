"""Each fault has its effect on a real server. Those that need more than Linux are in `tests/external/live`."""

import os
import socket
import time

import pytest
from probing import MS, PROBE, eventually, say

import upheld

pytestmark = pytest.mark.linux("starts real servers")

N1, N2, N3 = range(3)


@pytest.fixture(scope="module")
def probes():
    """All nodes know each other by the same addresses, so the proxy has to find out who is calling."""
    with upheld.cluster([*PROBE, "{addresses}"], grace=30) as running:
        yield running


@pytest.fixture
def cluster(probes):
    for server in probes.servers:
        say(server, "forget")
        server.log.write_text("")
        (server.folder / "file").write_text("")
    return probes


@pytest.mark.slow
def test_a_paused_server_answers_nothing_until_its_last_pause_ends(cluster):
    n1, n2, _ = cluster.servers
    before = say(n1, "pid")
    with cluster.fault("pause", nodes=["n1"]):
        with cluster.fault("pause"):
            pass
        assert say(n2, "pid")
        with pytest.raises(TimeoutError):
            say(n1, "pid", timeout=0.3)
    assert say(n1, "pid") == before


@pytest.mark.parametrize(
    ("fault", "nodes", "last_words"), [("kill", ["n1"], ""), ("restart", ["n1"], "goodbye\n"), ("stop-all", [], "")]
)
@pytest.mark.sampled
def test_a_server_that_was_stopped_comes_back_with_its_folder(cluster, fault, nodes, last_words):
    n1 = cluster.servers[0]
    before = {server: say(server, "pid") for server in cluster.servers}
    say(n1, "write", "kept", False)
    with cluster.fault(fault, nodes=nodes), pytest.raises(ConnectionRefusedError):
        say(n1, "pid")
    cluster.wait()
    assert [each.name for each in before if say(each, "pid") != before[each]] == (nodes or ["n1", "n2", "n3"])
    assert ((n1.folder / "file").read_text(), n1.log.read_text()) == ("kept", last_words)


def test_a_partition_loses_what_crosses_it_either_way_and_nothing_else(cluster):
    n1, n2, n3 = cluster.servers
    say(n1, "echo", N2, "before")
    with cluster.fault("partition", sides=[["n1"]]):
        say(n1, "send", N2, "lost")
        say(n2, "send", N1, "lost")
        say(n3, "echo", N2, "same side")
    assert say(n1, "receive", N2) == say(n2, "receive", N1) == "reset"
    say(n1, "echo", N2, "after")
    assert (say(n1, "heard"), say(n2, "heard")) == ([], ["before", "same side", "after"])


def test_a_server_that_is_cut_one_way_hears_and_is_not_heard(cluster):
    n1, n2, _ = cluster.servers
    with cluster.fault("one-way", sides=[["n1"]]):
        say(n1, "send", N2, "out")
        say(n2, "send", N1, "in")
        eventually(lambda: say(n1, "heard") == ["in"])
        with pytest.raises(TimeoutError):
            say(n2, "receive", N1, timeout=0.3)
    assert say(n2, "heard") == []


def test_what_a_hold_keeps_arrives_whole_and_in_order_at_the_heal(cluster):
    n1, n2, _ = cluster.servers
    words = ["first", os.urandom(200_000).hex(), "last"]
    say(n1, "echo", N2, "before")
    with cluster.fault("hold", cut=["n1>n2"]):
        for word in words:
            say(n1, "send", N2, word)
        say(n1, "echo", N3, "elsewhere")
        assert say(n2, "heard") == ["before"]
    assert [say(n1, "receive", N2) for _ in words] == words


@pytest.mark.parametrize(("fault", "whom"), [("slow", {"sides": [["n1"]]}), ("delay", {"nodes": ["n1"], "rate": 1})])
@pytest.mark.slow
def test_what_is_delayed_comes_late(cluster, fault, whom):
    with cluster.fault(fault, amount_ns=100 * MS, **whom):
        began = time.monotonic()
        assert [say(cluster.servers[0], "echo", N2, word) for word in "abcd"] == list("abcd")
        assert time.monotonic() - began > 0.25


def test_a_reset_ends_the_connections_of_one_server(cluster):
    n1, _, n3 = cluster.servers
    assert say(n1, "echo", N2, "hello") == say(n3, "echo", N2, "hello") == "hello"
    with cluster.fault("reset", nodes=["n1"]):
        assert [say(each, "echo", N2, "hello") for each in (n1, n1, n3)] == ["reset", "reset", "hello"]
    assert say(n1, "echo", N2, "hello") == "hello"


@pytest.mark.slow
def test_a_client_that_was_sent_to_the_proxy_is_cut_from_nobody(cluster):
    n1 = cluster.servers[0]
    with (
        cluster.fault("partition", sides=[["n1"]]),
        socket.create_connection((n1.host, n1.fill("{proxy}")), 60) as link,
    ):
        link.sendall(b'["heard"]\n')
        assert link.recv(10) == b"[]\n"
