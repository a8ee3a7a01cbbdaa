"""The pytest plugin, in the hands of a user: a module of tests runs in a pytest of its own, seen from outside."""

from __future__ import annotations

import os
import re
import subprocess
import sys
from collections.abc import Callable
from importlib.metadata import entry_points
from pathlib import Path

import pytest

from upheld.platforms import shell

EXAMPLES = Path(__file__).resolve().parents[2] / "examples"
PLUGIN = () if entry_points(group="pytest11", name="upheld") else ("-p", "upheld.testing.pytest_plugin")
"""An installed upheld is found by pytest itself; a checkout has to be named."""

TESTS = """
from dataclasses import replace

import pytest

from cell import CLAIMS, SYSTEM
from upheld.checkers.verdict import Anomaly, Refuted, Upheld


def never_starts_again(evidence):
    restarts = evidence.trace.of_kind("restart")
    return Refuted(Anomaly("restart", (f"{restarts[0].node} starts again",))) if restarts else Upheld()


(true,) = CLAIMS
false = replace(true, id="cell.never-restarts", by=replace(true.by, checker=never_starts_again))
idle = replace(true, id="cell.idle", antecedent=lambda evidence: 0)
CLAIMS = (true, false, idle)


@pytest.mark.upheld(runs=5)
class TestCell:
    @pytest.mark.upheld(claims="cell.linearizable")
    def test_true(self): ...

    @pytest.mark.upheld(claims="cell.never-restarts", runs=200)
    def test_false(self): ...

    @pytest.mark.upheld(claims="cell.idle")
    def test_unknown(self): ...

    @pytest.mark.upheld(claims="cell.idle", undecided="skip")
    def test_skipped(self): ...


@pytest.mark.upheld(claims="cell.linearisable")
def test_misspelt(): ...


@pytest.mark.upheld("cell.linearizable")
def test_without_names(): ...


def test_of_one_run(simulate, check_history):
    check_history(simulate("cell.py", variant="as-written", faults="crash", seed=1), "register")


def test_of_a_recording(record, check_history):
    with record() as recorder:
        with recorder.operation(process=0, action="write", argument=1):
            pass
        with recorder.operation(process=0, action="read") as read:
            read.result = 2
    check_history(recorder, "register")


def test_of_another_consistency(record, check_history):
    with record() as recorder:
        with recorder.operation(process=0, action="write", argument=1):
            pass
        with recorder.operation(process=0, action="read") as read:
            read.result = 1
    check_history(recorder, consistency="causal")


class Tally:
    value = 0

    def add(self, number):
        self.value += number


def test_of_threads(stress):
    stress(Tally, "counter")
"""


STRAIGHT = """
from upheld.harness.shrinking import shrink

shrink.DEAD_ENDS_MAX = shrink.REDUCTION_REPLAYS_MAX = 0
"""
"""Failures are made small without detours, which take most of the time and are tested with shrinking."""


def with_posix_paths(text: str) -> str:
    return re.sub(r"\b[A-Z]:/", "/", text.replace("\\", "/"))


def run(*command: str, folder: Path) -> subprocess.CompletedProcess[str]:
    ours = ("PYTEST", "TOX", "UPHELD_STORE")  # in an environment of tox, pytest has its cache there
    environment = {name: value for name, value in os.environ.items() if not name.startswith(ours)}
    environment["PYTHONUTF8"] = "1"
    return subprocess.run(command, cwd=folder, env=environment, capture_output=True, encoding="utf-8", check=False)


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    made = tmp_path_factory.mktemp("user")
    (made / "cell.py").write_bytes((EXAMPLES / "cell.py").read_bytes())
    (made / "conftest.py").write_text(STRAIGHT)
    (made / "test_cell.py").write_text(TESTS)
    return made


@pytest.fixture(scope="module")
def report(folder: Path) -> str:
    """What pytest prints about these tests, when two processes share them."""
    done = run(sys.executable, "-m", "pytest", *PLUGIN, "-n2", "-Werror", "-rA", "--upheld-seed=5", folder=folder)
    assert done.returncode == 1, done.stdout + done.stderr
    return done.stdout


@pytest.fixture
def section(report: str) -> Callable[[str], str]:
    """What is said about one failure."""

    def find(test: str) -> str:
        found = re.search(rf"^_+ {re.escape(test)} _+\n(.*?)(?=^[_=]{{3,}})", report, re.DOTALL | re.MULTILINE)
        assert found is not None, f"no failure of {test} in\n{report}"
        return found[1]

    return find


