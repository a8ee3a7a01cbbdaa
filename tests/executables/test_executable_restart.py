"""The fault `restart` reaches the signal handlers of an executable."""

import pytest

from upheld import SimulatedCluster

pytestmark = [pytest.mark.slow, pytest.mark.linux("runs simulated services")]

DESCRIPTION = """
from upheld import Service

SERVICE = Service.from_command("sh {here}/server.sh {port}", lambda call, server: None, nodes=1, actions="get,put", time_scale=1)
"""


@pytest.mark.parametrize(
    ("trap", "end"),
    [
        pytest.param("trap 'echo stopping > log; exit 7' TERM", "exits", id="handler"),
        pytest.param("", "exits", id="no handler"),
        pytest.param("trap '' TERM", "is killed, 5 s after SIGTERM", id="signal ignored"),
    ],
)
def test_an_executable_gets_sigterm(trap, end, tmp_path):
    (tmp_path / "server.sh").write_text(f"{trap}\nwhile :; do sleep 1; done\n")
    (tmp_path / "looping.py").write_text(DESCRIPTION)
    with SimulatedCluster(f"{tmp_path}/looping.py:SERVICE") as cluster:
        cluster.inject("restart", "n1")
        cluster.sleep(6)
        assert [note.describe() for note in cluster.trace.of_kind("crash")] == [end]
        assert cluster.running == ["n1"]
