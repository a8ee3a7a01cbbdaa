"""Controls a server's wall clock with libfaketime, which reads the offset from a file on every clock call."""

from __future__ import annotations

import ctypes
import os
import select
import sysconfig
from collections.abc import Callable
from pathlib import Path
from typing import Final

from ...histories.io.sinks import write_atomically
from ...impl.node import SECOND

IN_ACCESS: Final = 1

CLEANUP_COMMAND: Final = ("rm", "-f", "/dev/shm/faketime_shm_{pid}", "/dev/shm/sem.faketime_sem_{pid}")  # noqa: S108
"""Removes the files that a killed libfaketime leaves behind, which would block the next process with the same PID."""


def libfaketime() -> str:
    """Return the path of libfaketime, or "" if it is not installed. UPHELD_LIBFAKETIME overrides the search."""
    folders = (f"/usr/lib/{sysconfig.get_config_var('MULTIARCH')}", "/usr/lib64", "/usr/lib", "/usr/local/lib")
    override = os.environ.get("UPHELD_LIBFAKETIME")
    candidates = [Path(override)] if override else [Path(folder, "faketime/libfaketimeMT.so.1") for folder in folders]
    return next((str(path.absolute()) for path in candidates if path.is_file()), "")


class FakeClock:
    """The clock of one node, stored in a new folder. A server must be started with `environment` to use it."""

    def __init__(self, folder: Path) -> None:
        folder.mkdir()
        self._file, self._offset_ns = folder / "offset", 0
        self.environment = {
            "LD_PRELOAD": f"{libfaketime()} {os.environ.get('LD_PRELOAD', '')}".strip(),
            "FAKETIME_TIMESTAMP_FILE": str(self._file),
            "FAKETIME_NO_CACHE": "1",
            "FAKETIME_DONT_FAKE_MONOTONIC": "1",
            "FAKETIME_FORCE_MONOTONIC_FIX": "0",
            "NO_FAKE_STAT": "1",
        }
        self.jump(0)

    def jump(self, amount_ns: int) -> None:
        """Move the clock by `amount_ns`, which may be negative."""
        self._offset_ns += amount_ns
        write_atomically(self._file, f"{self._offset_ns / SECOND:+.6f}\n".encode())

    def watch(self) -> Callable[[], bool]:
        """Return a one-shot function that reports whether the clock has been read since. Go programs never read it."""
        libc = ctypes.CDLL(None, use_errno=True)
        events = libc.inotify_init1(os.O_CLOEXEC)
        if events < 0 or libc.inotify_add_watch(events, bytes(self._file.parent), IN_ACCESS) < 0:
            raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()), str(self._file))

        def was_read() -> bool:
            poller = select.poll()
            poller.register(events, select.POLLIN)
            has_event = bool(poller.poll(0))
            os.close(events)
            return has_event

        return was_read
