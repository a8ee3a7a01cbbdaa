"""Waits for the threads that C code started, so that their changes to files have the same place in each run."""

from __future__ import annotations

from _thread import _count as count_python_threads
from contextlib import suppress
from io import FileIO
from os import O_RDONLY, listdir, stat
from os import open as real_open
from time import monotonic, sleep
from typing import Final

TASKS: Final = "/proc/self/task"
POLL_S: Final = 0.0001
WAIT_MAX_S: Final = 2.0
"""The real time that a process waits in all. A thread that never rests must not stop the run."""

_waited_s = 0.0


def wait_until_idle() -> None:
    """Return once all other threads sleep, or the time is used up."""
    global _waited_s  # noqa: PLW0603  # it belongs to the process
    other_threads = stat(TASKS).st_nlink - 3  # the folder has a link for each thread, and two more
    while other_threads > count_python_threads() and _waited_s < WAIT_MAX_S and _count_busy() > 1:
        start_s = monotonic()
        sleep(POLL_S)
        _waited_s += monotonic() - start_s


def _count_busy() -> int:
    """Return the number of threads that run or wait for the disk, including the caller."""
    count = 0
    for task in listdir(TASKS):
        with suppress(OSError), FileIO(real_open(f"{TASKS}/{task}/stat", O_RDONLY)) as file:  # it may have ended
            count += file.read().rpartition(b") ")[2].startswith((b"R", b"D"))
    return count
