# ruff: noqa: T201  # the figures are the report
"""Packages from PyPI run unmodified and repeatably, and known bugs are found. Run by `tox -e services`."""

import json
import os
import resource
import subprocess
import sys
from pathlib import Path

import pytest

from upheld.harness.plan import read_plan

CASES = Path(__file__).parent / "cases"
MAILER = Path(__file__).parents[2] / "harness" / "services" / "programs" / "mailer.py"

pytestmark = pytest.mark.long


def cpu_s():
    return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])


@pytest.fixture
def run(tmp_path):
    """Run a case as a whole command. Return the verdict, the shrunk plan and the CPU time of all its processes."""

    def run(case, *options, path=None):
        command = [sys.executable, "-m", "upheld", "run", CASES / case, "--executor", "inline", "--json", *options]
        variables = {"PYTHONPATH": str(path)} if path else {}
        before_s = cpu_s()
        done = subprocess.run(command, cwd=tmp_path, env=os.environ | variables, capture_output=True, check=False)
        assert done.returncode in {0, 1}, done
        (claim,), spent_s = json.loads(done.stdout)["claims"], cpu_s() - before_s
        plan = read_plan(tmp_path / "runs/latest/plan.json") if done.returncode else None
        print(
            f"\n{case}: {claim['verdict']} in {spent_s:.0f} CPU s",
            f"(operations, faults) = {plan.size}" if plan else "",
        )
        return claim["verdict"], plan, spent_s

    return run


@pytest.mark.parametrize("case", ["aiohttp_shards", "uvicorn_shards", "kademlia_table", "ledger", "syncobj_store"])
def test_thirty_replays_in_three_interpreters_have_one_digest(case, tmp_path):
    command = [sys.executable, CASES.parent / "repeat.py", CASES / f"{case}.py", tmp_path / "plan.json", "10"]
    digests = []
    for hash_seed in "123":
        environment = os.environ | {"PYTHONHASHSEED": hash_seed}
        digests += subprocess.check_output(command, cwd=tmp_path, env=environment).split()
    assert digests == digests[:1] * 30


@pytest.mark.parametrize("name", ["SPOOLED", "EXECUTABLE"])
def test_a_property_is_upheld(name, tmp_path):
    command = [sys.executable, "-m", "upheld", "run", f"{MAILER}:{name}", "--runs", "3"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, check=False)
    assert done.returncode == 0, done


@pytest.mark.parametrize("case", ["redis_pool.py", "redis_pool.py:BEHIND_AIOHTTP"])
def test_redis_reuses_a_cancelled_connection_until_4_5_5(case, run, install):
    verdict, plan, spent_s = run(case, path=install("redis-4.5.1", "redis==4.5.1"))
    assert verdict == "refuted"
    assert len(plan.operations) <= 3
    assert spent_s <= 60
    assert run(case, "--runs", "50", path=install("redis-4.5.5", "redis==4.5.5"))[0] == "upheld"


def test_the_blocking_pool_of_redis_does_not_recover_until_5_0_2(run, install, tmp_path):
    old = install("redis-5.0.1", "redis==5.0.1")
    assert run("redis_pool.py:BLOCKING_POOL", path=old)[0] == "refuted"
    # This failure needs more replays than the budget of `run` allows.
    command = [sys.executable, "-m", "upheld", "shrink", "latest"]
    subprocess.run(command, cwd=tmp_path, env=os.environ | {"PYTHONPATH": str(old)}, check=False)
    plan = read_plan(tmp_path / "runs/latest/plan.json")
    assert set(plan.expect.anomaly.values()) == {"unavailable"}
    assert len(plan.operations) <= 8
    assert len(plan.faults) == 1
    assert (
        run("redis_pool.py:BLOCKING_POOL", "--runs", "30", path=install("redis-5.0.2", "redis==5.0.2"))[0] == "upheld"
    )


@pytest.mark.parametrize(
    "case",
    [
        "ledger.py:EARLY_ACK",
        "ledger.py:BLIND_RETRY",
        "ledger.py:WHOLE_MESSAGE",
        "leased_cache.py:WALL_CLOCK",
        "shared_database.py:NO_TRANSACTION",
    ],
)
def test_a_planted_bug_is_found(case, run):
    verdict, plan, _ = run(case)
    assert verdict == "refuted"
    assert len(plan.operations) <= 5


@pytest.mark.parametrize(
    "case", ["ledger.py", "leased_cache.py", "shared_database.py", "aiohttp_shards.py", "uvicorn_shards.py"]
)
def test_a_correct_service_is_upheld(case, run):
    assert run(case, "--runs", "30")[0] == "upheld"
