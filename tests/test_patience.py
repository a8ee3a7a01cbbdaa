"""A test that hangs is ended with the stacks of all its threads, and costs no other test."""

from __future__ import annotations

import shutil
import subprocess
import sys
from pathlib import Path

import pytest

TESTS = """
import threading, time, pytest

def waits_for_ever():
    threading.Event().wait()

@pytest.fixture
def endless():
    threading.Thread(target=waits_for_ever, daemon=True).start()
    yield
    time.sleep(1000)

def test_that_fails_and_hangs_then(endless):
    assert False

@pytest.mark.long
def test_that_is_long():
    time.sleep(3)

def test_of_something_else(): ...
"""


@pytest.mark.long
def test_a_test_that_hangs_is_ended_with_all_its_stacks(tmp_path: Path) -> None:
    pytest.importorskip("xdist")
    shutil.copy(Path(__file__).parent / "conftest.py", tmp_path)
    shutil.copytree(Path(__file__).parent / "lib", tmp_path / "lib")
    (tmp_path / "test_it.py").write_text(TESTS)
    (tmp_path / "pytest.ini").write_text("[pytest]\nmarkers = long")
    command = [sys.executable, "-m", "pytest", "-n", "1", "--patience", "2", "-p", "no:cacheprovider", tmp_path]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert "crashed while running 'test_it.py::test_that_fails_and_hangs_then'" in done.stdout
    assert "2 passed" in done.stdout
    assert "in endless" in done.stderr
    assert "in waits_for_ever" in done.stderr
