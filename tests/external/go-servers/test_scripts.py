"""Scripts drive the servers of examples/go_servers."""

import shutil
from pathlib import Path

import psutil
import pytest

from upheld import SimulatedCluster
from upheld.harness.services.machines.host import close_servers

EXAMPLES = Path(__file__).resolve().parents[3] / "examples" / "go_servers"

pytestmark = [pytest.mark.long, pytest.mark.linux("runs simulated services")]


@pytest.fixture
def serializable_etcd(tmp_path):
    """Return the example's etcd, with a client that asks for serializable reads."""
    file = shutil.copytree(EXAMPLES, tmp_path / "copy") / "etcd_service.py"
    body = 'json.dumps({**body, "serializable": path == "kv/range" and fields["key"] != "ready"})'
    file.write_text(file.read_text().replace("json.dumps(body)", body))
    return f"{file}:CURRENT"


def test_an_isolated_member_of_etcd_serves_a_stale_serializable_read(serializable_etcd, upheld, tmp_path):
    with SimulatedCluster(serializable_etcd) as cluster:
        cluster.call("put", "x", 1, at="n1")
        cluster.partition("n1")
        cluster.sleep(3)  # n1 may have been the leader
        cluster.call("put", "x", 2, at="n2")
        assert cluster.call("get", "x", at="n1") == 1
        assert cluster.check("linearizable").verdict == "refuted"
        cluster.finish()
        assert cluster.check("causal", "eventual")
    replayed = upheld("replay", cluster.save(tmp_path / "runs"))
    assert replayed.status == 1
    assert "must return 2" in replayed.out


@pytest.mark.parametrize(("name", "verdict"), [("SERVICE", "upheld"), ("NO_SYNC", "refuted")])
def test_a_power_loss_finds_the_missing_sync(name, verdict):
    earlier = set(psutil.Process().children(recursive=True))
    with SimulatedCluster(f"{EXAMPLES}/store_service.py:{name}") as cluster:
        cluster.call("put", "x", 1, at="n1")
        cluster.crash(cluster.nodes, cause="power-loss")
        cluster.finish()
        assert cluster.check().verdict == verdict
        started = set(psutil.Process().children(recursive=True)) - earlier
    assert started
    close_servers()  # under pytest, the fork server waits for the next script
    assert not any(each.is_running() for each in started)
