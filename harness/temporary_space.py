"""Recognizes a full temporary folder, which can make correct code fail and therefore refutes nothing."""

from __future__ import annotations

import os
import shutil
import sys
import tempfile
from pathlib import Path
from typing import Final

from ..histories.errors import UsageError

FREE_MIN_BYTES: Final = 1 << 18
"""A file system may refuse writes before its last block is used."""


def require_temporary_space(folder: Path | None = None) -> None:
    """Raise `UsageError` if `folder`, by default the temporary folder, is full. Call it before removing a run's files."""
    if problem := describe_full_folder(folder):
        raise UsageError(problem)


def describe_full_folder(folder: Path | None = None) -> str:
    """Return the message of `require_temporary_space`, or "" if there is space."""
    # Python passes over a folder that is already full, but programs in other languages use it.
    defaults = (os.getenv("TMPDIR") or "/tmp", tempfile.tempdir)  # noqa: S108  # nothing is written
    for each in (str(folder),) if folder else defaults:
        if each and _is_full(each):
            return f"the temporary folder {each} is full; free some space, or set TMPDIR to another folder"
    return ""


def _is_full(folder: str) -> bool:
    if not os.access(folder, os.W_OK):
        return False
    # A file system without a limit reports a total of 0.
    if sys.platform != "win32":
        status = os.statvfs(folder)
        if status.f_files and not status.f_favail:
            return True
    usage = shutil.disk_usage(folder)
    return usage.total > 0 and usage.free < FREE_MIN_BYTES
