"""Syncs, which take virtual time and tell `folders.Folder` what becomes durable.

A sync sends only the new end of a file that can only have been appended to. It sends other files whole.
"""

from __future__ import annotations

import errno
import mmap
import os
import stat
from collections.abc import Callable, Collection
from contextlib import suppress
from fcntl import F_GETFL, fcntl
from functools import partial
from io import FileIO
from os import fstat, listdir, lseek
from os import open as real_open
from os import stat as real_stat
from time import time_ns as real_time_ns
from typing import Any, Final

from ...disks.contents import read_range
from ...disks.handles import read_handle
from ...disks.tree import Tail, Tree, scan
from ..core.audit import on_event
from ..core.imports import note_machine_dependence
from ..core.link import LINK
from ..core.patching import patch
from ..core.paths import is_own, own_root, path_of
from ..core.scheduler import SCHEDULER, wait
from ..core.shortages import call_checked
from .c_threads import wait_until_idle
from .file_changes import stamp
from .write_limits import WRITE_LIMITS

RWF_DSYNC: Final = 2
RWF_SYNC: Final = 4

TIME_GRAIN_NS: Final = 20_000_000
"""Changes that are this far apart give a folder different times. The kernel's clock for files ticks within 10 ms."""

C_SYNCS: Final = frozenset({"fsync", "fdatasync", "msync", "sync", "syncfs"})
EXCLUSIVE_SYNC: Final = (
    "all threads of a node waited for a sync of C code such as SQLite, or of a buffered file with O_SYNC"
)


