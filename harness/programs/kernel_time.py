"""The kernel time mode: virtual time for programs without timers, by asking the kernel if all threads are blocked."""

from __future__ import annotations

import time
from collections.abc import Sequence
from typing import Final

from .child import Launch
from .time_control import TimeController, UncontrolledTime
from .waits import Wait, can_inspect, has_timer_file, waits_of

GO: Final = {"GOMAXPROCS": "1", "GODEBUG": "asyncpreemptoff=1", "GOGC": "off", "GOMEMLIMIT": "256MiB"}
"""Go settings: one goroutine at a time, and no garbage collector (which has timers) until the memory limit."""

PAUSE_MIN_S: Final = 0.0001
PAUSE_MAX_S: Final = 0.005


class KernelTime(TimeController):
    """A step ends when two equal samples in a row show all threads blocked. One sample could miss a handoff."""

    _waits: Sequence[Wait] = ()

    def start(self, launch: Launch) -> None:
        """Start the process and run it until it first blocks."""
        self.child.start(launch, GO)
        if not can_inspect(self.child.pid):
            raise UncontrolledTime("this system does not report what threads wait for")
        self.step(b"")

    def step(self, line: bytes) -> None:
        child, pause_s = self.child, PAUSE_MIN_S
        child.write(line)
        for _ in self._until_timeout():
            time.sleep(pause_s)
            pause_s = min(PAUSE_MAX_S, pause_s * 1.5)
            self._read()
            waits = waits_of(child.pid, self._waits)
            self._waits = waits or self._waits
            if waits and waits == waits_of(child.pid, waits) and not child.wait(0) and not child.write():
                if any(wait.is_timed for wait in waits) or has_timer_file(child.pid):
                    raise UncontrolledTime("it has timers")
                return
        raise self._timeout_error("become idle")
