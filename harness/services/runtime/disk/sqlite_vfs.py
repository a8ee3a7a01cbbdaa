"""Replaces parts of SQLite's interface to the operating system, the VFS.

SQLite gets the machine's clock and randomness, so that waiting for a locked database lets other threads run. Its paths
and failed writes are checked like those of Python code. If a crash is a power loss, its files and syncs are reported too.
"""

from __future__ import annotations

import ctypes
import os
import sys
from ctypes import CFUNCTYPE, POINTER, c_char_p, c_int, c_int64, c_size_t, c_ssize_t, c_void_p
from functools import cache, partial
from typing import Any, Final

from ..core.c_calls import call_from_c
from ..core.link import LINK
from ..core.paths import check_change, check_read, is_own, resolve
from ..core.scheduler import wait
from ..core.shortages import check_error
from .files import file_status_at, forget_file
from .syncs import JOURNAL

UNIX_EPOCH_JULIAN_MS: Final = 210_866_760_000_000
OPEN_READWRITE, OPEN_MAIN_JOURNAL = 2, 0x800

_Open: Final = CFUNCTYPE(c_int, c_char_p, c_int, c_int, use_errno=True)
_Unlink: Final = CFUNCTYPE(c_int, c_char_p, use_errno=True)
_Write: Final = CFUNCTYPE(c_ssize_t, c_int, c_void_p, c_size_t, c_int64, use_errno=True)


class _Methods(ctypes.Structure):
    """Version 3 of `sqlite3_io_methods`. A pointer to it is the first field of every open file."""

    _fields_ = (
        ("iVersion", c_int),
        ("xClose_to_xTruncate", c_void_p * 4),
        ("xSync", CFUNCTYPE(c_int, c_void_p, c_int)),
        ("xFileSize_to_xUnfetch", c_void_p * 13),
    )


class _Vfs(ctypes.Structure):
    """Version 3 of `sqlite3_vfs`."""

    _fields_ = (
        ("numbers", c_int * 3),
        ("pNext_to_pAppData", c_void_p * 3),
        ("xOpen", CFUNCTYPE(c_int, c_void_p, c_void_p, c_void_p, c_int, c_void_p)),
        ("xDelete", CFUNCTYPE(c_int, c_void_p, c_void_p, c_int)),
        ("xAccess_to_xDlClose", c_void_p * 6),
        ("xRandomness", CFUNCTYPE(c_int, c_void_p, c_int, c_void_p)),
        ("xSleep", CFUNCTYPE(c_int, c_void_p, c_int)),
        ("xCurrentTime_to_xGetLastError", c_void_p * 2),
        ("xCurrentTimeInt64", CFUNCTYPE(c_int, c_void_p, POINTER(c_int64))),
        ("xSetSystemCall", CFUNCTYPE(c_int, c_void_p, c_char_p, c_void_p)),
        ("xGetSystemCall", CFUNCTYPE(c_void_p, c_void_p, c_char_p)),
    )


def _replace(structure: ctypes.Structure, name: str, callback: Any) -> Any:
    """Set a function pointer, and return the function that it had."""
    old = getattr(structure, name)
    original = type(old)(ctypes.cast(old, c_void_p).value)
    setattr(structure, name, type(old)(partial(call_from_c, callback)))
    return original


def _randomness(_: int, size: int, buffer: int) -> int:
    ctypes.memmove(buffer, os.urandom(size), size)
    return size


def _sleep(_: int, duration_us: int) -> int:
    wait(bool, duration_us / 1e6)
    return duration_us


def _current_time(_: int, result: Any) -> int:
    result[0] = UNIX_EPOCH_JULIAN_MS + (LINK.now_ns + LINK.wall_offset_ns) // 10**6
    return 0