class Journal:
    """What has changed since the last sync.

    Attributes:
        is_active: Whether a crash may be a power loss. Otherwise, a sync only takes time.
        has_new_names: Whether any name may have changed.
        lengths: For each inode, the length of a prefix that cannot have changed since its last sync.
        unseen: The inodes that can change unnoticed, through a memory map or C code.
        opened: Those that Python code has opened for writing. C code may have written any other.
        follows_c_code: Whether the syncs of C code are trapped, so that its files are tracked too; see `c_syncs`.
        sees_all_writes: Whether the position of each write is noted, as for a Go server.
        writer_syncs: Whether the write in progress is one of Python code, whose sync follows outside the trap.
    """

    def __init__(self) -> None:
        self.is_active = self.has_new_names = self._has_blocked_others = False
        self.sees_all_writes = self.follows_c_code = self.writer_syncs = False
        self.lengths: dict[int, int] = {}
        self.unseen: set[int] = set()
        self.opened: set[int] = set()
        self._handles: dict[int, bytes] = {}  # of the files that had a name at the last sync
        self._folder_times: dict[str, int] = {}
        self._synced_times_ns: dict[int, int] = {}
        self._begun = self._completed = 0

    def boot(self) -> None:
        self.is_active = LINK.name in LINK.nodes and LINK.may_lose_power
        self.has_new_names |= LINK.is_folder_dirty

    def forget_contents(self) -> None:
        """Record that another process may have changed any name and any file."""
        self.has_new_names = True
        self.lengths.clear()

    def track(self, inode: int, *, is_created: bool) -> None:
        self.has_new_names = True
        self.lengths.pop(inode, None)
        self.opened.discard(inode)
        # A removal may still fail. If the next sync will notice it anyway, the file is therefore kept until then.
        if self.is_active and (is_created or not self.follows_c_code):
            self._handles.pop(inode, None)
            LINK.emit("file", inode, is_created, LINK.now_ns + LINK.wall_offset_ns)

    def _scan(self) -> Tree:
        if self.follows_c_code:
            wait_until_idle()
        settled_ns = real_time_ns() - TIME_GRAIN_NS
        tree, self.has_new_names = scan(own_root()), False
        if self.follows_c_code:
            self._identify_files(tree)
            folders = [own_root(), *(path for path, (mode, _, _) in tree.items() if stat.S_ISDIR(mode))]
            self._folder_times = {path: min(_read_change_time(path), settled_ns) for path in folders}
        return tree

    def _has_changed_folders(self) -> bool:
        """Return whether C code may have changed a name since the last scan. A recent time never matches."""
        times = self._folder_times
        return self.follows_c_code and not (times and all(_read_change_time(path) == times[path] for path in times))

    def _identify_files(self, tree: Tree) -> None:
        """Report the files that have come and gone since the last sync, whichever code did that."""
        handles = {inode: read_handle(path) for path, (mode, inode, _) in tree.items() if stat.S_ISREG(mode)}
        for inode, handle in self._handles.items():
            if handles.get(inode) != handle:
                self.lengths.pop(inode, None)
                self.opened.discard(inode)
                LINK.emit("file", inode, False, 0)  # an effect has no keywords
        for inode, handle in handles.items():
            if self._handles.get(inode) != handle:
                self._identify(inode, handle)
        self._handles = handles

    def _identify(self, inode: int, handle: bytes) -> None:
        self.lengths.pop(inode, None)
        LINK.emit("identified", inode, handle, LINK.now_ns + LINK.wall_offset_ns)

    def track_database(self, inode: int, *, is_new: bool) -> None:
        """Record that SQLite has opened a file, whose syncs it will report."""
        if is_new:
            self.track(inode, is_created=True)
        self.track_unseen_writes(inode)

    def track_truncation(self, inode: int, length: int, old_size: int | None) -> None:
        """Record that a file was cut or extended. `old_size` is its size before that, if known."""
        self.lengths.pop(inode, None)
        # If the size stays the same, ext4 does not record it ahead of the data that was appended.
        if self.is_active and length != old_size:
            LINK.emit("truncated", inode, length)

    def size_of(self, file: Any) -> int | None:
        """Return the size of a path or descriptor that is about to be resized, or None if it is not needed or known."""
        if self.is_active:
            with suppress(OSError):  # the resizing call reports it
                return real_stat(file).st_size
        return None

    def track_opening(self, status: os.stat_result) -> None:
        """Record that Python code has opened a file for writing. C code may have changed it since its last sync."""
        self.opened.add(status.st_ino)
        if not self.sees_all_writes and status.st_mtime_ns != self._synced_times_ns.get(status.st_ino):
            self.lengths.pop(status.st_ino, None)

    def track_unseen_writes(self, inode: int) -> None:
        self.unseen.add(inode)
        self.lengths.pop(inode, None)

    def sync(
        self,
        inodes: Collection[int] = (),
        *,
        is_global: bool = False,
        is_exclusive: bool = False,
        is_data_only: bool = False,
    ) -> None:
        """Sync all names, and these files or all files. If the sync `is_exclusive`, no other thread runs meanwhile."""
        if LINK.name in LINK.nodes:
            is_synced = self.begin_sync(inodes, is_global=is_global, is_data_only=is_data_only)
            self.wait(is_synced, is_exclusive=is_exclusive)

    def wait(self, is_synced: Callable[[], bool], *, is_exclusive: bool) -> None:
        if is_exclusive and SCHEDULER.has_other_threads and not self._has_blocked_others:
            self._has_blocked_others = True
            LINK.effects.insert(-1, ("approximated", EXCLUSIVE_SYNC))  # before the sync, which may trigger a crash
        (SCHEDULER.wait_exclusively if is_exclusive else wait)(is_synced)

    def begin_sync(
        self,
        inodes: Collection[int] = (),
        *,
        is_global: bool = False,
        descriptor: int = -1,
        part: range | None = None,
        is_data_only: bool = False,
    ) -> Callable[[], bool]:
        """Begin a sync on a node, and return a test of whether it has completed.

        `descriptor` may refer to the only file, and `part` may limit the sync to some of its bytes. `is_data_only` says
        that it acts like `fdatasync`, as `msync` and a write with `O_DSYNC` do.
        """
        tree, tails = None, []
        if self.is_active:
            if self.has_new_names or descriptor < 0 or self._has_changed_folders():
                tree = self._scan()
            if descriptor < 0 and tree:
                tails = self._list_tails(tree, None if is_global else inodes, part)
            elif self.follows_c_code:
                path = f"/proc/self/fd/{descriptor}"
                for inode in set(inodes) - self._handles.keys():  # a file from `O_TMPFILE` may get a name later
                    self._identify(inode, read_handle(path))
                tails = [self._tail(inode, path, part) for inode in inodes]
            else:
                tails = [self._tail(inode, path_of(descriptor), part) for inode in inodes]
        number = self._begun = self._begun + 1
        LINK.emit("sync", tree, tails, is_data_only)
        return lambda: self._completed >= number

    def sync_at_once(self, inodes: Collection[int]) -> None:
        """Make all names and these files durable now, because a thread has already gone on from its syncs."""
        for inode in inodes:
            self.track_unseen_writes(inode)
        tree = self._scan()
        LINK.emit("instant_sync", tree, self._list_tails(tree, inodes, None))

    def _list_tails(self, tree: Tree, inodes: Collection[int] | None, part: range | None) -> list[Tail]:
        """Return the tails of these files, or of all for None."""
        paths = {inode: path for path, (mode, inode, _) in tree.items() if stat.S_ISREG(mode)}
        return [self._tail(inode, path, part) for inode, path in paths.items() if inodes is None or inode in inodes]

    def _tail(self, inode: int, path: str, part: range | None) -> Tail:
        """Return the inode, its time, and the arguments of `Contents.replace` that make its changes durable."""
        with FileIO(real_open(path, os.O_RDONLY)) as file:
            stamp(file.fileno())
            status = fstat(file.fileno())
            size = status.st_size
            start = min(self.lengths.get(inode, 0) if part is None else part.start, size)
            end = size if part is None else min(part.stop, size)
            data = read_range(file.fileno(), start, end)
        if part is None and self._sees_overwrites(inode):
            self.lengths[inode] = size
            self._synced_times_ns[inode] = status.st_mtime_ns
        else:
            self.lengths.pop(inode, None)
        return inode, status.st_mtime_ns, start, end, size, data

    def _sees_overwrites(self, inode: int) -> bool:
        if inode in self.unseen:
            return False
        return self.sees_all_writes or (inode in self.opened and not _can_overwrite(inode))

    def note_position(self, descriptor: int, offset: int) -> int:
        """Record that a descriptor may write at `offset`, and return the offset."""
        if self.lengths and (inode := fstat(descriptor).st_ino) in self.lengths and not _appends(descriptor):
            self.lengths[inode] = max(0, min(self.lengths[inode], offset))
        return offset

    def complete(self) -> None:
        self._completed += 1

    def on_c_symbol(self, _: object, name: object) -> None:
        """Notice a sync through ctypes. If no seccomp filter traps it, all files are kept whole from now on."""
        if name in C_SYNCS:
            note_machine_dependence("syncs files through ctypes")
            if self.is_active and not self.follows_c_code:
                self.is_active = False
                LINK.emit("invisible_sync")


