"""The servers of examples/go_servers get their known verdicts."""

import json
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

EXAMPLES = Path(__file__).resolve().parents[3] / "examples" / "go_servers"
STORE = EXAMPLES / "store_service.py"
ETCD = EXAMPLES / "etcd_service.py"
REPEAT = Path(__file__).resolve().parents[1] / "services" / "repeat.py"

pytestmark = [pytest.mark.long, pytest.mark.linux("runs simulated services")]


def command(*arguments):
    """Return the result of upheld in a new process, with its default budgets."""
    return subprocess.run(
        [sys.executable, "-m", "upheld", *map(str, arguments)], capture_output=True, text=True, check=False
    )


def run(service, *options):
    """Return the result for the claim of a service."""
    done = command("run", service, "--json", *options)
    assert done.returncode in {0, 1, 3}, done.stdout + done.stderr
    return json.loads(done.stdout)["claims"][0]


@pytest.fixture(autouse=True)
def own_store(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("UPHELD_STORE", str(tmp_path / "runs"))


@pytest.mark.parametrize("bug", ["NO_SYNC", "READ_DURING_SYNC", "TORN_TAIL", "BACKUP_READS"])
def test_a_planted_bug_is_found(bug):
    result = run(f"{STORE}:{bug}", "--runs", 100)
    assert result["verdict"] == "refuted"
    assert result["failures"][0]["seed"] < 100
    assert (result["failures"][0]["anomaly"] == "keeps-crashing") == (bug == "TORN_TAIL")


@pytest.mark.parametrize(
    ("service", "runs"),
    [pytest.param(f"{STORE}:SERVICE", 300, id="store"), pytest.param(f"{ETCD}:CURRENT", 100, id="etcd")],
)
def test_a_correct_server_is_upheld(service, runs):
    result = run(service, "--runs", runs)
    assert result["verdict"] == "upheld", result
    assert result["runs"] + result["runs_vacuous"] >= runs
    assert result["faults"]["torn"]


@pytest.mark.parametrize(
    "arguments",
    [
        pytest.param(("live", "--faults", "stop-all", "--seconds", 4), id="live"),
        pytest.param(("run", "--runs", 4, "--faults", "crash", "--executor", "dask", "--jobs", 1), id="dask"),
    ],
)
def test_the_store_is_upheld_in_other_ways(arguments):
    done = command(*arguments, f"{STORE}:SERVICE")
    assert done.returncode == 0, done.stdout + done.stderr


def test_a_suite_finds_the_stale_reads():
    done = command("conform", "linearizable-store", f"{STORE}:BACKUP_READS", "-x")
    assert done.returncode == 1, done.stdout + done.stderr
    assert "must return" in done.stdout


def test_the_fixture_finds_the_lost_write():
    shutil.copytree(EXAMPLES / "store", "store")
    test = "\ndef test_it(check_service):\n    check_service(NO_SYNC)\n"
    Path("test_store.py").write_text(STORE.read_text() + test)
    done = subprocess.run(
        [sys.executable, "-m", "pytest", "test_store.py"], capture_output=True, text=True, check=False
    )
    assert done.returncode == 1, done.stdout + done.stderr
    assert "upheld replay" in done.stdout


def test_the_lost_write_of_old_etcd_is_shrunk_and_repeats(tmp_path):
    failure = run(f"{ETCD}:OLD", "--runs", 100)["failures"][0]
    assert failure["seed"] < 100
    assert failure["plan_operations"] <= 4
    assert failure["plan_faults"] == 1
    assert "lost unsynced writes" in command("show", "latest").stdout
    counterexample, _, _ = "\n".join(failure["story"]).partition("Faults during")
    assert f"```text\n{counterexample}```" in (EXAMPLES.parents[1] / "README.md").read_text(encoding="utf-8")
    assert "GOVERSION" in json.loads(Path(failure["plan"]).read_text())["expect"]["toolchain"]

    def repeat(number):
        copy = shutil.copytree(EXAMPLES, tmp_path / ("copy" * number))
        words = [sys.executable, REPEAT, f"{copy / ETCD.name}:OLD", failure["plan"], "5"]
        return subprocess.check_output(words, text=True).split()

    with ThreadPoolExecutor(6) as pool:  # together they keep the processors busy
        digests = [digest for each in pool.map(repeat, range(1, 7)) for digest in each]
    assert digests == [failure["digest"]] * 30


def test_the_test_of_old_etcd_upholds_the_current_release(tmp_path):
    copy = shutil.copytree(EXAMPLES, tmp_path / "copy") / ETCD.name
    copy.write_text(ETCD.read_text().replace("-C etcd-3.5.2", "-C etcd"))
    assert run(f"{copy}:OLD", "--runs", 100)["verdict"] == "upheld"
