"""Code that loops, allocates without end, is edited or is killed during a campaign."""

from __future__ import annotations

import json
import re
import shlex
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import pytest

from upheld.harness.campaigns.executors import Inline, Job, SeedResult
from upheld.harness.plan import Plan, write_plan
from upheld.harness.plan_listeners import reporting_plans

EXAMPLES = Path(__file__).parents[2] / "examples"
CELL = (EXAMPLES / "cell.py").read_text()
ON_START = '"""Do nothing until a request arrives."""'
SMALL = ("--nodes", 1, "--faults", "crash", "--claim", "linearizable", "--runs", 1, "--jobs", 1)

UNLUCKY_PROGRAM = """
import os, signal, sys
sys.path.insert(0, {folder!r})
from primary import Store, serve

class Unlucky(Store):
    def on_message(self, sender, message, out):
        if {is_always} or not os.path.exists("kills"):
            with open("kills", "a") as file:
                file.write("x")
            os.kill(os.getpid(), signal.SIGKILL)
        super().on_message(sender, message, out)

serve(Unlucky)
"""

HANGS_IN_SHRINKER = """import traceback
        if any(frame.f_code.co_name == "_run_pass" for frame, _ in traceback.walk_stack(None)):
            while True: pass"""

OPTIONAL_CLAIM = """
from dataclasses import replace

SYSTEM = replace(SYSTEM, variants={"reference": _variant(Cell, runs=2)})
CLAIMS += (replace(CLAIMS[0], id="cell.optional", required=False, by=replace(CLAIMS[0].by, faults="calm")),)
"""


@pytest.fixture
def command(start, tmp_path):
    """Run the command with real workers, and return its status and its output on one line."""

    def run(*arguments):
        process = start(*arguments, cwd=tmp_path, stderr=subprocess.STDOUT, text=True)
        output = process.communicate()[0]
        return process.returncode, " ".join(output.split())

    return run


def write_changed(path: Path, source: str, old: str, new: str) -> str:
    """Write a source file with one line replaced, and return that line as `file:line`."""
    path.write_text(source.replace(old, new, 1))
    number = source[: source.index(old)].count("\n") + 1
    return f"{path.name}:{number}"


@pytest.mark.parametrize(
    ("options", "seeds"),
    [
        pytest.param((), [0], id="default"),
        pytest.param(("--keep-going",), [0, 1, 2], id="keep going"),
        pytest.param(("--accept", "killed"), [0, 1, 2], id="accepted"),
    ],
)
def test_the_first_timeout_ends_the_test(upheld, monkeypatch, options, seeds):
    hung: list[int] = []
    others: list[str] = []
    run = Inline._run

    def hang(self: Inline, job: Job, seed: int) -> SeedResult:
        if not job.key.startswith("cell "):
            others.append(job.key)
            return run(self, job, seed)
        hung.append(seed)
        return SeedResult(job.key, seed, None, lost=f"seed {seed} hung at cell.py:1", is_stuck=True)

    monkeypatch.setattr(Inline, "_run", hang)
    result = upheld("run", EXAMPLES / "cell.py", "--runs", 3, *options)
    assert (result.status, hung) == (3, seeds), result
    assert any("determinism" in key for key in others) == bool(options)


def lose_seeds(monkeypatch, is_lost: Callable[[Job], bool], *, is_stuck: bool = False, has_plan: bool = True) -> None:
    """Make the inline executor report each seed of some jobs as hung, after it has run."""
    run = Inline._run

    def lose(self: Inline, job: Job, seed: int) -> SeedResult:
        plans: list[Plan] = []
        with reporting_plans(plans.append):
            result = run(self, job, seed)
        if not is_lost(job):
            return result
        plan = write_plan(plans[-1]) if has_plan else b""
        return SeedResult(job.key, seed, None, f"seed {seed} hung", plan, is_stuck)

    monkeypatch.setattr(Inline, "_run", lose)


@pytest.mark.slow
def test_a_campaign_that_the_hang_of_another_one_ends_does_not_pass(upheld, monkeypatch, tmp_path):
    (tmp_path / "node.py").write_text(CELL + OPTIONAL_CLAIM)
    lose_seeds(monkeypatch, lambda job: job.key.startswith("cell ") and "calm" in job.key, is_stuck=True)
    result = upheld("run", "node.py", "--json")
    required = json.loads(result.out)["claims"][0]
    assert (result.status, required["verdict"]) == (3, "undecided"), result
    assert required["runs"] >= 2
    assert "the test stopped because seed 0 hung" in required["reason"]


