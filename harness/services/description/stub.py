"""Builds the stub, the program into which a machine loads an executable; see `runtime.executable`.

`setup.py` uses this file before upheld is installed, so it imports only the standard library. After an edit of the
stub's source, run `python -m upheld.harness.services.description.stub`.
"""

from __future__ import annotations

import os
import platform
import shlex
import subprocess
import sys
from pathlib import Path
from typing import Final

SOURCE: Final = Path(__file__).parents[1] / "runtime" / "executable" / "stub.c"
STUB: Final = SOURCE.with_suffix("")

FLAGS: Final = ("-O1", "-fPIE", "-static", "-nostdlib", "-fno-stack-protector", "-Wl,-Ttext-segment=0x600000000000")
"""The stub shares its process with the executable, so it has no C library, and lies where no program is loaded."""


def is_supported() -> bool:
    """Return whether the stub can run on this computer."""
    return sys.platform == "linux" and platform.machine() == "x86_64"


def build_stub(target: Path) -> None:
    """Compile the stub, or raise `OSError` or `subprocess.CalledProcessError`."""
    compiler = shlex.split(os.environ.get("CC") or "cc")
    command = [*compiler, "-std=c23", "-Wall", "-Wextra", *FLAGS, str(SOURCE), "-o", str(target)]
    subprocess.run(command, check=True)  # noqa: S603  # our own source


if __name__ == "__main__":
    build_stub(STUB)
