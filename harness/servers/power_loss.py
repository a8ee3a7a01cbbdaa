"""Power loss without lazyfs: discards the unwritten blocks of the files in a server's folder.

If nothing is lost, either the server had synced everything, or the kernel or another program wrote it to the disk. A
control file beside the folder tells these apart. It is never synced, so while it stays unwritten, nothing has flushed
the whole file system.
"""

from __future__ import annotations

import os
import stat
import subprocess
import threading
from collections.abc import Collection, Iterable, Iterator, Mapping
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


@dataclass
class LossResult:
    """What a power loss did to a folder.

    Attributes:
        lost: The number of bytes that each file lost.
        kept: The files with unsynced data that could not be discarded.
        doubt: Why there is no evidence that the server itself synced the other data, or "".
        changed_folder: The directory that was changed after the last write to any file, or "".
    """

    lost: dict[str, int] = field(default_factory=dict)
    kept: list[str] = field(default_factory=list)
    doubt: str = ""
    changed_folder: str = ""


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


def append_only_files(pids: Iterable[int]) -> set[str]:
    """Return the paths that these processes have open for appending, and neither map nor write in another way."""
    appended: set[str] = set()
    others: set[str] = set()
    for pid in pids:
        with suppress(psutil.Error):
            process = psutil.Process(pid)
            others.update(each.path for each in process.memory_maps())
            for file in process.open_files():
                if file.mode != "r":
                    (appended if file.flags & os.O_APPEND else others).add(file.path)
    return appended - others


def unsynced_open_files(pids: Iterable[int]) -> set[Path]:
    """Return the files that these processes have open for writing, and that are known to hold unsynced data."""
    written: set[Path] = set()
    for pid in pids:
        with suppress(psutil.Error):
            written.update(Path(file.path) for file in psutil.Process(pid).open_files() if file.mode != "r")
    return set(filter(_is_unsynced, written))


def _is_unsynced(path: Path) -> bool:
    try:
        with path.open("rb") as file:
            return is_dirty(file.fileno())
    except OSError:
        return False


def _folder_changed_last(entries: Mapping[str, os.stat_result], since_ns: int) -> str:
    """Find a server that commits by renaming or deleting a file. The kernel does not say if that was synced."""
    written_ns = max([since_ns + 1, *(each.st_mtime_ns for each in entries.values() if stat.S_ISREG(each.st_mode))])
    changed = (name for name, each in entries.items() if stat.S_ISDIR(each.st_mode) and each.st_mtime_ns >= written_ns)
    return next(changed, "")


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

    def lose_unsynced(self, append_only: Collection[str]) -> LossResult:
        """Discard what can be discarded, and sync the rest, since it has survived. The server must be down."""
        result = LossResult(doubt="no file in its folder was written since the file system was last flushed")
        with self._lock:
            control = os.fstat(self._control.fileno())
            entries = dict(self._entries())
            result.changed_folder = _folder_changed_last(entries, control.st_mtime_ns)
            for name, status in entries.items():
                if not stat.S_ISREG(status.st_mode):
                    continue
                path = self._folder.parent / name
                if status.st_mtime_ns > control.st_mtime_ns:
                    result.doubt = ""
                is_own = status.st_nlink == 1 and status.st_dev == control.st_dev and os.access(path, os.W_OK)
                try:
                    with path.open("r+b" if is_own else "rb") as file:
                        is_append_only = str(path) in append_only
                        if is_own and (lost := discard_unwritten(file.fileno(), is_append_only=is_append_only)):
                            result.lost[name] = lost
                            os.fsync(file)
                        elif is_dirty(file.fileno()):
                            result.kept.append(name)
                            os.fsync(file)
                except OSError:
                    result.kept.append(name)
            if not unwritten_ranges(self._control.fileno()):
                result.doubt = "the kernel or another program had just flushed the file system"
            elif not is_dirty(self._control.fileno()):
                result.doubt = (
                    "to confirm that all was synced takes lazyfs, or Linux 6.5 and a folder outside overlayfs"
                )
            self._renew_control()
        return result

    def _entries(self) -> Iterator[tuple[str, os.stat_result]]:
        """Yield the folder and everything in it, named from its parent, without following symbolic links."""
        for parent, _, names, descriptor in os.fwalk(self._folder):
            folder = Path(parent).relative_to(self._folder.parent)
            yield str(folder), os.fstat(descriptor)
            for name in sorted(names):
                yield str(folder / name), os.lstat(name, dir_fd=descriptor)

    def _watch(self) -> None:
        while not self._closed.wait(CONTROL_INTERVAL_S):
            with self._lock, suppress(OSError):
                if not unwritten_ranges(self._control.fileno()):
                    self._renew_control()

    def _renew_control(self) -> None:
        old, self._control = self._control, _unsynced_file(self._folder.parent)
        old.close()