class _FileChecker:
    """Refuses files outside the machine's folders, as of `ATTACH` and `VACUUM INTO`, and writes to a full disk."""

    def __init__(self, address: int) -> None:
        self._vfs = vfs = _Vfs.from_address(address)  # it keeps the callback alive after `_FileReporter` replaces it
        self._real_open_file = _replace(vfs, "xOpen", self._open_file)
        self._write_callback = _Write(partial(call_from_c, self._write))
        for name in (b"pwrite", b"pwrite64"):  # a build has one of them
            if function := vfs.xGetSystemCall(address, name):
                self._real_write = _Write(function)
                vfs.xSetSystemCall(address, name, self._write_callback)

    def _open_file(self, vfs: int, name: int | None, file: int, flags: int, out_flags: int | None) -> int:
        if name and not flags & OPEN_MAIN_JOURNAL:  # a temporary file has no name, and a journal is beside its database
            check = check_change if flags & OPEN_READWRITE else check_read
            check("SQLite's open()", resolve(ctypes.string_at(name)))
        return int(self._real_open_file(vfs, name, file, flags, out_flags))

    def _write(self, *arguments: int) -> int:
        written: int = self._real_write(*arguments)
        if written < 0:
            check_error(ctypes.get_errno())
        return written


class _FileReporter:
    """Tells the journal which files SQLite creates, removes and syncs.

    No other thread runs during a sync, because SQLite holds the real mutex of the connection.
    """

    def __init__(self, vfs: _Vfs) -> None:
        self._inodes: dict[int, int] = {}  # by the address of the open file
        self._methods: dict[int, _Methods] = {}  # by the address of the original
        self._real_open_file = _replace(vfs, "xOpen", self._open_file)
        self._real_delete = _replace(vfs, "xDelete", self._delete)
        address = ctypes.addressof(vfs)
        self._real_open = _Open(vfs.xGetSystemCall(address, b"open"))
        self._real_unlink = _Unlink(vfs.xGetSystemCall(address, b"unlink"))
        self._system_calls = {
            b"open": _Open(partial(call_from_c, self._open)),
            b"unlink": _Unlink(partial(call_from_c, self._unlink)),
        }
        for name, callback in self._system_calls.items():
            vfs.xSetSystemCall(address, name, callback)

    def _open(self, name: bytes, flags: int, mode: int) -> int:
        path = resolve(name)
        is_new = not file_status_at(path)
        descriptor: int = self._real_open(name, flags, mode)
        if descriptor >= 0 and is_own(path) and (status := file_status_at(path)):
            JOURNAL.track_database(status.st_ino, is_new=is_new)
        return descriptor

    def _unlink(self, name: bytes) -> int:
        path = resolve(name, follows=False)
        status, result = file_status_at(path), int(self._real_unlink(name))
        if not result and is_own(path):
            forget_file(status)
        return result

    def _open_file(self, vfs: int, name: int | None, file: int, flags: int, out_flags: int | None) -> int:
        result: int = self._real_open_file(vfs, name, file, flags, out_flags)
        path = resolve(ctypes.string_at(name)) if name and not result else ""
        if is_own(path) and (status := file_status_at(path)):
            self._inodes[file], methods = status.st_ino, c_void_p.from_address(file)
            methods.value = ctypes.addressof(self._syncing_methods(methods.value or 0))
        return result

    def _syncing_methods(self, original: int) -> _Methods:
        if original not in self._methods:
            self._methods[original] = _Methods.from_buffer_copy(ctypes.string_at(original, ctypes.sizeof(_Methods)))
            _replace(self._methods[original], "xSync", self._sync)
        return self._methods[original]

    def _sync(self, file: int, _: int) -> int:
        JOURNAL.sync([self._inodes[file]], is_exclusive=True)
        return 0

    def _delete(self, vfs: int, name: int, syncs_directory: int) -> int:
        result: int = self._real_delete(vfs, name, 0)
        if syncs_directory and not result:
            JOURNAL.sync(is_exclusive=True)
        return result


@cache
def replace_vfs() -> object:
    """Change the default VFS of this machine. The cache keeps the result, and with it the callbacks, alive."""
    try:
        library = ctypes.CDLL(getattr(sys.modules["_sqlite3"], "__file__", None))
        library.sqlite3_vfs_find.restype = c_void_p
    except KeyError, AttributeError, OSError:
        LINK.emit("approximated", "this build of SQLite uses the real clock and randomness, also to wait for locks")
        return None
    vfs = _Vfs.from_address(library.sqlite3_vfs_find(None))
    for name, callback in (("xRandomness", _randomness), ("xSleep", _sleep), ("xCurrentTimeInt64", _current_time)):
        _replace(vfs, name, callback)
    library.sqlite3_randomness(0, None)  # discards the seed
    return vfs, _FileChecker(ctypes.addressof(vfs)), JOURNAL.is_active and _FileReporter(vfs)