@pytest.mark.slow
@pytest.mark.parametrize(("options", "status"), [((), 3), (("--accept", "killed"), 0)], ids=["default", "accepted"])
@pytest.mark.parametrize("has_plan", [True, False], ids=["in a run", "before its first run"])
def test_a_killed_trial_prevents_a_pass(upheld, monkeypatch, options, status, has_plan):
    lose_seeds(monkeypatch, lambda job: job.key.startswith("trying "), has_plan=has_plan)
    result = upheld("conform", "crdt-counter", f"{EXAMPLES / 'suites' / 'crdts.py'}:Counter", "--runs", 3, *options)
    assert result.status == status, result
    assert options or "a trial run hung" in " ".join(result.out.split())


@pytest.mark.slow
def test_a_killed_run_does_not_take_the_place_of_a_failure_as_latest(upheld, monkeypatch, tmp_path):
    source = CELL + OPTIONAL_CLAIM.replace("Cell, runs=2", "ForgetfulCell, runs=40")
    (tmp_path / "node.py").write_text(source)
    seen: list[str] = []

    def follows_shrinking(job: Job) -> bool:
        seen.append(job.key)
        return job.key.startswith("cell ") and any(key.startswith("shrinking") for key in seen)

    lose_seeds(monkeypatch, follows_shrinking, is_stuck=True)
    assert upheld("verify", "node.py").status == 1
    assert list(tmp_path.glob("runs/cell/reference-killed-*"))
    assert "cell.linearizable" in upheld("show").out


@pytest.mark.slow
def test_a_killed_run_is_named_beside_a_failure(upheld, monkeypatch):
    lose_seeds(monkeypatch, lambda job: job.key.startswith("cell ") and job.seeds[0] == 0)
    result = upheld("run", EXAMPLES / "cell.py", "--variant", "as-written", "--runs", 12)
    assert result.status == 1
    assert "a run was also killed: seed 0 hung" in " ".join(result.out.split())


@pytest.mark.parametrize("limit", ["", " --run-timeout 90.5s"], ids=["default", "other timeout"])
def test_the_command_that_reruns_a_seed_keeps_the_limits(upheld, monkeypatch, limit):
    lose_seeds(monkeypatch, lambda job: job.key.startswith("cell "), is_stuck=True)
    result = upheld("run", EXAMPLES / "cell.py", "--runs", 1, "--json", "--executor", "inline", *limit.split())
    assert f"--seed 0 --runs 1{limit}\n" in json.loads(result.out)["claims"][0]["reason"]


def test_commands_say_what_to_do_with_a_killed_run(upheld, monkeypatch):
    lose_seeds(monkeypatch, lambda job: job.key.startswith("cell "), is_stuck=True)
    assert upheld("run", EXAMPLES / "cell.py", "--runs", 1).status == 3
    replay = f"upheld replay {Path('runs/cell/reference-killed-0')}"
    for arguments in (["show"], ["report"], ["replay", "--as-test"]):
        result = upheld(*arguments)
        assert (result.status, replay in " ".join(result.err.split())) == (2, True), result
    (entry,) = json.loads(upheld("replay", "--all", "--json").out)["replays"]
    assert (entry["outcome"], "killed" in entry["reason"]) == ("skipped", True)


@pytest.mark.slow
@pytest.mark.parametrize("executor", ["local", "inline"])
def test_a_looping_handler_is_named_and_its_plan_can_be_replayed(command, tmp_path, executor):
    line = write_changed(tmp_path / "node.py", CELL, ON_START, "while True: pass")
    status, output = command("run", "node.py", "--jobs", 1, "--run-timeout", 6, "--executor", executor)
    assert status == 3, output
    assert "1 run was killed and could hide a violation" in output
    assert "raise --run-timeout" in output
    assert f"hung for more than 6 s at {line}" in output
    (folder,) = tmp_path.glob("runs/cell/reference-killed-*")
    assert f"upheld replay {folder.relative_to(tmp_path)}" in output
    if executor == "inline":
        return

    status, output = command("replay", folder)
    assert (status, f"killed again: it hung for more than 6 s at {line}" in output) == (2, True), output
    (tmp_path / "node.py").write_text(CELL)
    status, output = command("replay", folder)
    assert (status in {0, 3}, "killed again" in output) == (True, False), output


@pytest.mark.slow
@pytest.mark.parametrize("executor", ["local", "inline"])
def test_a_run_that_advances_is_called_slow_and_not_hung(command, tmp_path, executor):
    handler = "def on_message(self, sender: str, message: Message, out: Outbox) -> None:"
    write_changed(tmp_path / "node.py", CELL, handler, f"{handler}\n        sum(range(20_000_000))")
    status, output = command("run", "node.py", "--jobs", 1, "--run-timeout", 3, "--executor", executor)
    assert (status, "hung" in output) == (3, False), output
    assert re.search(r"too slow for --run-timeout \(it simulated [\d.]+ of at most [\d.]+ s in 3 s", output), output


