"""Watches how the program opens and changes real files, and simulates O_SYNC, random devices and waits for `flock`."""

from __future__ import annotations

import fcntl
import io
import os
import sys
import tempfile
from collections.abc import Callable
from contextlib import suppress
from errno import ENXIO
from fcntl import fcntl as real_fcntl
from fcntl import flock
from functools import partial
from operator import index
from os import fstat, lstat
from os import open as real_open
from os import write as real_write
from stat import S_ISDIR, S_ISREG
from typing import Any, Final

from .....usercode.clocks import patch_builtin_type
from ...disks.tree import HOME, TEMPORARY, is_below
from ..core.audit import on_event
from ..core.errors import refuse
from ..core.imports import machine_dependent
from ..core.link import LINK
from ..core.patching import patch
from ..core.paths import STREAMS, check_read, check_seen, copy_on_write, is_own, path_of, resolve, resolve_change
from ..core.scheduler import SCHEDULER, wait
from ..core.shared_mounts import check_unshared
from ..core.shortages import call_checked, check_resources
from . import file_status, syncs
from .file_changes import on_names_changed, on_truncated, on_written, stamp
from .syncs import JOURNAL, RWF_DSYNC, RWF_SYNC, fsync, syncs_only_data, to_open_flags
from .variables import report_env_file
from .write_limits import WRITE_LIMITS

RANDOM_DEVICES: Final = frozenset({"/dev/random", "/dev/urandom"})
CHANGE_FLAGS: Final = os.O_WRONLY | os.O_RDWR | os.O_CREAT | os.O_TRUNC
LOCK_RETRY_S: Final = 0.001

_real_io_open: Final = io.open
_used: Final[set[str]] = set()
"""Has "sync" or "random" once such a file has been opened. Until then, reads and writes need no inspection."""

NAME_CHANGES: Final = {
    **dict.fromkeys(("mkdir", "link", "symlink"), "create"),
    **dict.fromkeys(("rename", "replace"), "rename"),
    **dict.fromkeys(("remove", "unlink", "rmdir"), "remove"),
}
"""The functions of `os` that change names, with the kind of change."""

_changing_names: Final[list[str]] = []
"""The paths that the latest of those calls changes. Its audit event resolves them before the change."""


def file_status_at(path: str) -> os.stat_result | None:
    try:
        return lstat(path)
    except OSError:
        return None


def _note_effect(path: str) -> None:
    LINK.has_effects |= is_own(path) and not is_below(path, LINK.folder + TEMPORARY)


def _note_addition(path: str, remove: Callable[[str], None]) -> None:
    """Note how to undo a new folder or an append. Programs prepare their logs before they start a process."""
    if LINK.can_decline and is_own(path):
        status = file_status_at(path)
        LINK.undo.append(partial(os.truncate, path, status.st_size) if status else partial(remove, path))


def _before_open(name: Any, flags: int, dir_fd: int | None = None) -> str:
    if os.fsdecode(name) in STREAMS:
        return ""
    path = resolve(name, dir_fd)
    if path == "/dev/tty":  # as in a container without a terminal
        raise OSError(ENXIO, os.strerror(ENXIO), path)
    if flags & CHANGE_FLAGS:
        path = resolve_change("open()", name, dir_fd)
        if flags & os.O_APPEND:
            _note_addition(path, os.remove)
        else:
            _note_effect(path)
    else:
        check_read("open()", path)
    if flags & os.O_ACCMODE != os.O_WRONLY or flags & os.O_EXCL:
        check_unshared("open() on", path)
    if (flags & os.O_TRUNC or (flags & os.O_ACCMODE and not flags & os.O_APPEND)) and (status := file_status_at(path)):
        JOURNAL.lengths.pop(status.st_ino, None)
    return path


def _os_open(path: Any, flags: int, mode: int = 0o777, *, dir_fd: int | None = None) -> int:
    resolved = _before_open(path, flags, dir_fd)
    if os.fsdecode(path) in STREAMS:  # they lead to the output file, which only grows
        flags = flags & ~os.O_TRUNC | os.O_APPEND
    is_new = flags & os.O_CREAT and is_own(resolved) and not file_status_at(resolved)
    if flags & os.O_DSYNC:
        _used.add("sync")
    descriptor = call_checked(real_open, path, flags, mode, dir_fd=dir_fd)
    if is_new:
        file_status.INODES.pop(inode := fstat(descriptor).st_ino, None)
        JOURNAL.track(inode, is_created=True)
        on_names_changed("create", resolved)
    elif flags & os.O_TRUNC and is_own(resolved):
        _on_truncated(descriptor, 0)
    if flags & os.O_ACCMODE and JOURNAL.is_active:
        JOURNAL.track_opening(fstat(descriptor))
    if resolved in RANDOM_DEVICES:
        _used.add("random")
    return descriptor


