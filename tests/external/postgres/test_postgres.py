"""The examples on PostgreSQL get their known verdicts, and a run with faults repeats exactly."""

import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from server_commands import assert_repeats, run

from upheld import generate_plan, run_plan
from upheld.harness.campaigns.determinism import load_system
from upheld.harness.plan import read_plan, write_plan

EXAMPLES = Path(__file__).resolve().parents[3] / "examples" / "postgres"

RUNS = 20
SHRUNK_OPERATIONS_MAX = 10
"""A run that is not shrunk has 30 or more."""

pytestmark = [pytest.mark.long, pytest.mark.linux("runs simulated services")]


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    monkeypatch.chdir(shutil.copytree(EXAMPLES, tmp_path / "project"))
    monkeypatch.delenv("UPHELD_STORE", raising=False)


@pytest.mark.parametrize(
    ("service", "faults", "anomaly"),
    [
        pytest.param("postgres_service.py:ASYNC_COMMIT", "power-loss", "not-linearizable", id="async-commit"),
        pytest.param("transactions_service.py:REPEATABLE_READ", "delay", "write-skew", id="write-skew"),
        pytest.param("standby_service.py:ASYNC_BOTH", "partition", "not-linearizable", id="async-standby"),
        pytest.param("standby_service.py:SYNC_BOTH", "partition,delay", "not-linearizable", id="synchronous-standby"),
        pytest.param("shop_service.py:LOST_UPDATE", "delay", "not-linearizable", id="lost-update"),
        pytest.param("shop_service.py:DOUBLE_CHARGE", "crash,reset", "not-linearizable", id="double-charge"),
    ],
)
def test_is_refuted_and_shrunk(service, faults, anomaly):
    [failure] = run(service, "--faults", faults, "--jobs", 1, status=1)["failures"]
    assert failure["anomaly"] == anomaly
    assert len(read_plan(Path(failure["plan"])).operations) <= SHRUNK_OPERATIONS_MAX


@pytest.mark.parametrize(
    ("service", "faults"),
    [
        pytest.param("postgres_service.py:DEFAULT", "power-loss,torn", id="default-settings"),
        pytest.param("transactions_service.py:SERIALIZABLE", "delay", id="serializable"),
        pytest.param("standby_service.py:ASYNC_PRIMARY", "partition", id="async-primary"),
        pytest.param("standby_service.py:SYNC_PRIMARY", "partition", id="synchronous-primary"),
        pytest.param("shop_service.py:CORRECTED", "crash,reset,delay", id="corrected-shop"),
    ],
)
def test_is_upheld(service, faults):
    result = run(service, "--faults", faults, "--runs", RUNS, "--jobs", 1, status=0)
    assert result["runs"] + result["runs_vacuous"] >= RUNS
    assert result["faults_injected"]


def test_a_run_with_faults_repeats():
    service = "postgres_service.py:DEFAULT"
    system = load_system(f"{Path.cwd()}/{service}:SYSTEM")
    plan = generate_plan(system, workload="service", profile="power-loss,torn,delay", seed=1)
    first = run_plan(plan, system, trace="full")
    assert any("automatic recovery in progress" in str(note) for note in first.evidence.trace)
    Path("plan.json").write_bytes(write_plan(plan))
    assert_repeats(service, "plan.json", first.digest, processes=2, repeats=5)


def test_a_partition_costs_fresh_reads_or_writes():
    assert subprocess.check_output([sys.executable, "-E", "partition.py"], text=True).splitlines() == [
        "asynchronous: write ok, primary 2, standby 1, refuted",
        "synchronous: write info, primary 1, standby 1, upheld",
    ]
