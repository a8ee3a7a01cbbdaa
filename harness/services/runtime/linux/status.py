"""System calls that report on files and directories. Times, inodes and sizes do not depend on the real file system."""

from __future__ import annotations

import os
import stat
import struct
from collections import deque
from contextlib import suppress
from errno import EACCES, ENOTDIR
from typing import Final

from ..file_status import BLOCK_BYTES
from ..network.descriptors import os_error
from ..paths import is_own, path_of
from .descriptors import lookup
from .dispatch import system_call
from .files import lookup_file
from .paths import AT_EMPTY_PATH, AT_FDCWD, AT_SYMLINK_NOFOLLOW, read_path, system_file, to_virtual
from .process import PROCESS
from .system import IS_X86, USER_ID

OUTSIDE_TIME_NS: Final = 1_500_000_000 * 10**9
"""The time of all files outside the machine's folders."""

DIRECTORY_ENTRY: Final = struct.Struct("=QqHB")
EXT4_MAGIC: Final = 0xEF53
DISK_BLOCKS: Final = 1 << 26
NAME_MAX: Final = 255

_outside_inodes: Final[dict[str, int]] = {}


def _inode_of(status: os.stat_result, path: str) -> int:
    return status.st_ino if is_own(path) else _outside_inodes.setdefault(path, (1 << 24) + len(_outside_inodes))


def _write_status(address: int, status: os.stat_result, path: str) -> None:
    mode, size = status.st_mode, status.st_size
    if stat.S_ISDIR(mode):
        size = BLOCK_BYTES
    elif stat.S_ISLNK(mode):
        size = len(os.fsencode(to_virtual(os.readlink(path))))
    links = status.st_nlink if is_own(path) and stat.S_ISREG(mode) else 1
    time = divmod(status.st_mtime_ns if is_own(path) else OUTSIDE_TIME_NS, 10**9)
    sectors = -(-size // BLOCK_BYTES) * 8
    rest = (USER_ID, USER_ID, size, BLOCK_BYTES, sectors, *time, *time, *time)
    if IS_X86:
        PROCESS.pack("QQQIII12xqqq6q", address, 1, _inode_of(status, path), links, mode, *rest)
    else:
        PROCESS.pack("QQIIII16xqiq6q", address, 1, _inode_of(status, path), mode, links, *rest)


@system_call("fstat")
def _fstat(number: int, buffer: int) -> None:
    descriptor = lookup(number).descriptor
    _write_status(buffer, os.fstat(descriptor), path_of(descriptor))


@system_call("fstatat", "newfstatat")
def _stat(directory: int, address: int, buffer: int, flags: int) -> None:
    path = PROCESS.read_text(address)
    if not path and flags & AT_EMPTY_PATH and PROCESS.is_executable:
        _fstat(directory, buffer)
        return
    if (contents := system_file(path)) is not None:
        status = os.stat_result((stat.S_IFREG | 0o444, 0, 0, 1, 0, 0, len(contents), 0, 0, 0))
    else:
        follows = not flags & AT_SYMLINK_NOFOLLOW or path.endswith("/")
        path = read_path(directory, address, follows=follows)
        status = os.stat(path, follow_symlinks=follows)
    _write_status(buffer, status, path)


@system_call("faccessat", "faccessat2")
def _access(directory: int, address: int, mode: int) -> None:
    owner_permissions = os.stat(read_path(directory, address)).st_mode >> 6
    if mode & ~owner_permissions:
        raise os_error(EACCES)


@system_call("getdents64")
def _list(number: int, buffer: int, size: int) -> int:
    directory = lookup_file(number, ENOTDIR)
    if directory.unlisted is None:
        directory.unlisted = deque(os.listdir(directory.descriptor))
    folder = path_of(directory.descriptor)
    entries = b""
    while directory.unlisted:
        with suppress(FileNotFoundError):  # it was removed in the meantime
            entry = _encode_entry(folder, directory.unlisted[0])
            if len(entries) + len(entry) > size:
                break
            entries += entry
        directory.unlisted.popleft()
    return PROCESS.write(buffer, entries)


def _encode_entry(folder: str, name: str) -> bytes:
    path = os.path.join(folder, name)
    status = os.lstat(path)
    encoded = os.fsencode(name)
    length = (DIRECTORY_ENTRY.size + len(encoded)) // 8 * 8 + 8  # with a final zero, and aligned
    header = DIRECTORY_ENTRY.pack(_inode_of(status, path), 0, length, stat.S_IFMT(status.st_mode) >> 12)
    return (header + encoded).ljust(length, b"\0")


@system_call("fstatfs")
def _fstatfs(_: int, buffer: int) -> None:
    free = DISK_BLOCKS // 2
    PROCESS.pack("7q8xqq", buffer, EXT4_MAGIC, BLOCK_BYTES, DISK_BLOCKS, free, free, free, free, NAME_MAX, BLOCK_BYTES)


@system_call("statfs")
def _statfs(address: int, buffer: int) -> None:
    os.stat(read_path(AT_FDCWD, address))
    _fstatfs(-1, buffer)