def _open(  # the signature of `open`
    file: Any,
    mode: str = "r",
    buffering: int = -1,
    encoding: str | None = None,
    errors: str | None = None,
    newline: str | None = None,
    closefd: bool = True,  # noqa: FBT001, FBT002  # as above
    opener: Any = None,
) -> Any:
    if isinstance(file, str | os.PathLike) and is_own(os.path.join(LINK.folder, os.fsdecode(file))):
        SCHEDULER.access_storage()
    stream = _real_io_open(
        file, mode, buffering, encoding, errors, newline, closefd, opener or partial(_os_open, mode=0o666)
    )
    if isinstance(file, str | os.PathLike):
        report_env_file(os.fsdecode(file), stream.fileno())
    if _used:
        buffer = getattr(stream, "buffer", stream)
        raw: Any = getattr(buffer, "raw", buffer)
        if _is_synchronous(raw.fileno()):
            write = _write_from_buffer if raw is not buffer else os.write
            raw.write = partial(write, raw.fileno())
        elif _is_random(raw.fileno()):
            raw.read, raw.readinto = os.urandom, _fill_randomly
    return stream


def _fill_randomly(buffer: Any) -> int:
    view = memoryview(buffer).cast("B")
    view[:] = os.urandom(len(view))
    return len(view)


def _is_random(descriptor: int) -> bool:
    return "random" in _used and path_of(descriptor) in RANDOM_DEVICES


def _is_synchronous(descriptor: int) -> bool:
    return "sync" in _used and is_own(path_of(descriptor)) and bool(real_fcntl(descriptor, fcntl.F_GETFL) & os.O_DSYNC)


def _sync_written(descriptor: int, *, is_exclusive: bool = False) -> None:
    """Sync a file that was opened with `O_SYNC` or `O_DSYNC`."""
    flags = real_fcntl(descriptor, fcntl.F_GETFL)
    fsync(descriptor, is_exclusive=is_exclusive, is_data_only=syncs_only_data(flags))


def _write_before_sync(write: Callable[..., int], /, *arguments: Any, **keywords: Any) -> int:
    """Write to a synchronous file without the sync of `c_syncs`, which would block all threads."""
    JOURNAL.writer_syncs = True
    try:
        return call_checked(write, *arguments, **keywords)
    finally:
        JOURNAL.writer_syncs = False


def _write(
    write: Callable[..., int], descriptor: int, *arguments: Any, sync_follows: bool = False, **keywords: Any
) -> int:
    is_synchronous = _is_synchronous(descriptor)
    call = _write_before_sync if is_synchronous else call_checked
    written = call(write, descriptor, *arguments, **keywords)
    on_written(descriptor, written, is_synchronous=is_synchronous or sync_follows)
    if is_synchronous:
        _sync_written(descriptor)
    return written


def _write_stream(self: io.FileIO, data: Any, /, *, write: Any = io.FileIO.write) -> Any:
    written = call_checked(write, self, data)
    on_written(self.fileno(), written or 0)
    return written


def _write_from_buffer(descriptor: int, data: Any) -> int:
    """Write and sync without switching threads, because the caller holds the real lock of a buffered file."""
    written = _write_before_sync(real_write, descriptor, data)
    WRITE_LIMITS.count_file_write(descriptor, written)
    _sync_written(descriptor, is_exclusive=True)
    return written


def _pwritev(write: Callable[..., int], descriptor: int, buffers: Any, offset: int, flags: int = 0) -> int:
    JOURNAL.note_position(descriptor, offset)
    sync_flags = flags & (RWF_SYNC | RWF_DSYNC)
    written = _write(write, descriptor, buffers, offset, flags ^ sync_flags, sync_follows=bool(sync_flags))
    if sync_flags:
        fsync(descriptor, is_data_only=syncs_only_data(to_open_flags(sync_flags)))
    return written


def _copy_range(copy: Callable[..., int], src: int, dst: int, *arguments: Any, **keywords: Any) -> int:
    JOURNAL.note_position(dst, 0)
    return _write(partial(copy, src), dst, *arguments, **keywords)


def _seek_stream(self: io.FileIO, *arguments: int, seek: Any = io.FileIO.seek) -> int:
    return JOURNAL.note_position(self.fileno(), seek(self, *arguments))


