"""The repetition of a determinism check that was killed, and the advice about a call that a guard caught."""

import json
import sys
from pathlib import Path

import pytest

from upheld.harness.campaigns import determinism, determinism_jobs
from upheld.harness.campaigns.executors import Inline, SeedResult
from upheld.histories.errors import NondeterministicRun

CELL = Path(__file__).parents[2] / "examples" / "cell.py"

SECOND_GROUP = """
from dataclasses import replace
CLAIMS += (replace(CLAIMS[0], id="cell.other", by=replace(CLAIMS[0].by, settings={"other": 1})),)
"""


@pytest.fixture
def system(upheld, monkeypatch):
    """Write the example with two run groups, whose node reads the clock if the file `clock` exists."""
    monkeypatch.setattr("upheld.harness.campaigns.reproduction.REPLAYS_MAX", 2)
    source = CELL.read_text().replace("**more)", "runs=1, settings={'other': 0}, **more)")
    source = source.replace('"""Do nothing until a request arrives."""', "os.path.exists('clock') and time.time()")
    Path("two_groups.py").write_text(f"{source}import os, time\n{SECOND_GROUP}")
    yield "two_groups.py"
    sys.modules.pop("two_groups", None)


def patch_checks(monkeypatch, is_killed):
    """Kill each determinism check for which `is_killed(job, groups)` is true."""
    run = Inline._run

    def run_or_kill(self, job, seed):
        if job.work.func is determinism_jobs._check_determinism and is_killed(job, job.work.args[0]):
            return SeedResult(job.key, seed, None, lost="seed 0 hung")
        return run(self, job, seed)

    monkeypatch.setattr(Inline, "_run", run_or_kill)


def test_a_check_that_hangs_waits_for_a_few_runs_and_affects_only_its_group(upheld, system, monkeypatch):
    factors = []

    def hangs(job, groups):
        factors.append(job.timeout_factor)
        return any("cell.other" in group.claims for group in groups)

    patch_checks(monkeypatch, hangs)
    result = upheld("verify", system, "--variant", "reference", "--json")
    verdicts = {row["id"]: row["verdict"] for row in json.loads(result.out)["claims"]}
    assert (verdicts, factors) == ({"cell.linearizable": "upheld", "cell.other": "undecided"}, [1, 6, 6])


def test_a_slow_check_is_repeated_even_if_killed_runs_are_accepted(upheld, system, monkeypatch):
    def differ(*_):
        raise NondeterministicRun("cell", "its runs differ")

    monkeypatch.setattr(determinism, "check_digests", differ)
    patch_checks(monkeypatch, lambda job, _: job.timeout_factor == 1)
    result = upheld("verify", system, "--variant", "reference", "--accept", "all")
    assert (result.status, "its runs differ" in result.err) == (2, True), result


@pytest.mark.slow
def test_a_replay_does_not_suggest_an_option_that_it_lacks(upheld, system):
    assert upheld("run", system, "--variant", "as-written", "--runs", 3).status == 1
    Path("clock").touch()
    result = upheld("replay", "latest")
    assert (result.status, "time.time" in result.err, "--determinism" in result.err) == (2, True, False), result
