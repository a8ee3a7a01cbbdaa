"""Runs Python on Linux and, under Wine, on Windows. `tox -e windows` provides the latter."""

from __future__ import annotations

import os
import subprocess
import sys
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from subprocess import PIPE, STDOUT

import pytest

PLUGINS = {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "PYTEST_PLUGINS": "upheld.testing.pytest_plugin"}


@dataclass(frozen=True)
class Machine:
    """An interpreter with a working directory."""

    interpreter: Sequence[str]
    folder: Path

    def python(self, *arguments: object, stdin: bytes = b"") -> subprocess.CompletedProcess[bytes]:
        environment = os.environ | PLUGINS | {"PYTHONSAFEPATH": ""}  # as for a user, a script imports from its folder
        command = [*self.interpreter, *map(str, arguments)]
        return subprocess.run(command, cwd=self.folder, input=stdin, capture_output=True, env=environment, check=False)

    def upheld(self, *arguments: object, stdin: bytes = b"") -> subprocess.CompletedProcess[bytes]:
        return self.python("-m", "upheld", *arguments, stdin=stdin)


@pytest.fixture(scope="session")
def wine() -> Iterator[Sequence[str]]:
    """Yield the command for Python. One idle process keeps Wine's services from restarting for every command."""
    command = ["wine", os.environ["UPHELD_WINDOWS_PYTHON"]]
    script = "import sys; print(sys.platform, flush=True); sys.stdin.read()"
    with subprocess.Popen([*command, "-c", script], stdin=PIPE, stdout=PIPE, stderr=STDOUT) as idle:
        assert idle.stdout is not None
        assert idle.stdout.readline().strip() == b"win32"
        yield command


@pytest.fixture
def linux(tmp_path: Path) -> Machine:
    (folder := tmp_path / "on linux").mkdir()
    return Machine([sys.executable], folder)


@pytest.fixture
def windows(wine: Sequence[str], tmp_path: Path) -> Machine:
    (folder := tmp_path / "on windows").mkdir()
    return Machine(wine, folder)