def _on_open(name: Any, mode: str | None, flags: int) -> None:
    """Check a direct use of `io.FileIO`."""
    if mode is None or sys._getframe(1).f_back is None or sys._getframe(2).f_code is _open.__code__:
        return
    if _is_synchronous(name) if isinstance(name, int) else _before_open(name, flags) in RANDOM_DEVICES:
        refuse("io.FileIO() on a random device or with O_SYNC", "use open() with buffering=0")
    if flags & os.O_TRUNC and not isinstance(name, int):
        _track_truncation(name, 0)


def _change_name(call: str, name: Any, dir_fd: int | None) -> os.stat_result | None:
    path = resolve_change(call, name, dir_fd, follows=False)
    if call == "os.mkdir()":
        _note_addition(path, os.rmdir)
    else:
        _note_effect(path)
    JOURNAL.has_new_names = True
    _changing_names.append(path)
    return file_status_at(path) if is_own(path) else None


def _change_names(kind: str, change: Callable[..., None], /, *arguments: Any, **keywords: Any) -> None:
    _changing_names.clear()
    call_checked(change, *arguments, **keywords)
    on_names_changed(kind, *_changing_names)


def _make_node(make: Callable[..., None], /, path: Any, *arguments: Any, **keywords: Any) -> None:
    """Call `os.mkfifo` or `os.mknod`, which have no audit events."""
    resolve_change(f"os.{make.__name__}()", path, keywords.get("dir_fd"), follows=False)
    call_checked(make, path, *arguments, **keywords)


def _set_times(utime: Callable[..., None], /, path: Any, *arguments: Any, **keywords: Any) -> None:
    # The audit event does not tell whether a link is followed.
    resolved = resolve_change("os.utime()", path, keywords.get("dir_fd"), follows=keywords.get("follow_symlinks", True))
    utime(path, *arguments, **keywords)
    if is_own(resolved):
        stamp(resolved)


def forget_file(status: os.stat_result | None) -> None:
    """Stop tracking a file whose last name is about to be removed, because its inode number may be reused."""
    if status and S_ISREG(status.st_mode) and status.st_nlink == 1:
        JOURNAL.track(status.st_ino, is_created=False)
    elif status and S_ISDIR(status.st_mode):
        file_status.INODES.pop(status.st_ino, None)


def _on_remove(call: str, name: Any, dir_fd: int) -> None:
    path = resolve(name, dir_fd, follows=False)
    check_unshared(f"{call} on", path)
    if file_status_at(path):
        forget_file(_change_name(call, name, dir_fd))


def _on_rename(source: Any, target: Any, source_fd: int, target_fd: int) -> None:
    moved, replaced = _change_name("os.rename()", source, source_fd), _change_name("os.rename()", target, target_fd)
    if moved and moved != replaced:
        forget_file(replaced)


def _on_link(source: Any, target: Any, source_fd: int, target_fd: int) -> None:
    resolve_change("os.link()", source, source_fd)
    _change_name("os.link()", target, target_fd)


def _on_mkdir(name: Any, _: int, dir_fd: int) -> None:
    if not file_status_at(resolve(name, dir_fd, follows=False)):
        _change_name("os.mkdir()", name, dir_fd)


def _on_truncate(name: Any, _: int) -> None:
    resolve_change("os.truncate()", name)


def _track_truncation(name: Any, length: int, old_size: int | None = None) -> None:
    if JOURNAL.is_active and is_own(path := resolve(name)):
        status = fstat(name) if isinstance(name, int) else file_status_at(path)
        if status:
            JOURNAL.track_truncation(status.st_ino, index(length), old_size)


def _on_truncated(name: Any, length: int, old_size: int | None = None) -> None:
    _track_truncation(name, length, old_size)
    on_truncated(resolve(name))


def _truncate(truncate: Callable[[Any, int], None], path: Any, length: int) -> None:
    old_size = JOURNAL.size_of(path)
    call_checked(truncate, path, length)
    _on_truncated(path, length, old_size)


def _truncate_stream(self: io.FileIO, size: int | None = None, *, truncate: Any = io.FileIO.truncate) -> Any:
    old_size = JOURNAL.size_of(self.fileno())
    length = truncate(self, size)
    _on_truncated(self.fileno(), length, old_size)
    return length


def _on_attribute(event: str, name: Any, *arguments: Any) -> None:
    dir_fd = None if event.endswith("xattr") else arguments[-1]
    resolve_change(f"{event}()", name, dir_fd, follows=event != "os.utime")
    JOURNAL.has_new_names |= event == "os.chmod"


