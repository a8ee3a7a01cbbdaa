"""Measures how long processes have been computing or blocked, so that a busy machine does not make them look hung.

The waiting thread samples the processes and their descendants. If they are all blocked, the time since the previous
sample counts. Otherwise only their CPU time does. An endless loop and a deadlock thus both reach any limit, but time in
which a process waits for a CPU or a disk, or is stopped, does not count. The total never exceeds the wall time.

A thread that times its own work hands out none while it samples, so its helpers look blocked even if they spent the
interval waiting for a CPU. They are therefore assumed to have waited as long for each second of CPU time as it did.

Only Linux reports the states of threads. Elsewhere, an interval counts in full if a CPU was idle or the processes used
almost none.
"""

from __future__ import annotations

import os
import sys
from contextlib import suppress
from io import FileIO
from math import inf
from threading import get_native_id
from time import monotonic
from typing import Final, NamedTuple

lazy import psutil

SAMPLE_S: Final = 0.1
"""The shortest time between two samples."""

BLOCKED_CPU_SHARE_MAX: Final = 0.01
HAS_THREAD_STATES: Final = sys.platform == "linux"


class _ThreadTimes(NamedTuple):
    """How long a thread has run in all, and how long it has waited for a CPU."""

    cpu_s: float
    delay_s: float


class HangTimer:
    """Times one wait for these processes, which may include this one. Call `elapsed_s` regularly during the wait.

    Attributes:
        busy_s, blocked_s: The CPU time and the other time that have been counted.
    """

    def __init__(self, *pids: int) -> None:
        self.busy_s = self.blocked_s = 0.0
        self._roots = pids
        self._pids = set(pids)
        self._thread = get_native_id()
        self._sampled_s = self._finished_s = monotonic()
        # Most waits end before a sample. Only a thread that times its own work takes the first one late.
        self._is_late = os.getpid() in pids
        self._own = _read_thread_times(self._thread) if self._is_late else _ThreadTimes(0, inf)
        self._cpu_s = {os.getpid(): sum(os.times()[:4])} if self._is_late else {}
        self._idle_s: float | None = None

    def elapsed_s(self) -> float:
        """Return the time that counts toward a limit."""
        if monotonic() - self._finished_s >= SAMPLE_S:
            self._sample()
            self._finished_s = monotonic()
        return self.busy_s + self.blocked_s

    def _sample(self) -> None:
        now_s = monotonic()
        own = _read_thread_times(self._thread)
        interval_s = now_s - self._sampled_s
        used_s = min(self._take_cpu_s(), interval_s)
        self.busy_s += used_s
        is_blocked = self._are_all_blocked() if HAS_THREAD_STATES else self._had_enough_cpu(interval_s, used_s)
        has_unmeasured_child = self._is_late and not self._pids.issubset(self._roots)
        if is_blocked and not has_unmeasured_child:
            # A thread cannot sample its own state, but the kernel records how long it has waited for a CPU.
            delayed_s = max(own.delay_s - self._own.delay_s, 0)
            own_cpu_s = own.cpu_s - self._own.cpu_s
            if 0 < own_cpu_s < used_s:
                delayed_s *= used_s / own_cpu_s
            self.blocked_s += max(interval_s - used_s - delayed_s, 0)
        self._sampled_s = now_s
        self._own = own
        self._is_late = False

    def _take_cpu_s(self) -> float:
        """Return the CPU time since the previous sample, including that of children that have ended."""
        previous = self._cpu_s
        self._cpu_s = {}
        for pid in self._pids:
            with suppress(psutil.Error):
                self._cpu_s[pid] = sum(psutil.Process(pid).cpu_times()[:4])
        return sum(total_s - previous.get(pid, total_s) for pid, total_s in self._cpu_s.items())

    def _find_descendants(self) -> None:
        self._pids = set(self._roots)
        for pid in self._roots:
            with suppress(psutil.Error):
                self._pids.update(child.pid for child in psutil.Process(pid).children(recursive=True))

    def _are_all_blocked(self) -> bool:
        if not all(map(self._is_blocked, self._pids)):
            return False
        self._find_descendants()  # This reads every process of the machine, so it comes last.
        return all(map(self._is_blocked, self._pids))

    def _is_blocked(self, pid: int) -> bool:
        delayed: set[str] = {psutil.STATUS_RUNNING, psutil.STATUS_DISK_SLEEP}
        if pid in self._roots:  # A program may stop its own children.
            delayed |= {psutil.STATUS_STOPPED, psutil.STATUS_TRACING_STOP}
        with suppress(psutil.Error):
            threads = {each.id for each in psutil.Process(pid).threads()} - {self._thread, get_native_id()}
            return not any(psutil.Process(each).status() in delayed for each in threads)
        return True

    def _had_enough_cpu(self, interval_s: float, used_s: float) -> bool:
        self._find_descendants()
        previous_s = self._idle_s
        idle_s = self._idle_s = float(psutil.cpu_times().idle)
        if previous_s is None:
            return False
        return idle_s - previous_s > interval_s / 2 or used_s < BLOCKED_CPU_SHARE_MAX * interval_s


def _read_thread_times(thread: int) -> _ThreadTimes:
    """Return the times of a thread of this process, or zeros if the system does not report them."""
    try:
        with FileIO(f"/proc/self/task/{thread}/schedstat") as file:
            cpu_ns, delay_ns, *_ = file.read(128).split()
    except OSError:
        return _ThreadTimes(0, 0)
    return _ThreadTimes(int(cpu_ns) / 1e9, int(delay_ns) / 1e9)
