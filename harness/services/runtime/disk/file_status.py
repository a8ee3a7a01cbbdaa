"""Directory listings and file status that do not depend on the real file system.

A file's times are the virtual time of its last change (see `file_changes`). After a change that the runtime cannot see,
they are the time at which the program next looks at it. Inodes are numbered in the order in which
the process first looks at them.
"""

from __future__ import annotations

import os
import stat
from collections.abc import Callable
from hashlib import blake2b
from itertools import count
from os import DirEntry, access, listdir, scandir, utime
from os import stat as real_stat
from time import time_ns as real_time_ns
from typing import Any, Final, Self

from ..core.link import LINK
from ..core.patching import patch
from ..core.paths import IMAGE_PLACES, check_read, check_seen, is_image_link, is_own, resolve
from ..core.shared_mounts import check_unshared

BLOCK_BYTES: Final = 4096
CLOCK_SLACK_NS: Final = 3600 * 10**9
STARTED_NS: Final = real_time_ns()

INODES: Final[dict[int, int]] = {}
"""The simulated number for each real inode number."""

_numbers: Final = count(2)


def settle_time(path: Any, status: os.stat_result, *, dir_fd: int | None = None, follow_symlinks: bool) -> int:
    """Replace a file's time with the virtual time if the real kernel has set it, and return its time."""
    time_ns = status.st_mtime_ns
    if STARTED_NS - CLOCK_SLACK_NS <= time_ns <= real_time_ns() + CLOCK_SLACK_NS:
        time_ns = LINK.now_ns + LINK.wall_offset_ns
        utime(path, ns=(time_ns, time_ns), dir_fd=dir_fd, follow_symlinks=follow_symlinks)
    return time_ns


def number_inode(real_inode: int) -> int:
    """Return the simulated number of an inode."""
    if real_inode not in INODES:
        INODES[real_inode] = next(_numbers)
    return INODES[real_inode]


def _look_up_in_image(path: Any, dir_fd: int | None, *, follows: bool) -> str:
    """Return the real path for a name in a container, or "". Refuse if Docker would have another file there."""
    if not IMAGE_PLACES or LINK.server_runtime or isinstance(path, int):
        return ""
    resolved = resolve(path, dir_fd, follows=follows)
    check_seen("os.stat()", resolved)
    check_unshared("os.stat() on", resolved)
    return resolved


def _access(path: Any, mode: int, **options: Any) -> bool:
    _look_up_in_image(path, options.get("dir_fd"), follows=options.get("follow_symlinks", True))
    return access(path, mode, **options)


def _stat(path: Any, *, dir_fd: int | None = None, follow_symlinks: bool = True) -> os.stat_result:
    if resolved := _look_up_in_image(path, dir_fd, follows=follow_symlinks):
        follow_symlinks = follow_symlinks or is_image_link(resolved)
    status = real_stat(path, dir_fd=dir_fd, follow_symlinks=follow_symlinks)
    check_read("os.stat()", resolved := resolve(path, dir_fd, follows=follow_symlinks))
    if not is_own(resolved):
        return status
    time_ns = settle_time(path, status, dir_fd=dir_fd, follow_symlinks=follow_symlinks)
    size = BLOCK_BYTES if stat.S_ISDIR(status.st_mode) else status.st_size
    extra: dict[str, float] = {"st_blksize": BLOCK_BYTES, "st_blocks": -(-size // BLOCK_BYTES) * 8, "st_rdev": 0}
    for name in ("st_atime", "st_mtime", "st_ctime"):
        extra |= {name: time_ns / 1e9, f"{name}_ns": time_ns}
    return os.stat_result(
        (status.st_mode, number_inode(status.st_ino), 1, *status[3:6], size, *[time_ns // 10**9] * 3), extra
    )


class _Entry:
    """An `os.DirEntry` with simulated status."""

    def __init__(self, entry: DirEntry[Any], dir_fd: int | None) -> None:
        self._entry, self._dir_fd = entry, dir_fd

    def __getattr__(self, name: str) -> Any:
        return getattr(self._entry, name)

    def __fspath__(self) -> Any:
        return self._entry.path

    def __repr__(self) -> str:
        return repr(self._entry)

    def stat(self, *, follow_symlinks: bool = True) -> os.stat_result:
        return _stat(self._entry.path, dir_fd=self._dir_fd, follow_symlinks=follow_symlinks)

    def inode(self) -> int:
        return self.stat(follow_symlinks=False).st_ino

    __class__: Any = DirEntry  # for `isinstance`


class _ImageEntry(_Entry):
    """The entry of a link that stands for a file or folder of the image."""

    def is_symlink(self) -> bool:
        return False

    def is_dir(self, **_: bool) -> bool:
        return self._entry.is_dir()

    def is_file(self, **_: bool) -> bool:
        return self._entry.is_file()

    __class__: Any = DirEntry


class _Listing:
    """The result of `os.scandir`, in the order of `_position`."""

    def __init__(self, path: Any = None) -> None:
        folder = resolve(path or ".")
        check_read("os.scandir()", folder)
        check_unshared("listing", folder, is_listing=True)
        self._folder = folder
        self._dir_fd = path if isinstance(path, int) else None
        self._entries = iter(sorted(scandir(path), key=lambda each: _position(folder, each.name)))

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> _Entry:
        entry = next(self._entries)
        is_from_image = entry.is_symlink() and is_image_link(f"{self._folder}/{os.fsdecode(entry.name)}")
        return (_ImageEntry if is_from_image else _Entry)(entry, self._dir_fd)

    def close(self, *_: object) -> None:
        self._entries = iter(())

    __enter__, __exit__ = __iter__, close


def _listdir(path: Any = None) -> list[Any]:
    folder = resolve(path or ".")
    check_read("os.listdir()", folder)
    check_unshared("listing", folder, is_listing=True)
    return sorted(listdir(path), key=lambda name: _position(folder, name))


def _position(folder: str, name: str | bytes) -> str | bytes:
    """Return the key that orders a name in a listing.

    Like ext4, a machine orders the names in its own folders by a hash whose seed belongs to the disk. Other folders are
    sorted, because imports read them.
    """
    if not is_own(folder):
        return name
    return blake2b(os.fsencode(name), digest_size=8, salt=LINK.listing_seed.to_bytes(8)).digest()


def patch_os(**replacements: Callable[..., Any]) -> None:
    """Replace functions of `os`, and list them in its `supports_` sets, which `shutil` consults."""
    for name, replacement in replacements.items():
        original = getattr(os, name)
        patch(os, **{name: replacement})
        for functions in (os.supports_fd, os.supports_dir_fd, os.supports_follow_symlinks):
            if original in functions:
                functions.add(getattr(os, name))


def install() -> None:
    fstat = os.fstat
    patch_os(
        access=_access,
        stat=_stat,
        lstat=lambda path, *, dir_fd=None: _stat(path, dir_fd=dir_fd, follow_symlinks=False),
        fstat=lambda fd: _stat(fd) if is_own(resolve(fd)) else fstat(fd),
        listdir=_listdir,
        scandir=_Listing,
    )
