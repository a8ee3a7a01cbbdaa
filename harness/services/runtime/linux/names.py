"""System calls that change the names and attributes of files."""

from __future__ import annotations

import os
from errno import EEXIST, EINVAL, ENOENT, EPERM, ERANGE, EXDEV
from typing import Final

from ...description.fixed_layout import EXECUTABLE as GO_EXECUTABLE
from ..core.paths import is_shared_memory, path_of
from ..disk.files import file_status_at
from ..network.descriptors import os_error
from .descriptors import lookup
from .dispatch import GO, check_flags, system_call
from .files import lookup_file
from .paths import (
    AT_FDCWD,
    AT_SYMLINK_NOFOLLOW,
    OWN_DESCRIPTORS,
    OWN_EXECUTABLE,
    is_mount,
    named_descriptor,
    read_name,
    read_path,
    require_own,
    to_real,
    to_virtual,
)
from .process import PROCESS
from .system import USER_ID, wall_ns
from .system_files import system_status
from .waits import MICROSECOND_NS, TIMEVAL_BYTES, read_duration

AT_REMOVEDIR: Final = 0x200
AT_SYMLINK_FOLLOW: Final = 0x400
RENAME_NOREPLACE: Final = 1
UTIME_NOW: Final = (1 << 30) - 1
UTIME_OMIT: Final = (1 << 30) - 2

_removed_mounts: Final[set[str]] = set()


def _read_existing(call: str, directory: int, address: int, *, follows: bool = False) -> str:
    """Return the path of a file to change. A call that would fail anyway is not refused."""
    path = read_path(directory, address, follows=follows)
    if not file_status_at(path):
        raise os_error(ENOENT)
    return require_own(call, path)


def _read_new(directory: int, address: int) -> str:
    path = read_path(directory, address, follows=False, creates=True)
    if file_status_at(path):
        raise os_error(EEXIST)
    return require_own("creating", path)


def _require_same_file_system(source: str, target: str) -> None:
    if is_shared_memory(source) != is_shared_memory(target):
        raise os_error(EXDEV)


@system_call("mkdirat")
def _mkdir(directory: int, address: int, mode: int) -> None:
    path = read_path(directory, address, follows=False, creates=True)
    was_removed = path in _removed_mounts
    _removed_mounts.discard(path)
    if not was_removed or os.listdir(path):
        os.mkdir(_read_new(directory, address), mode)


@system_call("unlinkat")
def _remove(directory: int, address: int, flags: int) -> None:
    check_flags(flags, AT_REMOVEDIR)
    if flags & AT_REMOVEDIR and os.path.basename(PROCESS.read_text(address).rstrip("/")) == ".":
        raise os_error(EINVAL)
    remove = os.rmdir if flags & AT_REMOVEDIR else os.unlink
    path = _read_existing("removing", directory, address)
    # The machine needs its folders. Removing one leaves it empty, and lets the server create it again.
    if remove is os.rmdir and is_mount(path) and not os.listdir(path):
        _removed_mounts.add(path)
        return
    remove(path)


@system_call("renameat")
def _rename(directory: int, address: int, target_directory: int, target: int) -> None:
    source = _read_existing("renaming", directory, address)
    path = require_own("renaming a file to", read_path(target_directory, target, follows=False, creates=True))
    _require_same_file_system(source, path)
    os.rename(source, path)


@system_call("renameat2")
def _rename_with_flags(directory: int, address: int, target_directory: int, target: int, flags: int) -> None:
    if flags == RENAME_NOREPLACE:
        _read_new(target_directory, target)
    elif flags:
        raise os_error(EINVAL)
    _rename(directory, address, target_directory, target)


@system_call("linkat")
def _link(directory: int, address: int, target_directory: int, target: int, flags: int) -> None:
    check_flags(flags, AT_SYMLINK_FOLLOW)
    source = _read_existing("a hard link to", directory, address, follows=bool(flags & AT_SYMLINK_FOLLOW))
    path = _read_new(target_directory, target)
    _require_same_file_system(source, path)
    os.link(source, path, follow_symlinks=False)


