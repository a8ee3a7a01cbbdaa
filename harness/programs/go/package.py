"""Recognizes a command that names Go source code instead of an executable."""

from __future__ import annotations

import os
import re
import shutil
from contextlib import suppress
from itertools import takewhile
from pathlib import Path
from typing import Final, NamedTuple

from ...plan import Program

HOST_PACKAGE: Final = "upheld/sim"
"""The import path of the host for nodes with goroutines."""

HOST_IMPORT: Final = re.compile(rf'^[^/\n]*"{HOST_PACKAGE}"'.encode(), re.MULTILINE)


class GoPackage(NamedTuple):
    """A main package. `targets` are the arguments of `go build` in `folder`, one for each word of the command."""

    folder: Path
    targets: tuple[str, ...]
    tags: tuple[str, ...] = ()

    @property
    def arguments(self) -> tuple[str, ...]:
        """The arguments with which the `go` command selects the package and its files."""
        return (f"-tags={','.join(self.tags)}", *self.targets) if self.tags else self.targets


def find_package(program: Program) -> GoPackage | None:
    """Return the package that the command starts with, as a directory or as `.go` files, or None if there is none."""
    if not program.command:
        return None
    home, name = Path(program.home).absolute(), program.command[0]
    if files := list(takewhile(_is_source, (home / word for word in program.command))):
        return GoPackage(files[0].parent.resolve(), tuple(str(file.parent.resolve() / file.name) for file in files))
    if os.sep not in name and shutil.which(name):  # `node` is Node.js, even next to a directory of that name
        return None
    if os.path.isdir(home / name) and any((home / name).glob("*.go")):  # noqa: PTH112  # accepts names of any length
        return GoPackage((home / name).resolve(), (".",))
    return None


def imports_host(package: GoPackage) -> bool:
    """Return whether the package is a node with goroutines."""
    for file in package.folder.glob("*.go") if package.targets == (".",) else map(Path, package.targets):
        with suppress(OSError):  # the build reports it
            if HOST_IMPORT.search(file.read_bytes()):
                return True
    return False


def _is_source(path: Path) -> bool:
    """Return whether `path` is a Go file. One with a #! line is a script for an interpreter."""
    if path.suffix != ".go":
        return False
    try:
        return not path.read_bytes().startswith(b"#!")
    except OSError:
        return False
