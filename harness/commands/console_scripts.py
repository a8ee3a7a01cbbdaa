"""Finds the console scripts of installed packages, such as `flask`, which can run in the Python runtime."""

from __future__ import annotations

import os
import re
import sys
from collections.abc import Sequence
from functools import cache
from pathlib import Path
from typing import Final

SCRIPTS: Final = str(Path(sys.executable).parent)

DEFAULT_PATH: Final = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
LOCAL_PATH: Final = f"{SCRIPTS}:{DEFAULT_PATH}"
"""The `PATH` of an image that sets none, and the same with the programs that are installed beside upheld."""
HEADER_BYTES: Final = 4096

LAUNCHER: Final = re.compile(rb"#!(?:/bin/sh\n'''exec' )?.*/'?python[\d.]*t?['\"]?(?: .*)?\n")
"""The start of a Python script. Installers go through `sh` if the interpreter's path is long, or has spaces."""


def with_interpreter(words: Sequence[str]) -> Sequence[str]:
    """Return the words of a command, with `python` and the script's path in place of a console script's name."""
    if not words or "/" in words[0] or words[0] in {"python", "python3"}:
        return words
    script = f"{SCRIPTS}/{words[0]}"
    return ["python", script, *words[1:]] if is_console_script(script) else words


@cache
def is_console_script(path: str) -> bool:
    """Return whether a file is a Python script beside this interpreter. The `PATH` may lead to another environment."""
    if path.rpartition("/")[0] != SCRIPTS or not os.path.isfile(path):  # noqa: PTH113  # accepts names of any length
        return False
    try:
        with Path(path).open("rb") as file:
            return LAUNCHER.match(file.read(HEADER_BYTES)) is not None
    except PermissionError:
        return False