@system_call("symlinkat")
def _symlink(target: int, directory: int, address: int) -> None:
    os.symlink(to_real(PROCESS.read_text(target)), _read_new(directory, address))


@system_call("readlinkat")
def _readlink(directory: int, address: int, buffer: int, size: int) -> int:
    name = read_name(address)
    if PROCESS.is_executable and named_descriptor(name) is None and system_status(name):
        raise os_error(EINVAL)
    if name == OWN_EXECUTABLE:
        target = to_virtual(PROCESS.program.path) if PROCESS.is_executable else GO_EXECUTABLE
    elif os.path.dirname(name) == OWN_DESCRIPTORS and PROCESS.is_executable:
        file = lookup(int(os.path.basename(name)))
        target = to_virtual(path_of(file.descriptor)) or "anon_inode:[upheld]"
    else:
        target = to_virtual(os.readlink(read_path(directory, address, follows=False)))
    return PROCESS.write(buffer, os.fsencode(target)[:size])


@system_call("truncate")
def _truncate(address: int, size: int) -> None:
    os.truncate(_read_existing("truncating", AT_FDCWD, address, follows=True), size)


@system_call("fchmodat")
@system_call("fchmodat2", only=GO)
def _chmod(directory: int, address: int, mode: int) -> None:
    os.chmod(_read_existing("changing the mode of", directory, address, follows=True), mode)


@system_call("fchmod")
def _fchmod(number: int, mode: int) -> None:
    descriptor = lookup_file(number).descriptor
    path = path_of(descriptor)
    own = require_own("changing the mode of", path)
    os.chmod(descriptor if own == path else own, mode)


@system_call("fchown")
def _fchown(_: int, user: int, group: int) -> None:
    """Accept only the owner that every file already has."""
    if not {user, group} <= {-1, USER_ID}:
        raise os_error(EPERM)


@system_call("fchownat")
def _chown(directory: int, address: int, user: int, group: int, flags: int) -> None:
    check_flags(flags, AT_SYMLINK_NOFOLLOW)
    _read_existing("changing the owner of", directory, address)
    _fchown(directory, user, group)


@system_call("utimensat")
def _set_times(directory: int, address: int, times: int, flags: int) -> None:
    """Set the modification time, which `stat` reports as all three times."""
    check_flags(flags, AT_SYMLINK_NOFOLLOW)
    file: int | str
    if not address:
        file = lookup_file(directory).descriptor  # it may have no name
        path = path_of(file)
        if (own := require_own("changing the times of", path)) != path:
            file = own
    else:
        file = _read_existing("changing the times of", directory, address, follows=not flags & AT_SYMLINK_NOFOLLOW)
    seconds, nanoseconds = PROCESS.unpack("16xqq", times) if times else (0, UTIME_NOW)
    if nanoseconds != UTIME_OMIT:
        time_ns = wall_ns() if nanoseconds == UTIME_NOW else seconds * 10**9 + nanoseconds
        os.utime(file, ns=(time_ns, time_ns), follow_symlinks=isinstance(file, int))


@system_call("utime")
def _set_seconds(address: int, times: int) -> None:
    _touch(address, PROCESS.unpack("8xq", times)[0] * 10**9 if times else wall_ns())


@system_call("utimes")
def _set_microseconds(address: int, times: int) -> None:
    _touch(address, read_duration(times + TIMEVAL_BYTES, MICROSECOND_NS) if times else wall_ns())


def _touch(address: int, time_ns: int) -> None:
    os.utime(_read_existing("changing the times of", AT_FDCWD, address, follows=True), ns=(time_ns, time_ns))


@system_call("getcwd")
def _getcwd(buffer: int, size: int) -> int:
    path = os.fsencode(to_virtual(os.getcwd())) + b"\0"
    if len(path) > size:
        raise os_error(ERANGE)
    return PROCESS.write(buffer, path)


@system_call("chdir")
def _chdir(address: int) -> None:
    os.chdir(read_path(AT_FDCWD, address))


@system_call("fchdir")
def _fchdir(number: int) -> None:
    os.fchdir(lookup_file(number).descriptor)
