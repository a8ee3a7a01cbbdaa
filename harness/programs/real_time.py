"""The real time mode: programs run freely, and the simulator keeps pace with the system clock."""

from __future__ import annotations

import time
from collections.abc import Callable
from typing import Final

from ...impl.node import MS, SECOND, Clock
from .time_control import POLL_INTERVAL_S, TimeController

POLL_INTERVAL_NS: Final = MS
"""The interval at which each program's output is polled."""

LAG_MAX_NS: Final = 10 * MS
"""The most that virtual time may lag the system clock. Any excess is dropped, because catching up would starve the programs."""


class Pace:
    """Prevents virtual time from running ahead of the system clock."""

    def __init__(self, now: Callable[[], int]) -> None:
        self._now, self._origin_ns = now, time.monotonic_ns()

    def keep(self) -> None:
        """Sleep until the system clock reaches the virtual time."""
        early_ns = self._origin_ns + self._now() - time.monotonic_ns()
        if early_ns > 0:
            time.sleep(early_ns / SECOND)
        else:
            self._origin_ns += max(0, -early_ns - LAG_MAX_NS)


class RealTime(TimeController):
    """Polls a program in real time. The run waits for its first output, because starting may be slow."""

    def __init__(self, clock: Clock, timeout_s: float, pace: Pace, *, prefers_cooperative: bool) -> None:
        super().__init__(clock, timeout_s, prefers_cooperative=prefers_cooperative)
        self._pace, self._is_starting = pace, True

    def step(self, line: bytes) -> int:
        self._pace.keep()
        self.child.write(line)
        if self._is_starting:
            self._is_starting = False
            any(self.child.wait(POLL_INTERVAL_S) for _ in self._until_timeout())
        self._read()
        return POLL_INTERVAL_NS - self._clock.monotonic_ns() % POLL_INTERVAL_NS
