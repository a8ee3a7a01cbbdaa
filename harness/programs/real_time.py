"""Real time: programs run as they like, and the simulator waits for the clock."""

from __future__ import annotations

import time
from collections.abc import Callable
from typing import Final

from ...impl.node import MS, SECOND, Clock
from .governor import GLANCE_S, Governor

LOOK_NS: Final = MS
"""So often the output of each program is read."""

LAG_MAX_NS: Final = 10 * MS
"""No more than this is made up for when the simulator was held up: programs would get less time than they are due."""


class Pace:
    """Keeps the virtual time of a run from going faster than the clock."""

    def __init__(self, now: Callable[[], int]) -> None:
        self._now, self._origin_ns = now, time.monotonic_ns()

    def keep(self) -> None:
        """Wait until it is as late as the simulator says."""
        early_ns = self._origin_ns + self._now() - time.monotonic_ns()
        if early_ns > 0:
            time.sleep(early_ns / SECOND)
        else:
            self._origin_ns += max(0, -early_ns - LAG_MAX_NS)


class Paced(Governor):
    """Nobody knows when it is done. The run stands still until its first word, since starting may take long."""

    def __init__(self, clock: Clock, patience_s: float, pace: Pace, *, takes_offer: bool) -> None:
        super().__init__(clock, patience_s, takes_offer=takes_offer)
        self._pace, self._is_starting = pace, True

    def step(self, line: bytes) -> int:
        """Take what it has printed by now."""
        self._pace.keep()
        self.child.write(line)
        if self._is_starting:
            self._is_starting = False
            any(self.child.wait(GLANCE_S) for _ in self._patiently())
        self._read()
        return LOOK_NS - self._clock.monotonic_ns() % LOOK_NS
