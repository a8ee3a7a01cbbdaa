"""Redis, and small stores on several runtimes, get their known verdicts, and their failures repeat exactly."""

import shutil
import subprocess
from pathlib import Path

import pytest
from server_commands import assert_repeats, command, run

from upheld import generate_plan, run_plan
from upheld.harness.campaigns.determinism import load_system
from upheld.harness.plan import Fault, Phases, Plan, PlannedOperation, write_plan

HERE = Path(__file__).resolve().parent
PROGRAMS = HERE.parents[1] / "executables" / "programs"
EXAMPLES = HERE.parents[2] / "examples" / "executables"

SECOND = 10**9
STORES = ("TOKIO", "NODE", "JVM", "ZMQ")
STORE_RUNS = 6
REDIS_RUNS = 100
SENTINEL_RUNS = 6

pytestmark = [pytest.mark.long, pytest.mark.linux("runs simulated services")]


@pytest.fixture(scope="module")
def built(tmp_path_factory):
    """Return a folder with all servers and their descriptions."""
    folder = shutil.copytree(HERE / "stores", tmp_path_factory.mktemp("built") / "stores")
    shutil.copytree(EXAMPLES, folder, dirs_exist_ok=True)
    shutil.copy(PROGRAMS / "store_service.py", folder)
    for words in (
        ["cc", "-static", "-pthread", PROGRAMS / "store.c", "-o", "store"],
        ["javac", "Store.java"],
        ["jar", "cfe", "store.jar", "Store", "Store.class"],
        ["cargo", "build", "--quiet", "--manifest-path", "tokio/Cargo.toml", "--target-dir", "../target"],
    ):
        subprocess.run(words, cwd=folder, check=True)
    shutil.copy(folder.parent / "target/debug/store", folder / "tokio-store")
    return folder


@pytest.fixture(autouse=True)
def project(built, tmp_path, monkeypatch):
    monkeypatch.chdir(shutil.copytree(built, tmp_path / "project"))
    monkeypatch.delenv("UPHELD_STORE", raising=False)


@pytest.mark.parametrize("service", ["redis_service.py:EVERYSEC", *(f"stores.py:{each}_NO_SYNC" for each in STORES)])
def test_an_unsynced_write_is_lost_and_the_run_repeats(service):
    [failure] = run(service, "--faults", "power-loss", "--runs", STORE_RUNS, status=1)["failures"]
    assert failure["anomaly"] == "not-linearizable"
    assert "lost unsynced writes" in command("replay", "latest", status=1).stdout
    assert ("libjvm.so" in Path(failure["plan"]).read_text()) == ("JVM" in service)  # it comes from dlopen
    assert_repeats(service, failure["plan"], failure["digest"])


@pytest.mark.parametrize("store", STORES)
def test_a_store_that_syncs_is_upheld(store):
    assert run(f"stores.py:{store}", "--runs", STORE_RUNS, status=0)["faults_injected"]["power-loss"]


def test_redis_that_syncs_is_upheld_with_rewrites():
    result = run("redis_service.py:REWRITING", "--faults", "power-loss", "--runs", REDIS_RUNS, status=0)
    assert result["runs"] + result["runs_vacuous"] >= REDIS_RUNS
    system = load_system(f"{Path.cwd()}/redis_service.py:REWRITING:SYSTEM")
    plan = generate_plan(system, workload="service", profile="power-loss", seed=0)
    assert any(
        "AOF rewrite finished successfully" in str(note) for note in run_plan(plan, system, trace="full").evidence.trace
    )


def test_redis_cannot_start_after_a_torn_append_leaves_zeros():
    options = ("--faults", "torn", "--runs", 8, "--keep-going", "--no-shrink")
    output = " ".join(command("run", "redis_service.py:ALWAYS", *options, status=1).stdout.split())
    assert "keeps-crashing" in output
    assert "Bad file format reading the append only file" in output


def test_a_failover_of_sentinel_loses_a_write():
    options = ("--runs", SENTINEL_RUNS, "--keep-going", "--no-shrink")  # shrinking takes several minutes
    assert "eventual:missing-update" in command("run", "sentinel_service.py", *options, status=1).stdout


def test_a_failover_of_sentinel_repeats():
    system = load_system(f"{Path.cwd()}/sentinel_service.py:SERVICE:SYSTEM")
    # A Sentinel may take 10 s to discover the replica, and faults wait until then.
    sides = (("n1", "n3"), ("n2", "n4", "n5"))
    plan = Plan(
        system=system.name,
        nodes=5,
        operations=(PlannedOperation(0, 12 * SECOND, "add", argument=1, node="n3"),),
        faults=(Fault(fault="partition", at_ns=11 * SECOND, sides=sides),),
        phases=Phases(*[17 * SECOND] * 4),
    )
    failover = run_plan(plan, system, trace="full")
    assert any("+switch-master" in str(note) for note in failover.evidence.trace)
    Path("plan.json").write_bytes(write_plan(plan))
    assert_repeats("sentinel_service.py:SERVICE", "plan.json", failover.digest)


def test_redis_is_upheld_where_cpuid_cannot_be_trapped(monkeypatch):
    monkeypatch.setenv("UPHELD_TRAP_CPUID", "0")
    options = ("--faults", "crash", "--runs", 3)  # a power loss can undo what Redis serves after a kill
    assert "cpuid cannot be trapped" in command("run", "redis_service.py:ALWAYS", *options, status=0).stdout


def test_the_python_runtime_names_the_setting():
    assert "as_executable=True" in command("run", "stores.py:ZMQ_IN_PYTHON", status=2).stderr


@pytest.mark.parametrize(
    "arguments",
    [
        pytest.param(("live", "--faults", "stop-all", "--seconds", 4), id="live"),
        pytest.param(("run", "--runs", 4, "--executor", "dask", "--jobs", 1), id="dask"),
    ],
)
def test_a_static_executable_is_upheld_in_other_ways(arguments):
    assert "✓ upheld" in command(*arguments, "stores.py:STATIC", status=0).stdout


def test_a_suite_finds_the_lost_write():
    assert "must return" in command("conform", "linearizable-store", "stores.py:STATIC_NO_SYNC", "-x", status=1).stdout


def test_the_fixture_finds_the_lost_write():
    test = "\ndef test_it(check_service):\n    check_service(UNSYNCED)\n"
    Path("test_store.py").write_text(Path("store_service.py").read_text() + test)
    assert "upheld replay" in command("test_store.py", module="pytest", status=1).stdout
