"""The real command as a process of its own; inside of this one it is run by the fixture `upheld`."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

sys.path.append(str(Path(__file__).parent))  # for doc_pages


@pytest.fixture(scope="session")
def start() -> Callable[..., subprocess.Popen[bytes]]:
    """`start("check", path)`: the command as a process of its own."""

    def begin(*arguments: object, **options: Any) -> subprocess.Popen[bytes]:
        command = [sys.executable, "-m", "upheld", *map(str, arguments)]
        pipes: dict[str, Any] = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
        return subprocess.Popen(command, **{**pipes, **options})

    return begin


def kill_group(process: subprocess.Popen[bytes]) -> None:
    """End a process, which leads a group of its own, and its children, as `kill -9` does."""
    os.killpg(process.pid, signal.SIGKILL)
    process.wait()
