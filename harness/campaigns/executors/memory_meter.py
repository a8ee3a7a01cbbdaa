"""Measures a run against `--memory`: a process, all its descendants, and the files of its machines.

The files count because they are usually in a memory file system. A page that processes share counts once, and once
more while it is mapped from such a file. Finding shared pages is slow, so it is done only if the plain sum is too high.

A sample is due when a program that allocates at full speed could have reached the limit. A usual run therefore gets
about one a second.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Sequence
from contextlib import suppress
from time import monotonic, thread_time
from typing import Final

lazy import psutil

from ....platforms.process_groups import list_descendants
from .contract import add_line

PROCESS_BYTES_MIN: Final = 8 << 20
"""What a process counts as at least, so that the same limit bounds their number."""

GROWTH_BYTES_PER_S: Final = 4 << 30
INTERVAL_MIN_S: Final = 0.02
INTERVAL_MAX_S: Final = 1.0
CPU_SHARE_MAX: Final = 0.05
"""The share of a CPU that sampling may take near the limit."""


class MemoryMeter:
    """Samples the process `pid` and its descendants. With `is_relative`, what they use now does not count.

    Attributes:
        used_bytes: The result of the last sample.
        is_exceeded: Whether a sample was above the limit.
    """

    def __init__(self, pid: int, memory_max: int, *, is_relative: bool = False) -> None:
        self._pid = pid
        self._memory_max = memory_max
        # The divided sum is the lower one, so the plain sum of a sample stays an upper bound.
        self._base_bytes = _sum_memory([pid, *list_descendants(pid)], divides_shared=True) if is_relative else 0
        self._process_count = self._file_bytes = self.used_bytes = 0
        self.is_exceeded = False
        self._schedule(cost_s=0)

    @property
    def delay_s(self) -> float:
        """The time until the next sample is due."""
        return max(self._due_s - monotonic(), 0)

    def poll(self, folder: str) -> bool:
        """Take a sample if one is due, and return `is_exceeded`. `folder` has the files of the run, or is ""."""
        if self.is_exceeded or self.delay_s:
            return self.is_exceeded
        began_s = thread_time()
        pids = [self._pid, *list_descendants(self._pid)]
        self._process_count = len(pids)
        self._file_bytes = _sum_files(folder) if folder else 0
        self.used_bytes = _sum_memory(pids) + self._file_bytes - self._base_bytes
        if self.used_bytes > self._memory_max:
            self.used_bytes = _sum_memory(pids, divides_shared=True) + self._file_bytes - self._base_bytes
        self.is_exceeded = self.used_bytes > self._memory_max
        self._schedule(thread_time() - began_s)
        return self.is_exceeded

    def describe_excess(self, line: str) -> str:
        """Return the reason for killing the run, which was at the user's `line` if that is not ""."""
        half = self._memory_max // 2
        what = "memory and files" if self._file_bytes > half else "memory"
        reason = add_line(f"needed more than {self._memory_max >> 20:,} MB of {what}", line)
        if self._process_count * PROCESS_BYTES_MIN > half:
            return f"{reason} (--memory, in which each of its many processes counts as {PROCESS_BYTES_MIN >> 20} MB)"
        return f"{reason} (--memory)"

    def _schedule(self, cost_s: float) -> None:
        safe_s = (self._memory_max - self.used_bytes) / GROWTH_BYTES_PER_S
        self._due_s = monotonic() + min(max(safe_s, cost_s / CPU_SHARE_MAX, INTERVAL_MIN_S), INTERVAL_MAX_S)


def _sum_memory(pids: Sequence[int], *, divides_shared: bool = False) -> int:
    """Return the bytes that the processes have committed (Windows) or have resident (elsewhere)."""
    total = 0
    for pid in pids:
        with suppress(psutil.Error):
            process = psutil.Process(pid)
            memory = process.memory_info()
            size = memory.vms if sys.platform == "win32" else memory.rss
            if sys.platform == "linux" and divides_shared and size > PROCESS_BYTES_MIN:
                size = process.memory_full_info().pss
            total += max(size, PROCESS_BYTES_MIN)
    return total


def _sum_files(folder: str) -> int:
    """Return the bytes that the files below `folder` occupy, without holes. They may change meanwhile."""
    sectors = {}
    for parent, _, names in os.walk(folder):
        for name in names:
            with suppress(OSError):
                status = os.lstat(f"{parent}/{name}")
                sectors[status.st_ino] = getattr(status, "st_blocks", 0)
    return sum(sectors.values()) * 512
