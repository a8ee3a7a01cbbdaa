"""Scripts and state machines drive services, and leave no process behind."""

import gc
import subprocess
import sys
from pathlib import Path

import psutil
import pytest
from hypothesis import Phase, settings
from hypothesis.stateful import rule

from upheld import NodeRaised, OutcomeUnknown, SimulatedCluster, UsageError
from upheld.claims.scripts import saving
from upheld.claims.scripts.tracking import track
from upheld.harness.services import channel
from upheld.harness.services.machines.host import close_servers, sharing_servers
from upheld.testing import ClusterMachine, any_node

SERVICES = Path(__file__).with_name("script_services.py")

pytestmark = [pytest.mark.slow, pytest.mark.linux("runs simulated services")]


def cluster_of(name):
    return SimulatedCluster(f"{SERVICES}:{name}")


@pytest.fixture(autouse=True)
def new_processes():
    """Yield a function that returns the processes that the test has started. Only idle fork servers may remain."""
    close_servers()
    earlier = set(psutil.Process().children(recursive=True))
    seen = set()

    def find():
        seen.update(psutil.Process().children(recursive=True))  # an orphan is no longer a child
        return [each for each in seen - earlier if each.is_running()]

    yield find
    find()
    close_servers()
    assert not find()


@pytest.fixture
def replay(upheld, tmp_path):
    """Return a function that saves a script, and returns the status of its replay."""

    def run(cluster):
        with sharing_servers():
            cluster.close()
            return upheld("replay", cluster.save(tmp_path)).status

    return run


@pytest.mark.parametrize(("name", "verdict", "status"), [("GOSSIP", "upheld", 0), ("SILENT", "refuted", 1)])
def test_convergence_is_decided_after_the_ending(simulated_cluster, replay, name, verdict, status) -> None:
    cluster = simulated_cluster(f"{SERVICES.name}:{name}")
    cluster.partition("n1")
    cluster.call("put", "a", 1, at="n1")
    cluster.sleep(1)
    assert cluster.call("get", "a", at="n2") == 0
    cluster.pause("n2")
    with pytest.raises(OutcomeUnknown):
        cluster.call("get", "a", at="n2")
    assert "cluster.finish()" in str(cluster.check("eventual"))
    assert "cluster.finish()" in str(cluster.check())
    cluster.finish()
    assert cluster.check("causal")
    assert cluster.check("eventual").verdict == cluster.check().verdict == verdict
    assert replay(cluster) == status


def test_only_a_power_loss_loses_unsynced_writes(replay) -> None:
    with cluster_of("SINGLE") as cluster:
        for key, cause, verdict in [("x", "", "upheld"), ("y", "halt", "upheld"), ("z", "power-loss", "refuted")]:
            cluster.call("put", key, 1)
            cluster.crash("n1", cause=cause)
            cluster.restart()
            cluster.sleep(0.1)
            cluster.call("get", key)
            assert cluster.check().verdict == cluster.check("causal").verdict == verdict
        assert replay(cluster) == 1


def test_the_ending_drains_a_queue(simulated_cluster) -> None:
    cluster = simulated_cluster(f"{SERVICES}:QUEUE")
    for elements, verdict in [((1, 2), "upheld"), ((3, 4, 99), "refuted")]:
        for element in elements:
            cluster.call("enqueue", element)
        cluster.finish()
        assert cluster.check().verdict == verdict


def test_a_failed_assertion_refutes_every_check(replay) -> None:
    with cluster_of("SINGLE") as cluster:
        with pytest.raises(NodeRaised, match=r"script_services.py:\d+: n1 raised AssertionError"):
            cluster.call("put", "forbidden", 1)
        assert cluster.check().verdict == cluster.check("causal").verdict == "refuted"
        assert replay(cluster) == 1


def test_a_node_may_recover_from_another_exception(replay) -> None:
    with cluster_of("SINGLE") as cluster:
        cluster.call("put", "x", 1)
        assert cluster.check().verdict == "undecided"  # nothing was read
        assert cluster.start("put", "disconnect", 1).wait().outcome == "info"
        cluster.finish()
        assert cluster.check()
        assert replay(cluster) == 0