@pytest.mark.slow
def test_what_is_true_passes_and_all_else_does_not(report: str) -> None:
    outcomes = sorted(re.findall(r"^(PASSED|FAILED) test_cell\.py::([\w:]+)", report, re.MULTILINE))
    assert outcomes == [
        ("FAILED", "TestCell::test_false"),
        ("FAILED", "TestCell::test_unknown"),
        ("FAILED", "test_misspelt"),
        ("FAILED", "test_of_a_recording"),
        ("FAILED", "test_of_one_run"),
        ("FAILED", "test_of_threads"),
        ("FAILED", "test_without_names"),
        ("PASSED", "TestCell::test_true"),
        ("PASSED", "test_of_another_consistency"),
    ]
    assert re.search(r"^SKIPPED \[1\] .*: cell\.idle: .*never at risk", report, re.MULTILINE)


@pytest.mark.slow
def test_a_failure_is_a_story_and_no_traceback(section: Callable[[str], str]) -> None:
    told = section("TestCell.test_false")
    assert re.match(r"(\[gw\d\].*\n)?✗ refuted +cell\.never-restarts  reference .*shrunk to ", told)
    assert "    n1 starts again\n" in told
    assert not re.search(r"\.py:\d", told)


@pytest.mark.long
def test_both_lines_of_a_failure_show_it_again(section: Callable[[str], str], folder: Path, tmp_path: Path) -> None:
    replay, test = (
        shell.split(line)
        for line in section("TestCell.test_false").splitlines()
        if re.match(" +(upheld|pytest) ", line)
    )
    assert "--upheld-seed=5" in test
    replayed = run(sys.executable, "-m", *replay, "--store", str(tmp_path), folder=tmp_path)
    assert (replayed.returncode, "n1 starts again" in replayed.stdout) == (1, True), replayed.stderr
    tested = run(sys.executable, "-m", *test, *PLUGIN, folder=tmp_path)
    assert (tested.returncode, "n1 starts again" in tested.stdout) == (1, True), tested.stdout


@pytest.mark.slow
def test_nobody_knowing_is_a_failure_with_its_reason(section: Callable[[str], str]) -> None:
    assert "the claim was never at risk" in section("TestCell.test_unknown")


@pytest.mark.parametrize(
    ("test", "complaint"),
    [("test_misspelt", "did you mean cell.linearizable"), ("test_without_names", "only keyword arguments")],
)
@pytest.mark.slow
def test_a_marker_that_makes_no_sense_says_what_would(test: str, complaint: str, section: Callable[[str], str]) -> None:
    assert complaint in section(test)
    assert "Traceback" not in section(test)


@pytest.mark.slow
def test_a_run_that_a_test_judged_itself_can_be_replayed(section: Callable[[str], str]) -> None:
    told = section("test_of_one_run")
    assert " must return " in told
    assert re.search(r"^upheld replay /.*/plan\.json /.*/cell\.py$", with_posix_paths(told), re.MULTILINE)


@pytest.mark.slow
def test_a_recording_that_is_refuted_can_be_checked_again(section: Callable[[str], str]) -> None:
    told = section("test_of_a_recording")
    assert re.findall(r"(\w+\.py):\d+", told) == ["test_cell.py"]  # the line of the user is shown, and none of ours
    assert re.search(r"upheld check /.*/history\.jsonl --model register$", with_posix_paths(told), re.MULTILINE)


@pytest.mark.slow
@pytest.mark.determinism
def test_what_threads_did_wrong_can_be_shown_again(section: Callable[[str], str]) -> None:
    told = section("test_of_threads")
    assert "✗ refuted    Tally" in told
    for part in ("Interleaving:", "calls: add", "--as-test"):
        assert part in told
    assert re.search(r"upheld replay /.*/Tally-\w+$", with_posix_paths(told), re.MULTILINE)


@pytest.mark.slow
def test_only_failures_leave_something_behind(report: str, folder: Path) -> None:
    kept = {path.relative_to(folder).parts[:3] for path in folder.rglob("plan.json")}
    assert {parts[0] for parts in kept} == {".pytest_cache"}
    assert not list(folder.glob(".pytest_cache/d/upheld/test_true*"))


