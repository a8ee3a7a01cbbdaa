"""Power loss without lazyfs: discards the unwritten blocks of the files in a server's folder.

If nothing is lost, either the server had synced everything, or the kernel or another program wrote it to the disk. A
control file beside the folder tells these apart. It is never synced, so while it stays unwritten, nothing has flushed
the whole file system.

A pass must account for every change that the server made to its folder while it served writes. The kernel does not say
if a directory was synced, and ext4 flushes a truncated file when it is closed. So only a file that the server still holds
open shows that the server synced it.
"""

from __future__ import annotations

import os
import stat
import subprocess
import threading
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from tempfile import TemporaryFile
from typing import IO, Final

import psutil

from .unsynced import discard_unwritten, is_dirty, unwritten_ranges

FILE_SYSTEMS: Final = ("ext2/ext3", "xfs", "overlayfs")
"""As `stat` names them; the first includes ext4. With copy-on-write, an unwritten block can replace synced data."""

PROBES_MAX: Final = 3
CONTROL_INTERVAL_S: Final = 0.1

TICK_NS: Final = 10_000_000
"""The most by which the time of a file lags behind the wall clock."""


@dataclass
class LossResult:
    """What a power loss did to a folder.

    Attributes:
        lost: The number of bytes that each file lost.
        kept: The files and directories with changes that survived, although they may not have been synced.
        doubt: Why it may not have tested any write of a client, or "".
    """

    lost: dict[str, int] = field(default_factory=dict)
    kept: list[str] = field(default_factory=list)
    doubt: str = ""


def why_unsuitable(folder: Path) -> str:
    """Return why the folder's file system cannot lose unsynced data safely, or "" if it can."""
    kind = subprocess.run(["stat", "-fc", "%T", folder], capture_output=True, text=True, check=False).stdout.strip()  # noqa: S603, S607
    with suppress(OSError):  # a sync by another program makes a probe fail
        if kind in FILE_SYSTEMS and any(_probe(folder) for _ in range(PROBES_MAX)):
            return ""
    return f"the file system of {folder} ({kind}) does not show unsynced blocks; use a folder on ext4 or XFS"


def _probe(folder: Path) -> bool:
    """Return whether a new block is marked as unwritten, and a synced one is not, even after another write."""
    with _unsynced_file(folder) as file:
        was_marked = bool(unwritten_ranges(file.fileno()))
        os.fsync(file)
        file.write(b"x")
        return was_marked and not unwritten_ranges(file.fileno())


def _unsynced_file(folder: Path) -> IO[bytes]:
    file = TemporaryFile(dir=folder, buffering=0)  # noqa: SIM115
    file.write(b"x")
    return file


class OpenFiles:
    """The files that some processes may be writing.

    Attributes:
        writable, mapped: Those that are open for writing, and those that are mapped into memory.
        append_only: Those that are open for appending, and are neither mapped nor written in another way.
    """

    def __init__(self, pids: Iterable[int]) -> None:
        self.mapped, appended, others = set[Path](), set[Path](), set[Path]()
        for pid in pids:
            with suppress(psutil.Error):
                process = psutil.Process(pid)
                self.mapped.update(Path(each.path) for each in process.memory_maps())
                for file in process.open_files():
                    if file.mode != "r":
                        (appended if file.flags & os.O_APPEND else others).add(Path(file.path))
        self.writable, self.append_only = appended | others, appended - others - self.mapped

    def unsynced_outside(self, *places: Path) -> list[str]:
        """Return the writable files that are known to hold unsynced data, except those at or below these paths."""
        outside = (path for path in self.writable if not any(path.is_relative_to(each.resolve()) for each in places))
        return sorted(str(path) for path in outside if _is_unsynced(path))


def linked_outside(folder: Path) -> list[str]:
    """Return the files and directories outside the folder to which symbolic links in it lead."""
    links = (path for path, status in _entries(folder) if stat.S_ISLNK(status.st_mode))
    targets = {link.resolve() for link in links if link.is_file() or link.is_dir()}
    return sorted(str(path) for path in targets if not path.is_relative_to(folder.resolve()))


def _entries(folder: Path) -> Iterator[tuple[Path, os.stat_result]]:
    """Yield the folder and everything in it, without following symbolic links."""
    yield folder, folder.stat()
    for parent, folders, files, descriptor in os.fwalk(folder):
        for name in sorted(folders + files):
            yield Path(parent, name), os.lstat(name, dir_fd=descriptor)


def _is_unsynced(path: Path) -> bool:
    try:
        with path.open("rb") as file:
            return is_dirty(file.fileno())
    except OSError:
        return False


def _discard(path: Path, *, may_change: bool, is_append_only: bool) -> tuple[int, bool]:
    """Return the number of bytes that a file loses, and whether it keeps unsynced data, which is then synced.

    If appends are lost, it does not matter that the first of them survive in a block that was already on the disk.
    """
    try:
        with path.open("r+b" if may_change else "rb") as file:
            lost = discard_unwritten(file.fileno(), is_append_only=is_append_only) if may_change else 0
            has_survivors = is_dirty(file.fileno()) and not (lost and is_append_only)
            if lost or has_survivors:
                os.fsync(file)
            return lost, has_survivors
    except OSError:
        return 0, True


class NativeDisk:
    """A server's folder on a suitable file system. A thread replaces the control file whenever it has been flushed."""

    def __init__(self, folder: Path) -> None:
        self._folder, self._control = folder.resolve(), _unsynced_file(folder.parent)
        self._lock, self._closed = threading.Lock(), threading.Event()
        self._watcher = threading.Thread(target=self._watch, daemon=True)
        self._watcher.start()

    def close(self) -> None:
        self._closed.set()
        self._watcher.join()
        self._control.close()

    def lose_unsynced(self, files: OpenFiles, since_ns: float) -> LossResult:
        """Discard what can be discarded. The server must be down.

        Args:
            files: Those of the server, just before it was killed.
            since_ns: The wall-clock time since which it has served writes. Earlier changes belong to its start.
        """
        result = LossResult(
            doubt="no acknowledged write had changed a file in the server's folder since the last flush"
        )
        with self._lock:
            control = os.fstat(self._control.fileno())
            for path, status in _entries(self._folder):
                name, is_recent = str(path.relative_to(self._folder.parent)), status.st_mtime_ns >= since_ns - TICK_NS
                if stat.S_ISDIR(status.st_mode) and is_recent:
                    result.kept.append(f"{name}/")
                if not stat.S_ISREG(status.st_mode):
                    continue
                if is_recent and status.st_mtime_ns > control.st_mtime_ns:
                    result.doubt = ""
                is_own = status.st_nlink == 1 and status.st_dev == control.st_dev and os.access(path, os.W_OK)
                lost, has_survivors = _discard(path, may_change=is_own, is_append_only=path in files.append_only)
                if lost:
                    result.lost[name] = lost
                if has_survivors or (is_recent and not (lost or path in files.writable or path in files.mapped)):
                    result.kept.append(name)
            if not unwritten_ranges(self._control.fileno()):
                result.doubt = "the kernel or another program had just flushed the file system"
            elif not is_dirty(self._control.fileno()):
                result.doubt = (
                    "to confirm that all was synced takes lazyfs, or Linux 6.5 and a folder outside overlayfs"
                )
            self._renew_control()
        return result

    def _watch(self) -> None:
        while not self._closed.wait(CONTROL_INTERVAL_S):
            with self._lock, suppress(OSError):
                if not unwritten_ranges(self._control.fileno()):
                    self._renew_control()

    def _renew_control(self) -> None:
        old, self._control = self._control, _unsynced_file(self._folder.parent)
        old.close()