@pytest.mark.slow
def test_an_allocating_handler_is_named_and_its_replay_is_limited(command, tmp_path):
    line = write_changed(tmp_path / "node.py", CELL, ON_START, "self.all = [[0] * 30 for _ in iter(int, 1)]")
    status, output = command("run", "node.py", "--jobs", 1, "--runs", 1, "--memory", "250M")
    assert (status, f"of memory at {line}" in output) == (3, True), output
    status, output = command("replay", "runs/cell/reference-killed-0")
    assert (status, f"of memory at {line}" in output) == (2, True), output


@pytest.mark.slow
@pytest.mark.linux("elsewhere the memory is only sampled")
def test_a_handler_that_catches_its_memory_error_is_killed_too(command, tmp_path):
    body = "try: [[0] * 3000 for _ in iter(int, 1)]\n        except Exception: pass"
    write_changed(tmp_path / "node.py", CELL, ON_START, body)
    status, output = command("run", "node.py", "--jobs", 1, "--runs", 1, "--memory", "250M", "--faults", "calm")
    assert (status, "run was killed" in output, "of memory" in output) == (3, True, True), output
    assert "--seed 0 --runs 1 --memory 250M" in output


@pytest.mark.slow
def test_a_hang_during_shrinking_costs_one_timeout_and_keeps_the_failure(command, tmp_path):
    write_changed(tmp_path / "node.py", CELL, ON_START, HANGS_IN_SHRINKER)
    status, output = command("run", "node.py", "--variant", "as-written", "--jobs", 1, "--run-timeout", 6)
    assert status == 1, output
    assert re.search(r"stopped shrinking .* hung for more than 6 s at node\.py:\d+", output), output
    assert list(tmp_path.glob("runs/cell/as-written-*/steps.json"))


@pytest.mark.slow
def test_the_steps_quote_the_source_that_ran(command, tmp_path):
    write_changed(tmp_path / "node.py", CELL, ON_START, "open(__file__, 'w').write('# edited\\n' * 200)")
    status, output = command("run", "node.py", "--variant", "as-written", "--jobs", 1)
    assert status == 1, output
    (steps,) = tmp_path.glob("runs/cell/as-written-*/steps.json")
    assert "self.value = message.value" in steps.read_text()


@pytest.mark.slow
def test_a_looping_crdt_adapter_is_killed_in_its_trial(command, tmp_path):
    source = (EXAMPLES / "suites" / "crdts.py").read_text()
    line = write_changed(tmp_path / "adapter.py", source, "self.log.append(amount)", "while True: pass")
    status, output = command("conform", "crdt-counter", "adapter.py:Counter", "--jobs", 1, "--run-timeout", 6)
    assert status == 3, output
    assert f"1 run was killed and could hide a violation; a trial run hung for more than 6 s at {line}" in output
    (plan,) = tmp_path.glob("runs/*/reference-killed-*/plan.json")
    assert "add" in {each["action"] for each in json.loads(plan.read_text())["operations"]}


@pytest.mark.slow
@pytest.mark.parametrize("executor", ["local", "inline"])
def test_an_edit_does_not_reach_the_determinism_check(command, tmp_path, executor):
    write_changed(tmp_path / "node.py", CELL, ON_START, "open(__file__, 'w').write('raise SystemExit(1)')")
    _, output = command("run", "node.py", "--jobs", 1, "--runs", 2, "--executor", executor, "--json")
    assert '"verdict":"upheld"' in output.replace(" ", ""), output


@pytest.mark.slow
@pytest.mark.posix("Windows has no SIGKILL")
@pytest.mark.parametrize("is_always", [False, True], ids=["once", "always"])
def test_a_killed_program_is_retried_once(command, tmp_path, is_always):
    source = UNLUCKY_PROGRAM.format(folder=str(EXAMPLES / "hosts" / "python"), is_always=is_always)
    (tmp_path / "node.py").write_text(source)
    program = shlex.join([sys.executable, "node.py"])
    status, output = command("conform", "linearizable-store", "--bin", program, *SMALL)
    assert (tmp_path / "kills").exists()
    assert "deterministic" not in output
    assert status == (3 if is_always else 0), output
    assert ("seed 0 lost its program twice" in output) == is_always
    assert bool(list(tmp_path.glob("runs/*/reference-killed-*/plan.json"))) == is_always