@pytest.mark.slow
def test_who_does_not_use_it_does_not_wait_for_it(tmp_path: Path) -> None:
    script = (
        "import sys, pytest; before = set(sys.modules); import upheld.testing.pytest_plugin; "
        "print(*sorted(set(sys.modules) - before))"
    )
    done = run(sys.executable, "-c", script, folder=tmp_path)
    assert done.stdout.split() == ["upheld", "upheld.testing", "upheld.testing.pytest_plugin"], done.stderr


LOADERS = """
import upheld.checkers.verdict as checker
import upheld.testing.contracts as contracts


def test_loaders():
    assert type(checker.__loader__).__name__ == "SourceFileLoader"
    assert type(contracts.__loader__).__name__ == type(__loader__).__name__ == "AssertionRewritingHook"
"""


@pytest.mark.slow
def test_pytest_rewrites_only_the_assertions_of_the_contracts(tmp_path: Path) -> None:
    # Loading the plugin by its entry point asks for this too, but only if upheld was installed from a wheel.
    (tmp_path / "conftest.py").write_text(
        "import pytest\npytest.register_assert_rewrite('upheld.checkers', 'upheld.testing.contracts')"
    )
    (tmp_path / "test_loaders.py").write_text(LOADERS)
    done = run(sys.executable, "-m", "pytest", *PLUGIN, folder=tmp_path)
    assert "1 passed" in done.stdout, done.stdout


MUTANTS = """
import pytest

pytestmark = pytest.mark.upheld(system="cell.py", runs=20)


@pytest.mark.upheld(mutant="forgetful-cell", expect="refuted")
def test_the_claims_catch_it(): ...


@pytest.mark.upheld(expect="refuted")
def test_what_is_right_is_not_refuted(): ...


@pytest.mark.upheld(mutant="forgetful-cell")
def test_a_mutant(): ...
"""


@pytest.mark.long
def test_a_suite_can_show_that_its_claims_catch_a_mutant_and_a_failure_is_tried_first(tmp_path: Path) -> None:
    (tmp_path / "cell.py").write_bytes((EXAMPLES / "cell.py").read_bytes())
    (tmp_path / "conftest.py").write_text(STRAIGHT)
    (tmp_path / "test_mutants.py").write_text(MUTANTS)
    (tmp_path / "pyproject.toml").write_text('[tool.pytest.ini_options]\nupheld_seed = "3"\nupheld_runs = "7"\n')
    pytest_again = (sys.executable, "-m", "pytest", *PLUGIN, "-rA")
    first = run(*pytest_again, folder=tmp_path)
    assert sorted(re.findall(r"^(PASSED|FAILED) test_mutants\.py::(\w+)", first.stdout, re.MULTILINE)) == [
        ("FAILED", "test_a_mutant"),
        ("FAILED", "test_what_is_right_is_not_refuted"),
        ("PASSED", "test_the_claims_catch_it"),
    ]
    assert "7 runs" in first.stdout
    (seed,) = {*re.findall(r"test_a_mutant --upheld-seed=(\d+)", first.stdout)}
    assert int(seed) >= 3
    second = run(*pytest_again, "--upheld-seed", "1000", "-k", "a_mutant", folder=tmp_path)
    assert f"test_a_mutant --upheld-seed={seed}" in second.stdout


SEEDS = """
from hypothesis import given, strategies

drawn = []


@given(strategies.integers())
def test_of_hypothesis(number):
    drawn.append(number)


def test_of_upheld(simulate):
    print("seed", simulate("cell.py").plan.seed, drawn)
"""


@pytest.mark.long
def test_hypothesis_and_upheld_have_one_seed(tmp_path: Path) -> None:
    (tmp_path / "cell.py").write_bytes((EXAMPLES / "cell.py").read_bytes())
    (tmp_path / "test_seeds.py").write_text(SEEDS)

    def told(*seeds: str) -> str:
        out = run(
            sys.executable, "-m", "pytest", *PLUGIN, "-s", "-p", "no:cacheprovider", *seeds, folder=tmp_path
        ).stdout
        found = re.search(r"seed (\d+) .*", out)
        assert found, out
        return found[0]

    assert told("--upheld-seed=41") == told("--hypothesis-seed=41")
    assert told("--upheld-seed=41", "--hypothesis-seed=7").startswith("seed 41 ")