def test_a_crash_loop_refutes_every_check(replay) -> None:
    with cluster_of("FRAGILE") as cluster:
        cluster.call("put", "x", 1)
        cluster.call("get", "x")
        cluster.crash("n1", cause="power-loss")
        cluster.restart()
        assert cluster.check("linearizable").verdict == "undecided"
        cluster.finish()
        assert cluster.check().anomaly.kind == cluster.check("linearizable").anomaly.kind == "keeps-crashing"
        assert replay(cluster) == 1


def test_an_interrupt_ends_only_its_own_cluster(monkeypatch, new_processes, tmp_path) -> None:
    def interrupt(*_):
        raise KeyboardInterrupt

    with cluster_of("SINGLE") as first:
        first.call("put", "x", 1)
        own = set(new_processes())
        second = cluster_of("SINGLE")
        second.call("put", "x", 2)
        read = first.start("get", "x")
        first.run_until(lambda: second.call("get", "x") == 2 and read.done)
        assert set(new_processes()) > own
        with monkeypatch.context() as patch:
            patch.setattr(channel, "receive", interrupt)
            with pytest.raises(KeyboardInterrupt):
                second.call("get", "x")
        first.save(tmp_path)
        assert set(new_processes()) == own
        assert first.call("get", "x") == read.result() == 1
    assert first.check()
    with pytest.raises(UsageError, match="is closed"):
        first.sleep(1)


def test_a_forgotten_cluster_ends_its_processes(new_processes) -> None:
    cluster_of("SINGLE").start("put", "x", 1).wait()
    assert new_processes()
    track(None)
    gc.collect()
    assert not new_processes()


