"""Resolves a program's command, and lists the time modes to try for it."""

from __future__ import annotations

import mmap
import os
import shutil
import sys
from pathlib import Path
from typing import Final

from ...histories.errors import UsageError
from ..plan import Program, Timing

GO_MARK: Final = b"\xff Go buildinf:"
"""The marker in every Go executable. Go's runtime bypasses the C library, so preloading has no effect."""


def resolve_command(program: Program) -> list[str]:
    """Return the command with absolute paths for files in the program's home, so that it can run in another folder.

    Raises:
        UsageError: The program does not exist.
    """
    if not program.command:
        raise UsageError("the command is empty; pass the node program, as in --bin ./node")
    home, (name, *arguments) = Path(program.home).absolute(), program.command
    executable = shutil.which(home / name) or (None if os.sep in name else shutil.which(name))
    if executable is None and not (home / name).is_file():
        raise UsageError(f"there is no program {name} in {home.resolve()} or on the PATH")
    return [str(Path(executable or home / name).absolute()), *(_make_absolute(word, home) for word in arguments)]


def _make_absolute(word: str, home: Path) -> str:
    """Make a path absolute. A bare word is left alone, because it may be a subcommand or a module name."""
    is_path = ("." in word or os.sep in word) and os.path.exists(home / word)  # noqa: PTH110  # accepts names of any length
    return str(home / word) if is_path else word


def time_modes(program: Program) -> list[Timing]:
    """Return the time modes to try, best first. Support for cooperative time is detected in any of them."""
    if sys.platform != "linux":
        return ["real"]
    return ["kernel", "real"] if _is_go(Path(resolve_command(program)[0])) else ["preload", "kernel", "real"]


def _is_go(path: Path) -> bool:
    try:
        with path.open("rb") as file, mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ) as content:
            return content.find(GO_MARK) >= 0
    except (OSError, ValueError):
        return False
