"""Gives SQLite the machine's clock and randomness, so that waiting for a locked database lets other threads run."""

from __future__ import annotations

import ctypes
import os
import sys
from ctypes import CFUNCTYPE, POINTER, c_int, c_int64, c_void_p
from functools import cache
from typing import Any, Final
from urllib.parse import parse_qs, unquote, urlsplit

from .audit import on_event
from .imports import note_machine_dependence
from .link import LINK
from .patching import patch_builtin_type
from .paths import check_change, check_read, resolve
from .scheduler import SCHEDULER, wait

UNIX_EPOCH_JULIAN_MS: Final = 210_866_760_000_000


class _Vfs(ctypes.Structure):
    """Version 2 of `sqlite3_vfs`, SQLite's interface to the operating system."""

    _fields_ = (
        ("numbers", c_int * 3),
        ("pNext_to_xDlClose", c_void_p * 11),
        ("xRandomness", CFUNCTYPE(c_int, c_void_p, c_int, c_void_p)),
        ("xSleep", CFUNCTYPE(c_int, c_void_p, c_int)),
        ("xCurrentTime_to_xGetLastError", c_void_p * 2),
        ("xCurrentTimeInt64", CFUNCTYPE(c_int, c_void_p, POINTER(c_int64))),
    )


def _randomness(_: int, size: int, buffer: int) -> int:
    ctypes.memmove(buffer, os.urandom(size), size)
    return size


def _sleep(_: int, duration_us: int) -> int:
    wait(bool, duration_us / 1e6)
    return duration_us


def _current_time(_: int, result: Any) -> int:
    result[0] = UNIX_EPOCH_JULIAN_MS + (LINK.now_ns + LINK.wall_offset_ns) // 10**6
    return 0


@cache
def _replace_callbacks() -> object:
    """Return the changed structure. The cache keeps it, and with it the callbacks, alive."""
    try:
        library = ctypes.CDLL(getattr(sys.modules["_sqlite3"], "__file__", None))
        library.sqlite3_vfs_find.restype = c_void_p
    except (KeyError, AttributeError, OSError):
        LINK.emit("approximated", "this build of SQLite uses the real clock and randomness, also to wait for locks")
        return None
    vfs = _Vfs.from_address(library.sqlite3_vfs_find(None))
    for name, callback in (("xRandomness", _randomness), ("xSleep", _sleep), ("xCurrentTimeInt64", _current_time)):
        setattr(vfs, name, type(getattr(vfs, name))(callback))
    library.sqlite3_randomness(0, None)  # discards the seed
    return vfs


@cache
def _add_steps() -> None:
    """Let other threads run before each statement."""

    def stepping(method: Any) -> Any:
        def call(*arguments: Any) -> Any:
            SCHEDULER.access_storage()
            return method(*arguments)

        return call

    module = sys.modules.get("_sqlite3")
    for kind in (module.Connection, module.Cursor) if module else ():
        names = [name for name in ("execute", "executemany", "commit") if hasattr(kind, name)]
        patch_builtin_type(kind, **{name: stepping(getattr(kind, name)) for name in names})


def _on_connect(database: Any) -> None:
    name, mode = os.fsdecode(database), ""
    if name.startswith("file:"):
        uri = urlsplit(name)
        name, mode = unquote(uri.path), parse_qs(uri.query).get("mode", [""])[-1]
    if name not in {"", ":memory:"} and mode != "memory":
        (check_read if mode == "ro" else check_change)("sqlite3.connect()", resolve(name))
    note_machine_dependence()
    if LINK.name:
        _replace_callbacks()
        _add_steps()


def install() -> None:
    on_event("sqlite3.connect", _on_connect)
