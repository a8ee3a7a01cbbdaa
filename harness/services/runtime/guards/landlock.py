"""Keeps C code in a Python program from changing files outside its machine's folders, with Landlock (Linux).

Such a call fails with EACCES. Landlock does not restrict modes, owners, times or extended attributes. The runtime sees
every call of a Go server or an executable, so their machines need none of this.

Bytecode caches, semaphores and SQLite's temporary files are usually outside those folders, so they are redirected.
"""

from __future__ import annotations

import ctypes
import os
import struct
import sys
from contextlib import suppress
from functools import partial
from importlib import import_module
from importlib.machinery import SourceFileLoader
from typing import Any, Final

from ...disks.tree import TEMPORARY
from ...machine import OUTPUT_SUFFIX
from ..core.link import LINK
from ..core.patching import patch
from ..core.paths import O_PATH, is_own, own_root, real_open, resolve

# From the kernel's headers.
CREATE_RULESET, ADD_RULE, RESTRICT_SELF = 444, 445, 446
GET_VERSION, PATH_BENEATH = 1, 1
WRITE_FILE, REMOVE_OR_MAKE, REFER, TRUNCATE = 1 << 1, 0x1FF0, 1 << 13, 1 << 14
REFER_VERSION, TRUNCATE_VERSION = 2, 3  # without `REFER`, no file could move between folders

DEVICES: Final = ("/dev/null", "/dev/zero", "/dev/tty")
OWN_PROCESS: Final = "/proc/self"
"""`drivers` writes to the memory there. The folder must stay open, or the kernel may give it another inode."""

_libc: Final[Any] = ctypes.CDLL(None)
_semaphores: Final[list[object]] = []


def _restrict() -> bool:
    """Confine this thread and those that it starts. Return whether all of the rights are enforced."""
    version: int = _libc.syscall(CREATE_RULESET, None, None, GET_VERSION) if sys.platform == "linux" else 0
    if version < REFER_VERSION:
        return False
    file_rights = WRITE_FILE | (TRUNCATE if version >= TRUNCATE_VERSION else 0)
    all_rights = file_rights | REMOVE_OR_MAKE | REFER
    allowed = dict.fromkeys((own_root() + OUTPUT_SUFFIX, OWN_PROCESS, *DEVICES), file_rights)
    allowed[own_root()] = all_rights
    ruleset = _libc.syscall(CREATE_RULESET, struct.pack("Q", all_rights), ctypes.c_size_t(8), 0)
    for path, rights in allowed.items():
        with suppress(FileNotFoundError):
            descriptor = real_open(path, O_PATH)
            _libc.syscall(ADD_RULE, ruleset, PATH_BENEATH, struct.pack("=Qi", rights, descriptor), 0)
            if path != OWN_PROCESS:
                _libc.close(descriptor)
    is_restricted = not _libc.syscall(RESTRICT_SELF, ruleset, 0)
    _libc.close(ruleset)
    return is_restricted and version >= TRUNCATE_VERSION


def _confine() -> None:
    if not LINK.server_runtime and not _restrict():
        LINK.emit("unconfined")


def _write_bytecode(self: Any, path: str, data: bytes, write: Any = SourceFileLoader.set_data, **options: Any) -> None:
    """Let the simulator cache a library's bytecode. Otherwise, each process would compile it again."""
    if LINK.name and path.endswith(".pyc") and not is_own(real_path := resolve(path)):
        LINK.emit("bytecode", real_path, bytes(data))
    else:
        write(self, path, data, **options)


def _new_semaphore(cls: Any, kind: int, value: int, value_max: int, *_: object) -> Any:
    """Make a semaphore of `multiprocessing` without a file in /dev/shm. It is never freed, since that calls `sem_close`."""
    memory = (ctypes.c_long * 16)()  # enough for the `sem_t` of any libc
    _libc.sem_init(memory, 0, value)
    semaphore = cls._rebuild(ctypes.addressof(memory), kind, value_max, None)
    _semaphores.append((memory, semaphore))
    return semaphore


def _move_sqlite_temporaries(reserved: int) -> None:
    with suppress(OSError):  # an earlier process may have removed the folder
        descriptor = real_open(LINK.folder + TEMPORARY, O_PATH)
        _libc.dup2(descriptor, reserved)
        _libc.close(descriptor)


def install() -> None:
    LINK.at_boot.append(_confine)
    if sys.platform != "linux":
        return
    patch(SourceFileLoader, set_data=_write_bytecode)
    with suppress(ImportError, AttributeError):  # a build may have no semaphores
        module = import_module("_multiprocessing")
        patch(module, SemLock=type("SemLock", (module.SemLock,), {"__new__": _new_semaphore}))
    # SQLite reads the variable only once, perhaps in the fork server, so its value must be the same for all machines.
    reserved = real_open(os.devnull, O_PATH)
    os.putenv("SQLITE_TMPDIR", f"/proc/self/fd/{reserved}")
    LINK.at_boot.append(partial(_move_sqlite_temporaries, reserved))
