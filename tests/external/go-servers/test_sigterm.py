"""The fault `restart` reaches the signal handlers of a Go server."""

from pathlib import Path

import pytest

from upheld import SimulatedCluster

SERVICE = Path(__file__).parent / "stopping/stopping_service.py"

pytestmark = [pytest.mark.long, pytest.mark.linux("runs simulated services")]


@pytest.mark.parametrize(
    ("name", "end", "value"),
    [
        ("NOTIFY", "exits", 1),
        ("CONTEXT", "exits", 1),
        ("REPEAT", "exits", 1),
        ("DEFAULT", "exits", None),
        ("IGNORE", "is killed, 5 s after SIGTERM", None),
    ],
)
def test_a_go_server_gets_sigterm(name, end, value):
    with SimulatedCluster(f"{SERVICE}:{name}") as cluster:
        cluster.call("put", "x", 1, at="n1")
        for _ in range(2):
            cluster.inject("restart", "n1")
            cluster.sleep(6)
        assert [note.describe() for note in cluster.trace.of_kind("crash")] == [end, end]
        assert cluster.call("get", "x", at="n1") == value
