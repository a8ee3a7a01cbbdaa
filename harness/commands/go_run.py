"""Reads a command of the form `go run [-C FOLDER] [-tags LIST] PACKAGE ARGUMENT...`."""

from __future__ import annotations

import re
from collections.abc import Sequence
from itertools import takewhile
from pathlib import Path
from typing import NamedTuple

from ...histories.errors import UsageError


class UnsupportedGoRun(UsageError):
    """The command has a form that only Go itself can run."""


class GoProgram(NamedTuple):
    """A main package and its arguments. The first three fields are those of `programs.go.package.GoPackage`."""

    folder: Path
    targets: tuple[str, ...]
    tags: tuple[str, ...]
    arguments: Sequence[str]


def read_go_run(words: Sequence[str], here: Path) -> GoProgram:
    """Return the program of a command that starts with `go run`, and whose paths are relative to `here`.

    Unlike Go, this builds a local package in its own folder, so `here` need not be in its module.

    Raises:
        UsageError: An option is not supported, or the package does not exist.
    """
    rest = list(words[2:])
    options = {"-C": ".", "-tags": ""}
    while rest and rest[0].startswith("-"):
        name, separator, value = rest.pop(0).partition("=")
        name = "-" + name.lstrip("-")
        if name not in options:
            raise UnsupportedGoRun(
                f"upheld builds the package of `go run` itself, and takes only -C and -tags; remove {name}"
            )
        options[name] = rest.pop(0) if rest and not separator else value
    if not rest:
        raise UsageError("`go run` needs a package, as in `go run ./cmd/server --port {port}`")

    folder = _require_exists(here / options["-C"])
    tags = tuple(re.findall(r"[^\s,]+", options["-tags"]))
    if names := list(takewhile(lambda word: word.endswith(".go"), rest)):
        files = [_require_exists(folder / name) for name in names]
        return GoProgram(files[0].parent, tuple(map(str, files)), tags, rest[len(files) :])
    package, *arguments = rest
    if package.startswith(".") or Path(package).is_absolute():
        return GoProgram(_require_exists(folder / package), (".",), tags, arguments)
    if "@" in package:
        raise UnsupportedGoRun(
            f"`go run {package}` names a version; remove it, and pin it with `go get -tool {package}`"
        )
    return GoProgram(folder, (package,), tags, arguments)


def _require_exists(path: Path) -> Path:
    if not path.exists():
        raise UsageError(f"`go run` names {path}, which does not exist; paths are relative to the service's file")
    if path.suffix != ".go" and not path.is_dir():
        raise UsageError(f"`go run` names the file {path}; name the folder of its source instead")
    return path.resolve()
