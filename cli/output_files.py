"""Decides whether a command may replace a file: only if upheld wrote it for the same purpose, and never an input.

A file shows its purpose by how it begins. A converted history looks like any recording, so its size and time of change
are remembered in the user's own folder instead.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterable
from contextlib import suppress
from hashlib import sha256
from itertools import count
from pathlib import Path
from typing import Final, Literal, TypeAlias

import click

from ..histories.errors import UpheldError, UsageError
lazy from ..histories.io.sinks import is_written_in_place, write_atomically
lazy from ..histories.io.sources import open_source

Purpose: TypeAlias = Literal["report", "generated history", "converted history", "graph", "counterexample"]

_BEGINNINGS: Final = {
    "report": rb"(?s)<!doctype html>.*default-src 'none'; style-src 'sha256-\S+'; script-src 'sha256-\S+'; img-src data:",
    "generated history": rb'\{"upheld":\d+,.*"generated":\{',
    "graph": rb"digraph dependencies \{\s+node \[shape=box\]",
    "counterexample": rb'\{\s+"#meta": \{\s+"format": "ITF",\s+"description": .*\s+\},\s+"vars"',
}
_BEGINNING_BYTES: Final = 4096


def require_replaceable(target: Path | str, purpose: Purpose, inputs: Iterable[Path | str] = ()) -> None:
    """Raise `UsageError` if writing to a path that the user chose would lose a file."""
    if str(target) == "-" or not _is_stored(Path(target)):
        return
    if any(_is_same_file(target, each) for each in inputs):
        raise UsageError(f"{target}: the output would replace the input; choose another path")
    if not _is_own(Path(target), purpose):
        raise UsageError(
            f"{target}: not a {purpose} that upheld wrote, so it was left unchanged; choose another path, or delete it"
        )


def choose_free_path(default: Path, purpose: Purpose) -> Path:
    """Return the first of `report.html`, `report-2.html` and so on that is free or was written for this purpose."""
    paths = (default.with_stem(f"{default.stem}-{number}") if number > 1 else default for number in count(1))
    return next(path for path in paths if not os.path.lexists(path) or (_is_stored(path) and _is_own(path, purpose)))


def remember_conversion(target: str) -> None:
    """Let a later conversion replace this file, unless it changes. If that cannot be recorded, it will refuse."""
    path = Path(target)
    if target != "-" and _is_stored(path):
        with suppress(OSError):
            _stamp_file(path).parent.mkdir(parents=True, exist_ok=True)
            write_atomically(_stamp_file(path), _stamp(path))


def _is_stored(path: Path) -> bool:
    return os.path.isfile(path) and not is_written_in_place(path)  # noqa: PTH113  # accepts any name


def _is_same_file(target: Path | str, source: Path | str) -> bool:
    try:
        status = os.fstat(0) if source == "-" else Path(source).stat()
        return os.path.samestat(status, Path(target).stat())
    except OSError:
        return False


def _is_own(path: Path, purpose: Purpose) -> bool:
    try:
        if not path.stat().st_size:  # as from mktemp
            return True
        if purpose == "converted history":
            return _stamp_file(path).read_bytes() == _stamp(path)
        with open_source(path) as source:
            return bool(re.match(_BEGINNINGS[purpose], source.head(_BEGINNING_BYTES)))
    except OSError, UpheldError:
        return False


def _stamp_file(path: Path) -> Path:
    name = sha256(os.fsencode(path.resolve())).hexdigest()
    return Path(click.get_app_dir("upheld", roaming=False), "conversions", name)


def _stamp(path: Path) -> bytes:
    status = path.stat()
    return f"{status.st_size} {status.st_mtime_ns}\n".encode()
