"""What follows each change to a file: it gets its virtual time, and a fault that waits for the change can start.

For the latter, the process stops until the simulator has applied its effects. That takes no virtual time and switches
no thread, so it is safe while a real lock is held. The process stops only as often as the plan's faults need.
"""

from __future__ import annotations

import os
from collections import Counter
from contextlib import suppress
from os import stat
from typing import Final

from ...machine import OUTPUT_SUFFIX
from ..core.link import LINK
from ..core.paths import is_own, is_shared_memory, path_of
from .file_status import settle_time
from .write_limits import WRITE_LIMITS

_counts: Final = Counter[str]()
LINK.handlers["recount"] = _counts.clear  # the simulator sends it after each change of a node that is not ready


def stamp(file: str | int) -> None:
    """Give one of the machine's own files the current time, if it has changed since it last got one."""
    is_open = isinstance(file, int)
    with suppress(FileNotFoundError, NotADirectoryError, PermissionError):
        settle_time(file, stat(file, follow_symlinks=is_open), follow_symlinks=is_open)


def on_written(descriptor: int, size: int, *, is_synchronous: bool = False) -> None:
    """Handle a write. No crash falls between a synchronous write and its sync, which are one call."""
    path = path_of(descriptor)
    if is_own(path):
        WRITE_LIMITS.count_file_write(descriptor, size)
        stamp(descriptor)
        if not is_synchronous:
            _report("write", path)
    elif is_shared_memory(path):
        WRITE_LIMITS.count_file_write(descriptor, size)
    elif path.endswith(OUTPUT_SUFFIX):
        WRITE_LIMITS.count_output(size)


def on_truncated(path: str) -> None:
    if is_own(path):
        stamp(path)
        _report("truncate", path)


def on_names_changed(kind: str, *paths: str) -> None:
    """Handle a creation, removal or rename. A rename has two paths."""
    if paths and all(map(is_own, paths)):
        for path in paths:
            stamp(os.path.dirname(path))
        stamp(paths[-1])
        _report(kind, *paths)


def _report(kind: str, *paths: str) -> None:
    events = ("file_change", f"file_change:{kind}")
    _counts.update(events)
    if any(_counts[event] <= LINK.awaited_counts.get(event, 0) for event in events):
        LINK.emit("file_change", kind, [os.path.relpath(path, LINK.folder) for path in paths])
        LINK.exchange(None)