def _on_chdir(name: Any) -> None:
    path = resolve(name)
    check_seen("os.chdir()", path)
    copy_on_write(path)  # relative names must stay on the node


def _on_lock(descriptor: int, *_: object) -> None:
    copy_on_write(path_of(descriptor))  # other nodes and runs have the project's file too
    check_unshared("a lock on", path_of(descriptor))


def _flock(descriptor: Any, operation: int) -> None:
    while not operation & fcntl.LOCK_NB:
        with suppress(BlockingIOError):
            return flock(descriptor, operation | fcntl.LOCK_NB)
        wait(bool, LOCK_RETRY_S)
    return flock(descriptor, operation)


def _seek_buffer(stream: Any, *arguments: Any, seek: Any = io.BufferedRandom.seek) -> Any:
    """Let other threads use a file that is updated in place. This is outside the real lock of its buffer."""
    position = seek(stream, *arguments)
    SCHEDULER.access_storage()
    return position


def _getcwd(getcwd: Callable[[], str]) -> str:
    """Give a library in the fork server a path that will lead to each machine's own folder."""
    return getcwd() if LINK.name else "/proc/self/cwd"


def _boot() -> None:
    tempfile.tempdir = LINK.folder + TEMPORARY
    os.environ.update(HOME=LINK.folder + HOME, TMPDIR=tempfile.tempdir, PWD=LINK.folder)
    for suffix in ("", HOME, TEMPORARY):
        stamp(LINK.folder + suffix)


def install() -> None:
    file_status.install()
    syncs.install()
    file_status.patch_os(open=_os_open, utime=partial(_set_times, os.utime))
    for name, kind in NAME_CHANGES.items():
        file_status.patch_os(**{name: partial(_change_names, kind, getattr(os, name))})
    for name in ("mkfifo", "mknod"):
        if hasattr(os, name):
            file_status.patch_os(**{name: partial(_make_node, getattr(os, name))})
    file_status.patch_os(truncate=partial(_truncate, os.truncate), ftruncate=partial(_truncate, os.ftruncate))
    patch(io, open=_open)
    patch_builtin_type(io.FileIO, truncate=_truncate_stream, seek=_seek_stream, write=_write_stream)
    patch_builtin_type(io.BufferedRandom, seek=_seek_buffer)
    read, readinto, lseek, pwrite = os.read, os.readinto, os.lseek, os.pwrite
    patch(os, lseek=lambda fd, position, whence: JOURNAL.note_position(fd, lseek(fd, position, whence)))
    patch(os, pwrite=lambda fd, data, offset: _write(pwrite, fd, data, JOURNAL.note_position(fd, offset)))
    patch(os, **{name: partial(_copy_range, getattr(os, name, int)) for name in ("copy_file_range", "splice")})
    patch(os, read=lambda fd, size: os.urandom(size) if _is_random(fd) else read(fd, size))
    patch(os, readinto=lambda fd, buffer: _fill_randomly(buffer) if _is_random(fd) else readinto(fd, buffer))
    patch(os, **{name: partial(_write, getattr(os, name)) for name in ("write", "writev", "sendfile")})
    patch(os, pwritev=partial(_pwritev, os.pwritev))
    patch(fcntl, flock=_flock)
    reason = "looks up a folder of the machine"
    patch(os, getcwd=partial(_getcwd, os.getcwd) if sys.platform == "linux" else machine_dependent(os.getcwd, reason))
    for module, name in ((os.path, "expanduser"), (tempfile, "_gettempdir")):
        patch(module, **{name: machine_dependent(getattr(module, name), reason)})
    for kind in ("CACHE", "CONFIG", "DATA", "STATE"):
        os.environ.pop(f"XDG_{kind}_HOME", None)
    on_event("open", _on_open)
    on_event("os.chdir", _on_chdir)
    on_event("fcntl.flock", _on_lock)
    on_event("fcntl.lockf", _on_lock)
    on_event("os.rename", _on_rename)
    on_event("os.link", _on_link)
    on_event("os.symlink", lambda _, name, dir_fd: _change_name("os.symlink()", name, dir_fd))
    on_event("os.mkdir", _on_mkdir)
    on_event("os.truncate", _on_truncate)
    for event in ("os.remove", "os.rmdir"):
        on_event(event, partial(_on_remove, f"{event}()"))
    for event in ("os.chmod", "os.chown", "os.utime", "os.setxattr", "os.removexattr"):
        on_event(event, partial(_on_attribute, event))
    LINK.at_boot.append(_boot)
    LINK.before_wait.append(check_resources)