@pytest.mark.long
def test_the_fixture_saves_a_failed_test(tmp_path) -> None:
    test = f"def test_it(simulated_cluster):\n    assert simulated_cluster('{SERVICES}:SINGLE').call('get', 'x')\n"
    (tmp_path / "test_it.py").write_text(test)
    done = subprocess.run([sys.executable, "-m", "pytest"], cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode == 1
    assert "upheld replay" in done.stdout


def test_wrong_steps_are_rejected() -> None:
    with cluster_of("SINGLE") as cluster:
        for step, message in [
            (lambda: cluster.node("n1"), "is a process"),
            (lambda: cluster.call("delete", "x"), "no action 'delete'"),
            (lambda: cluster.crash("n1", cause="fire"), "power-loss"),
            (lambda: cluster.inject("power-loss"), "is a crash"),
            (lambda: cluster.inject("disk-full"), "disk faults of a service"),
            (lambda: cluster.partition(cut="n1>n2", messages="vote"), "udp"),
            (lambda: [cluster.start("get", "x") for _ in range(65)], "64 clients"),
        ]:
            with pytest.raises(UsageError, match=message):
                step()


def run_machine(name, examples, names=()):
    class Store(ClusterMachine):
        system = f"{SERVICES}:{name}"
        checks = names

        @rule(node=any_node)
        def put(self, node):
            self.call("put", "x", self.unique(), at=node)

    Store.run(settings(max_examples=examples, stateful_step_count=12, derandomize=True, phases=[Phase.generate]))


@pytest.mark.parametrize(
    ("correct", "broken"),
    [pytest.param("GOSSIP", "SILENT", id="convergence"), pytest.param("PROTECTED", "SINGLE", id="power loss")],
)
def test_a_machine_keeps_to_the_faults_and_targets_of_the_service(correct, broken) -> None:
    run_machine(correct, 5)
    with pytest.raises(AssertionError, match=r"(?m)^refuted"):
        run_machine(broken, 100)


def test_settled_reads_refute_a_service_without_an_ending(replay) -> None:
    with cluster_of("SILENT") as cluster:
        cluster.call("put", "a", 1, at="n1")
        cluster.sleep(60)
        for node in cluster.nodes:
            cluster.call("get", "a", at=node)
        assert cluster.check().verdict == "refuted"
        assert cluster.check("durable").verdict == "undecided"  # n1 still has the value
        assert replay(cluster) == 1


@pytest.mark.parametrize(("name", "verdict", "status"), [("PERSISTENT", "upheld", 0), ("VOLATILE", "refuted", 1)])
def test_durable_finds_a_lost_overwrite(replay, name, verdict, status) -> None:
    with cluster_of(name) as cluster:
        cluster.call("put", "x", 1, at="n1")
        cluster.sleep(1)
        cluster.partition("n1")
        cluster.call("put", "x", 2, at="n1")
        cluster.crash("n1")
        unfinished = cluster.check("durable")
        assert unfinished.verdict == "undecided"
        assert "cluster.finish()" in str(unfinished)
        cluster.finish()
        assert cluster.check("durable").verdict == verdict
        assert cluster.check("eventual").verdict == ("undecided" if status else "upheld")
        assert cluster.check("eventual.visibility")
        assert replay(cluster) == status


@pytest.mark.parametrize(("name", "verdict"), [("PERSISTENT", "upheld"), ("VOLATILE", "undecided")])
def test_a_loose_name_has_its_stronger_reading(name, verdict) -> None:
    with cluster_of(name) as cluster:
        cluster.call("put", "x", 1, at="n1")
        cluster.sleep(1)
        cluster.partition("n1")
        cluster.call("put", "x", 2, at="n1")
        cluster.crash("n1")
        cluster.finish()
        assert cluster.check("read-your-writes").verdict == verdict
        assert cluster.check("session.read-your-writes")


def test_durable_is_decided_on_one_node_with_one_client() -> None:
    with cluster_of("SINGLE") as cluster:
        cluster.call("put", "x", 1, at="n1")
        cluster.finish()
        assert cluster.check("durable", "eventual")


@pytest.mark.parametrize(("name", "action"), [("REGISTER", "write"), ("SET", "add")])
def test_durable_knows_registers_and_sets(name, action) -> None:
    with cluster_of(name) as cluster:
        cluster.call(action, 1, at="n1")
        cluster.finish()
        assert cluster.check("durable")
        cluster.partition("n1")
        cluster.call(action, 2, at="n1")
        cluster.crash("n1")
        cluster.finish()
        assert cluster.check("durable").verdict == "refuted"


@pytest.mark.parametrize(
    ("name", "puts", "reason"),
    [
        pytest.param("GOSSIP", [(2, "n1"), (1, "n1"), (2, "n2")], "write distinct values", id="repeated value"),
        pytest.param("GOSSIP", [(0, "n1")], "write distinct values", id="initial value"),
        pytest.param("GOSSIP", [(2, "n1"), (1, "n2")], "make both writes at one node", id="two nodes"),
        pytest.param("SILENT", [(1, "n1")], "the final reads disagree", id="divergence"),
        pytest.param("GOSSIP", [], "nothing was proven", id="no write"),
        pytest.param("QUEUE", [], "only for keys and values", id="queue"),
    ],
)
def test_durable_is_undecided_outside_its_preconditions(name, puts, reason) -> None:
    with cluster_of(name) as cluster:
        for value, node in puts:
            cluster.call("put", "x", value, at=node)
        cluster.finish()
        result = cluster.check("durable")
        assert result.verdict == "undecided"
        assert reason in str(result)


def test_a_machine_checks_durability() -> None:
    run_machine("PERSISTENT", 5, "durable")
    with pytest.raises(AssertionError, match=r"(?m)^refuted: durable"):
        run_machine("VOLATILE", 100, "durable")


def test_a_long_script_is_saved_with_its_traffic(upheld, monkeypatch, tmp_path):
    monkeypatch.setattr(saving, "RECORDED_EVENTS_MAX", 0)
    with cluster_of("SINGLE") as cluster:
        cluster.call("put", "x", 1)
        folder = cluster.save(tmp_path)
    assert "UDP to port 7000" in upheld("show", folder).out