JOURNAL: Final = Journal()


def _read_change_time(path: str) -> int:
    try:
        return real_stat(path).st_ctime_ns
    except OSError:
        return 0


def _appends(descriptor: int) -> bool:
    flags = fcntl(descriptor, F_GETFL)
    return bool(flags & os.O_APPEND) or not flags & os.O_ACCMODE


def _can_overwrite(inode: int) -> bool:
    for descriptor in map(int, listdir("/dev/fd")):
        with suppress(OSError):
            status = fstat(descriptor)
            if (
                status.st_ino == inode
                and not _appends(descriptor)
                and lseek(descriptor, 0, os.SEEK_CUR) < status.st_size
            ):
                return True
    return False


def to_open_flags(write_flags: int) -> int:
    """Return the flag of `open` that makes each write sync like one with `RWF_SYNC`, or else with `RWF_DSYNC`."""
    return os.O_SYNC if write_flags & RWF_SYNC else os.O_DSYNC


def syncs_only_data(flags: int) -> bool:
    """Return whether the flags of an open file lack `O_SYNC`, whose bits include that of `O_DSYNC`."""
    return flags & os.O_SYNC != os.O_SYNC


def fsync(fd: Any, *, is_exclusive: bool = False, is_data_only: bool = False) -> None:
    if is_synced := begin_fsync(fd if isinstance(fd, int) else fd.fileno(), is_data_only=is_data_only):
        JOURNAL.wait(is_synced, is_exclusive=is_exclusive)


