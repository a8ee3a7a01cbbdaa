"""Programs that use upheld as its documents say: each ends well, with all that it asserts."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
from importlib.metadata import entry_points
from pathlib import Path

import pytest

PROGRAMS = Path(__file__).parent / "programs"
SUITE = PROGRAMS / "suite.py"
PLUGIN = () if entry_points(group="pytest11", name="upheld") else ("-p", "upheld.testing.pytest_plugin")
"""An installed upheld is found by pytest itself; a checkout has to be named."""


def run(folder: Path, *arguments: object) -> subprocess.CompletedProcess[str]:
    """Python as a user runs it, in a folder with all programs."""
    shutil.copytree(PROGRAMS, folder, dirs_exist_ok=True)
    own = {name: value for name, value in os.environ.items() if name not in {"PYTHONSAFEPATH", "UPHELD_STORE"}}
    command = [sys.executable, *map(str, arguments)]
    return subprocess.run(command, cwd=folder, env=own, capture_output=True, text=True, timeout=300, check=False)


@pytest.mark.parametrize("program", sorted(set(PROGRAMS.glob("*.py")) - {SUITE}), ids=lambda path: path.stem)
@pytest.mark.slow
def test_a_program_still_works(program: Path, tmp_path: Path) -> None:
    done = run(tmp_path, program.name)
    assert done.returncode == 0, done.stderr


@pytest.mark.slow
def test_a_suite_of_tests_still_works(tmp_path: Path) -> None:
    options = ("--upheld-runs=40", "--upheld-seed=1", "--upheld-store=kept")
    done = run(tmp_path, "-m", "pytest", "-p", "no:randomly", *PLUGIN, *options, "-rA", SUITE.name)
    ended = re.findall(r"^(PASSED|FAILED) \S+::\w+_(passed|failed)\b", done.stdout, re.MULTILINE)
    assert len(ended) == SUITE.read_text().count("def test_"), done.stdout
    assert all(came.lower() == expected for came, expected in ended), done.stdout
    assert list((tmp_path / "kept").glob("*/*/history.jsonl"))
