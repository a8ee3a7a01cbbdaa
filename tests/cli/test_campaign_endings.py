"""A campaign or replay that ends unusually neither passes without evidence nor loses a failure."""

from __future__ import annotations

import json
import signal
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from upheld.harness.campaigns import determinism_jobs
from upheld.harness.campaigns.executors import Inline, Job, SeedResult
from upheld.usercode.time_limits import TimeUp

CELL = (Path(__file__).parents[2] / "examples" / "cell.py").read_text()
FEW_RUNS = ("--runs", 3)
SHRINK_REPLAYS = 2


@pytest.fixture
def system(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Callable[[str], Path]]:
    """Write the example with a statement that each node runs when it starts, and return its file."""
    monkeypatch.setattr("upheld.harness.campaigns.reproduction.REPLAYS_MAX", SHRINK_REPLAYS)

    def write(statement: str) -> Path:
        (path := tmp_path / "checks" / "ending_cell.py").parent.mkdir()
        source = CELL.replace('"""Do nothing until a request arrives."""', statement)
        path.write_text(source.replace("**more)", "runs=1, **more)") + "import os, signal, sys, time\n")
        return path

    yield write
    for name in ("ending_cell", "late_helper"):
        sys.modules.pop(name, None)


@pytest.mark.parametrize("command", ["run", "verify"])
@pytest.mark.parametrize(
    ("stop", "options", "status", "verdict"),
    [
        pytest.param(TimeUp, (), 3, "undecided", id="time limit"),
        pytest.param(TimeUp, ("--accept", "all"), 3, "undecided", id="time limit, all accepted"),
        pytest.param(KeyboardInterrupt, (), 130, "undecided", id="interrupt"),
        pytest.param(None, (), 3, "undecided", id="killed"),
        pytest.param(None, ("--accept", "killed"), 0, "upheld", id="killed and accepted"),
    ],
)
def test_no_claim_is_upheld_without_the_determinism_check(
    upheld, system, monkeypatch, command, stop, options, status, verdict
):
    submit, run = Inline.submit, Inline._run

    def submit_last(self: Inline, job: Job, *, first: bool = False) -> None:  # as if its worker were the slowest
        submit(self, job, first=not first)

    def stop_the_check(self: Inline, job: Job, seed: int) -> SeedResult:
        if job.work.func is not determinism_jobs._check_determinism:
            return run(self, job, seed)
        if stop:
            raise stop
        return SeedResult(job.key, seed, None, lost="seed 0 hung")

    monkeypatch.setattr(Inline, "submit", submit_last)
    monkeypatch.setattr(Inline, "_run", stop_the_check)
    result = upheld(command, system("pass"), "--variant", "reference", "--runs", 1, *options, "--json")
    (claim,) = json.loads(result.out)["claims"]
    assert (result.status, claim["verdict"], claim["runs"]) == (status, verdict, 1), result
    assert ("determinism" in claim["reason"]) == (verdict == "undecided")


@pytest.mark.slow
@pytest.mark.parametrize("arguments", [("run",), ("run", "-k"), ("verify",)], ids=" ".join)
def test_a_check_that_is_slower_than_the_run_timeout_gets_more_time(upheld, system, monkeypatch, arguments):
    run, factors = Inline._run, []

    def kill_the_first_check(self: Inline, job: Job, seed: int) -> SeedResult:
        if job.work.func is determinism_jobs._check_determinism:
            factors.append(job.timeout_factor)
            if len(factors) == 1:
                return SeedResult(job.key, seed, None, lost="seed 0 hung")
        return run(self, job, seed)

    monkeypatch.setattr(Inline, "_run", kill_the_first_check)
    result = upheld(*arguments, system("pass"), "--variant", "reference", "--runs", 1)
    assert (result.status, factors) == (0, [1, determinism_jobs.CHECK_TIMEOUT_FACTOR]), result


