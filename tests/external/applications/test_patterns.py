"""Each bug of examples/applications is found from two of three unrelated seeds, and each correction is upheld."""

import json
import re
import shutil
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from upheld.harness.plan import read_plan

EXAMPLES = Path(__file__).resolve().parents[3] / "examples" / "applications"

SEEDS = (5113, 90821, 417703)
RUNS = 20
SHRUNK_OPERATIONS_MAX = 4
SHRUNK_FAULTS_MAX = 3

BUGS = {
    "job_queue": ("eventually-violated", r"email \d+ was accepted but never sent"),
    "fenced_lock": ("always-violated", r"invoice \d+ was issued twice"),
    "payment": ("always-violated", r"order \d+ was charged [23] times"),
    "outbox": ("eventually-violated", r"order \d+ is stored but has no event"),
    "refresh_token": ("always-violated", r"the token \S+ was refreshed twice"),
    "stale_cache": ("eventually-violated", r"the cache has \w+ = '\d*', but the database has '\d+'"),
}

pytestmark = [pytest.mark.long, pytest.mark.linux("runs simulated services")]


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    monkeypatch.chdir(shutil.copytree(EXAMPLES, tmp_path / "project"))
    monkeypatch.delenv("UPHELD_STORE", raising=False)


def run(service, seed, *, shrinks=True):
    """Return the exit status and the result for the claim of a service."""
    words = [sys.executable, "-m", "upheld", "run", service, "--json", f"--seed={seed}", f"--runs={RUNS}", "--jobs=1"]
    with subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
        for line in process.stdout:
            if line.startswith("{"):
                result = json.loads(line + process.stdout.read())
                return process.wait(), result["claims"][0]
            print(line, end="")  # noqa: T201  # pytest shows it after a failure
            if "Shrinking" in line and not shrinks:
                process.send_signal(signal.SIGINT)  # `--no-shrink` would need all runs
    pytest.fail(f"{service} ended with status {process.returncode} and no result")


@pytest.mark.parametrize("name", BUGS)
def test_a_bug_is_found_and_shrunk(name):
    anomaly, message = BUGS[name]
    plans = []
    for seed in SEEDS:
        _, result = run(f"{name}.py:BUGGY", seed, shrinks=not plans)
        for failure in result["failures"]:
            assert failure["anomaly"] == anomaly
            assert re.search(message, json.dumps(result))
            plans.append(read_plan(Path(failure["plan"])))
        if len(plans) == 2:
            break
    assert len(plans) == 2
    assert len(plans[0].operations) <= SHRUNK_OPERATIONS_MAX
    assert len(plans[0].faults) <= SHRUNK_FAULTS_MAX


@pytest.mark.parametrize("name", BUGS)
def test_a_correction_is_upheld(name):
    status, result = run(f"{name}.py:CORRECTED", SEEDS[0])
    assert status == 0, result
    assert result["runs"] + result["runs_vacuous"] >= RUNS
    assert result["faults_injected"]
