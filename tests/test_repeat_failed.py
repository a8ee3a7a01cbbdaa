"""A failed test is repeated once, alone, and no other failure of a run becomes a pass."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = pytest.mark.slow

SCRIPT = Path(__file__).with_name("repeat_failed.py")

PRELUDE = """
import os, pathlib, pytest

def is_first_attempt(name):
    path = pathlib.Path(name + ".attempts")
    is_first = not path.exists()
    with path.open("a") as file:
        print(os.environ.get("PYTEST_XDIST_WORKER", "alone"), file=file)
    return is_first

@pytest.mark.parametrize("case", ["a b::c"])
def test_flaky(case):
    assert not is_first_attempt("flaky")
"""
FLAKY = "FLAKY, passed when repeated alone: tests/test_it.py::test_flaky[a b::c]"


@pytest.fixture
def run(tmp_path):
    """`run(files, *options)`: run the script on a flaky test and on the text of `files`, which lie in `tests`."""

    def run_script(files, *options):
        (tmp_path / "pytest.ini").write_text("[pytest]\nmarkers = determinism")
        files = files | {"test_it.py": PRELUDE + files.get("test_it.py", "")}
        for name, text in files.items():
            path = tmp_path / "tests" / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text)
        command = [sys.executable, SCRIPT, "--disable-plugin-autoload", "-p", "xdist.plugin", *options, "tests"]
        environment = {name: value for name, value in os.environ.items() if not name.startswith("PYTEST_")}
        return subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False)

    return run_script


def attempts(folder):
    return {path.stem: path.read_text().split() for path in folder.glob("*.attempts")}


def test_a_flaky_test_passes_alone_and_is_named(run, tmp_path):
    result = run({"test_it.py": "def test_sound(): is_first_attempt('sound')"}, "-n", "1")
    assert (result.returncode, result.stdout.splitlines()[-1]) == (0, FLAKY)
    assert attempts(tmp_path) == {"flaky": ["gw0", "alone"], "sound": ["gw0"]}


@pytest.mark.parametrize("second_attempt", ["assert False", "pytest.skip()", "os._exit(0)"])
def test_a_test_that_does_not_pass_alone_fails_the_run(run, tmp_path, second_attempt):
    result = run({"test_it.py": f"def test_broken():\n assert not is_first_attempt('broken')\n {second_attempt}"})
    failed = "FAILED, and did not pass when repeated alone: tests/test_it.py::test_broken"
    assert (result.returncode, result.stdout.splitlines()[-2:]) == (1, [FLAKY, failed])
    assert len(attempts(tmp_path)["broken"]) == 2


def test_some_failures_get_no_second_chance(run, tmp_path):
    tests = """
@pytest.mark.determinism
def test_marked(): assert not is_first_attempt("marked")

def test_replays(): assert not is_first_attempt("named")

def test_dies():
    if is_first_attempt("dies"):
        os._exit(1)
"""
    result = run({"test_it.py": tests, "stored/test_saved.py": "def test_run(): assert False"}, "-n", "1")
    assert result.returncode == 1
    assert set(result.stdout.splitlines()[-5:]) == {
        FLAKY,
        "FAILED, and not repeated because it tests determinism: tests/stored/test_saved.py::test_run",
        "FAILED, and not repeated because it tests determinism: tests/test_it.py::test_marked",
        "FAILED, and not repeated because it tests determinism: tests/test_it.py::test_replays",
        "FAILED, and not repeated because its worker died: tests/test_it.py::test_dies",
    }
    assert attempts(tmp_path) == {"flaky": ["gw0", "alone"], "marked": ["gw0"], "named": ["gw0"], "dies": ["gw0"]}


@pytest.mark.parametrize(
    ("files", "options", "status"),
    [
        pytest.param({"test_other.py": "import missing"}, ["-n", "1"], 1, id="collection error"),
        pytest.param({"test_it.py": "def test_stop(): raise KeyboardInterrupt"}, [], 2, id="interrupt"),
        pytest.param({"test_it.py": "def test_stop(): pytest.exit('stop', 1)"}, [], 1, id="exit with status 1"),
        pytest.param({"test_it.py": "def test_never_run(): ..."}, ["-x"], 1, id="stop at the first failure"),
        pytest.param(
            {"test_it.py": "@pytest.mark.parametrize('n', range(20))\ndef test_many(n): assert False"},
            ["--tb=no"],
            1,
            id="too many failures",
        ),
    ],
)
def test_nothing_is_repeated_after_a_broken_run(run, tmp_path, files, options, status):
    assert run(files, *options).returncode == status
    assert len(attempts(tmp_path)["flaky"]) == 1
