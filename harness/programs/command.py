"""The command of a program: where its files are, and which ways of letting its time pass are worth a try."""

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
"""The linker of Go writes this into each executable; its runtime goes to the kernel without the C library."""


def resolved(program: Program) -> list[str]:
    """The command, as it can be given in another folder: words that name files in its home are absolute.

    Raises:
        UsageError: there is no such program.
    """
    if not program.command:
        raise UsageError("the command is empty; say which program is the node, as in --bin ./node")
    home, (name, *arguments) = Path(program.home).absolute(), program.command
    found = shutil.which(home / name) or (None if os.sep in name else shutil.which(name))
    if found is None and not (home / name).is_file():
        raise UsageError(f"there is no program {name}, in {home.resolve()} or on the PATH")
    return [str(Path(found or home / name).absolute()), *(_located(word, home) for word in arguments)]


def _located(word: str, home: Path) -> str:
    """A bare word stays what it is: it may well be a subcommand, or the name of a module."""
    is_path = ("." in word or os.sep in word) and os.path.exists(home / word)  # noqa: PTH110  # of any word, however long
    return str(home / word) if is_path else word


def ways(program: Program) -> list[Timing]:
    """The best comes first. That a program says when it is done shows in any of them."""
    if sys.platform != "linux":
        return ["real"]
    return ["kernel", "real"] if _is_go(Path(resolved(program)[0])) else ["preload", "kernel", "real"]


def _is_go(path: Path) -> bool:
    try:
        with path.open("rb") as file, mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ) as content:
            return content.find(GO_MARK) >= 0
    except (OSError, ValueError):
        return False
