"""The older calls that x86-64 still has. Each is a newer call with some arguments fixed."""

from __future__ import annotations

import os
from collections.abc import Callable
from typing import Final

from .dispatch import perform, system_call
from .names import AT_REMOVEDIR
from .paths import AT_FDCWD, AT_SYMLINK_NOFOLLOW

Conversion = Callable[..., tuple[int, ...]]

NEWER_CALLS: Final[dict[str, tuple[str, Conversion]]] = {
    "accept": ("accept4", lambda number, buffer, size: (number, buffer, size, 0)),
    "access": ("faccessat", lambda path, mode: (AT_FDCWD, path, mode)),
    "chmod": ("fchmodat", lambda path, mode: (AT_FDCWD, path, mode)),
    "chown": ("fchownat", lambda path, user, group: (AT_FDCWD, path, user, group, 0)),
    "creat": ("openat", lambda path, mode: (AT_FDCWD, path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, mode)),
    "eventfd": ("eventfd2", lambda value: (value, 0)),
    "lchown": ("fchownat", lambda path, user, group: (AT_FDCWD, path, user, group, AT_SYMLINK_NOFOLLOW)),
    "link": ("linkat", lambda path, target: (AT_FDCWD, path, AT_FDCWD, target, 0)),
    "lstat": ("newfstatat", lambda path, buffer: (AT_FDCWD, path, buffer, AT_SYMLINK_NOFOLLOW)),
    "mkdir": ("mkdirat", lambda path, mode: (AT_FDCWD, path, mode)),
    "open": ("openat", lambda path, flags, mode: (AT_FDCWD, path, flags, mode)),
    "pipe": ("pipe2", lambda buffer: (buffer, 0)),
    "readlink": ("readlinkat", lambda path, buffer, size: (AT_FDCWD, path, buffer, size)),
    "rename": ("renameat", lambda path, target: (AT_FDCWD, path, AT_FDCWD, target)),
    "rmdir": ("unlinkat", lambda path: (AT_FDCWD, path, AT_REMOVEDIR)),
    "stat": ("newfstatat", lambda path, buffer: (AT_FDCWD, path, buffer, 0)),
    "symlink": ("symlinkat", lambda target, path: (target, AT_FDCWD, path)),
    "unlink": ("unlinkat", lambda path: (AT_FDCWD, path, 0)),
}


def _register(name: str, newer: str, convert: Conversion) -> None:
    @system_call(name)
    def forward(first: int, second: int = 0, third: int = 0) -> int:
        arguments = (first, second, third)[: convert.__code__.co_argcount]
        return perform(newer, convert(*arguments))


for _name, _entry in NEWER_CALLS.items():
    _register(_name, *_entry)
