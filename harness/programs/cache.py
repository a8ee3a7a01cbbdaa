"""The files that upheld keeps for later commands, in the user's cache folder."""

from __future__ import annotations

import os
import shutil
import time
from contextlib import suppress
from pathlib import Path
from typing import Final

UNUSED_MAX_S: Final = 5 * 24 * 3600
"""Entries that were not used for this long are removed, as in Go's own cache."""


def cache_folder(kind: str) -> Path:
    return Path(os.getenv("XDG_CACHE_HOME") or Path.home() / ".cache").absolute() / "upheld" / kind


def mark_used(entry: Path) -> None:
    with suppress(OSError):  # the cache may be read-only
        os.utime(entry)


def store(made: Path, entry: Path, *, bytes_max: float = float("inf")) -> None:
    """Move a file into a folder of the cache, where other processes see all of it or nothing.

    The entries that were used last stay, as far as they fit into `bytes_max`.
    """
    entry.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
    partial = entry.with_suffix(f".{os.getpid()}")
    shutil.move(made, partial)
    partial.replace(entry)

    statuses = {}
    for each in entry.parent.iterdir():
        with suppress(OSError):  # another process has removed it
            statuses[each] = each.stat()
    total = 0
    for each, status in sorted(statuses.items(), key=lambda item: -item[1].st_mtime):
        total += status.st_size
        if total > bytes_max or status.st_mtime < time.time() - UNUSED_MAX_S:
            with suppress(OSError):
                each.unlink()
