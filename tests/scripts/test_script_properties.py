"""Scripts check the `always` and `eventually` of a service."""

import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from hypothesis import Phase, settings
from hypothesis.stateful import rule

from upheld import SimulatedCluster
from upheld.testing import ClusterMachine

SHOP = Path(__file__).with_name("script_shop.py")

pytestmark = [pytest.mark.slow, pytest.mark.linux("runs simulated services")]


def pay_and_crash(cluster, order=1):
    cluster.call("pay", "x", order)
    cluster.crash("n1")
    cluster.finish()
    return cluster.check()


@pytest.mark.parametrize(
    ("name", "verdict", "text", "status"),
    [
        pytest.param("SHOP", "upheld", "", 0, id="correct"),
        pytest.param("FORGETS", "refuted", "order 1 was never shipped", 1, id="lost work"),
        pytest.param("LATE", "upheld", "late work: orders_are_shipped", 0, id="late work"),
        pytest.param("TOO_LATE", "refuted", "the deadline was not extended", 1, id="stated deadline"),
        pytest.param("UNREACHED", "undecided", "no run reached this check", 3, id="unreached assertion"),
        pytest.param("UNMATCHED", "undecided", "matches this pattern: `refunded`", 3, id="unmatched pattern"),
    ],
)
def test_a_script_and_its_replay_follow_the_rules_of_a_campaign(upheld, tmp_path, name, verdict, text, status):
    with SimulatedCluster(f"{SHOP}:{name}") as cluster:
        result = pay_and_crash(cluster)
    assert result.verdict == verdict
    assert text in str(result)
    assert upheld("replay", cluster.save(tmp_path)).status == status


def test_a_pass_needs_results_after_the_last_step_and_a_call_of_the_script(simulated_cluster):
    cluster = simulated_cluster(f"{SHOP}:SHOP")
    cluster.finish()
    assert cluster.check().verdict == "undecided"
    for order in (11, 21):
        cluster.call("pay", "x", order)
        assert cluster.check().verdict == "undecided"
        assert "cluster.finish()" in str(cluster.check())
        cluster.finish()
        assert cluster.check()


def test_a_failure_stands_if_the_script_goes_on(simulated_cluster, upheld, tmp_path):
    cluster = simulated_cluster(f"{SHOP}:REPEATS")
    cluster.call("pay", "x", 1)
    cluster.sleep(1)
    cluster.crash("n1")
    cluster.finish()
    cluster.call("pay", "x", 10)
    assert "order 1 was shipped twice" in str(cluster.check())
    assert upheld("replay", cluster.save(tmp_path)).status == 1


@pytest.mark.parametrize(
    ("goes_on", "status"), [pytest.param(False, 0, id="at the end"), pytest.param(True, 3, id="before another step")]
)
def test_a_replay_waits_for_slower_code_only_until_the_next_step(tmp_path, goes_on, status):
    file = Path(shutil.copy(SHOP, tmp_path / f"slower_shop_{status}.py"))
    with SimulatedCluster(f"{file}:SHOP") as cluster:
        assert pay_and_crash(cluster)
        if goes_on:
            cluster.crash("n1")
            cluster.sleep(700)
    folder = cluster.save(tmp_path)
    file.write_text(file.read_text().replace('"delay", 0.2', '"delay", 30'))
    # This process has already digested the file.
    replayed = subprocess.run([sys.executable, "-m", "upheld", "replay", folder], cwd=tmp_path, check=False)
    assert replayed.returncode == status


def test_a_machine_finds_lost_work():
    class Orders(ClusterMachine):
        system = f"{SHOP}:FORGETS"
        faults = "crash"

        @rule()
        def pay(self):
            self.call("pay", "x", self.unique())

    with pytest.raises(AssertionError, match="was never shipped"):
        Orders.run(settings(max_examples=50, stateful_step_count=5, derandomize=True, phases=[Phase.generate]))