def test_a_time_limit_after_the_determinism_check_leaves_a_claim_upheld(upheld, system, monkeypatch):
    run = Inline._run

    def stop_at_seed_two(self: Inline, job: Job, seed: int) -> SeedResult:
        if seed == 2:
            raise TimeUp
        return run(self, job, seed)

    monkeypatch.setattr(Inline, "_run", stop_at_seed_two)
    result = upheld("run", system("pass"), "--json")
    assert (result.status, json.loads(result.out)["stopped_by"]) == (0, "time-limit")


@pytest.mark.slow
@pytest.mark.parametrize(("variant", "status"), [("as-written", 1), ("reference", 2)])
def test_an_import_outside_the_digest_ends_the_results_file_but_loses_no_failure(
    upheld, system, tmp_path, variant, status
):
    (tmp_path / "late_helper.py").write_text(f"VARIANT = {variant!r}\n")
    path = system(f"sys.path.append({str(tmp_path)!r}); import late_helper")
    result = upheld("run", path, "--variant", variant, *FEW_RUNS, "-k", "--results", "results.jsonl")
    assert (result.status, "late_helper.py is found only during a run" in result.err) == (status, True), result
    assert ("upheld replay" in result.out) == (status == 1)
    assert len(Path("results.jsonl").read_text().splitlines()) == 1


@pytest.mark.slow
def test_the_report_is_printed_after_an_edit_and_sigterm(upheld, system, monkeypatch):
    path, run = system("pass"), Inline._run

    def edit_and_terminate(self: Inline, job: Job, seed: int) -> SeedResult:
        if seed == 2:
            path.write_text("this is not Python\n")
            signal.raise_signal(signal.SIGTERM)
        return run(self, job, seed)

    monkeypatch.setattr(Inline, "_run", edit_and_terminate)
    result = upheld("run", path, "--variant", "as-written", *FEW_RUNS, "-k", "--details")
    assert (result.status, "refuted" in result.out, "upheld replay" in result.out) == (143, True, True), result
    assert "could not render" not in result.err


@pytest.mark.slow
@pytest.mark.parametrize(("name", "status"), [("PanicException", 3), ("Crash", 0)])
def test_exhaust_upholds_nothing_after_a_panic(upheld, system, name, status):
    path = system(f"if self.value is not None: raise type({name!r}, (BaseException,), {{}})")
    result = upheld("exhaust", path, "--claim", "cell.linearizable")
    assert (result.status, name in result.out) == (status, True), result


@pytest.mark.sampled
@pytest.mark.parametrize("error", ["MemoryError", "MemoryError('no room')"])
@pytest.mark.parametrize(("command", "status"), [("run", 3), ("verify", 3), ("exhaust", 2)])
def test_a_node_that_runs_out_of_memory_is_not_refuted(upheld, system, command, status, error):
    result = upheld(command, system(f"raise {error}"), *(() if command == "exhaust" else FEW_RUNS))
    assert (result.status, "memory" in (result.out + result.err).lower()) == (status, True), result


@pytest.mark.parametrize(
    ("statement", "status"),
    [
        pytest.param("signal.raise_signal(signal.SIGINT)", 130, id="Ctrl-C"),
        pytest.param("signal.raise_signal(signal.SIGTERM)", 143, id="SIGTERM"),
        pytest.param("raise MemoryError", 2, id="out of memory"),
    ],
)
def test_a_stopped_replay_is_not_upheld(upheld, system, monkeypatch, statement, status):
    path = system(f"if os.path.exists('stop'): {statement}")
    assert upheld("run", path, "--variant", "as-written", *FEW_RUNS).status == 1
    Path("stop").touch()
    result = upheld("replay", "latest", "--json")
    assert (result.status, '"upheld"' in result.out) == (status, False), result


@pytest.mark.slow
@pytest.mark.parametrize(("command", "has_option"), [("run", True), ("exhaust", False)])
def test_only_a_command_with_the_option_suggests_virtual_determinism(upheld, system, command, has_option):
    result = upheld(command, system("time.time()"))
    assert (result.status, "time.time" in result.err, "--determinism" in result.err) == (2, True, has_option), result