def begin_fsync(descriptor: int, part: range | None = None, *, is_data_only: bool = False) -> Callable[[], bool] | None:
    """Begin to sync an open file. Return a test of whether that has completed, or None if it is not on a node's disk."""
    status, path = fstat(descriptor), path_of(descriptor)
    if not stat.S_ISREG(status.st_mode) and not stat.S_ISDIR(status.st_mode):
        raise OSError(errno.EINVAL, os.strerror(errno.EINVAL))
    if not is_own(path) or LINK.name not in LINK.nodes:
        return None
    stamp(descriptor)  # it may have changed through a memory map
    inodes = [status.st_ino] if stat.S_ISREG(status.st_mode) else []
    if path.endswith(" (deleted)") and not JOURNAL.follows_c_code:
        descriptor = -1
    return JOURNAL.begin_sync(inodes, descriptor=descriptor, part=part, is_data_only=is_data_only)


def _fdatasync(fd: Any) -> None:
    fsync(fd, is_data_only=True)


def _allocate(allocate: Callable[[int, int, int], None], descriptor: int, offset: int, length: int, /) -> None:
    """Call `posix_fallocate`, which extends a file in one step."""
    old_size = JOURNAL.size_of(descriptor)
    call_checked(allocate, descriptor, offset, length)
    if old_size is not None:
        JOURNAL.track_truncation(fstat(descriptor).st_ino, max(old_size, offset + length), old_size)


class _Map(mmap.mmap):
    """A memory map. Flushing any part of a shared one syncs the whole file."""

    def __init__(
        self,
        fileno: int,
        length: int,  # noqa: ARG002  # `__new__` uses it
        flags: int = mmap.MAP_SHARED,
        prot: int = mmap.PROT_WRITE,
        access: int = mmap.ACCESS_DEFAULT,
        *_: Any,
        **__: Any,
    ) -> None:
        writes = (
            flags & mmap.MAP_SHARED and prot & mmap.PROT_WRITE and access in {mmap.ACCESS_DEFAULT, mmap.ACCESS_WRITE}
        )
        self._path = path_of(fileno)
        self._inodes = [fstat(fileno).st_ino] if writes and is_own(self._path) else []
        for inode in self._inodes:
            JOURNAL.track_unseen_writes(inode)
            WRITE_LIMITS.count_map(fileno, len(self))

    def flush(self, offset: int = 0, size: int | None = None, /, *, flags: int = 0) -> None:
        size = len(self) - offset if size is None or size == -1 else size
        if offset < 0 or not 0 <= size <= len(self) - offset:
            raise ValueError("flush values out of range")
        if self._inodes:
            if offset % mmap.PAGESIZE:
                raise OSError(errno.EINVAL, os.strerror(errno.EINVAL))
            stamp(self._path)
            if not flags or flags & vars(mmap)["MS_SYNC"]:
                JOURNAL.sync(self._inodes, is_data_only=True)

    def resize(self, newsize: int, /) -> None:
        old_size = self.size() if self._inodes else None
        super().resize(newsize)
        for inode in self._inodes:
            JOURNAL.track_truncation(inode, self.size(), old_size)


def install() -> None:
    patch(os, fsync=fsync, fdatasync=_fdatasync, sync=lambda: JOURNAL.sync(is_global=True))
    if allocate := getattr(os, "posix_fallocate", None):  # not on macOS
        patch(os, posix_fallocate=partial(_allocate, allocate))
    patch(mmap, mmap=_Map)
    on_event("ctypes.dlsym", JOURNAL.on_c_symbol)
    LINK.handlers["synced"] = JOURNAL.complete
    LINK.handlers["copied"] = JOURNAL.forget_contents
    LINK.at_boot.append(JOURNAL.boot)
