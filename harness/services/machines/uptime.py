"""The origin of a machine's monotonic clock, which Linux sets at each boot."""

from __future__ import annotations

from typing import Final

from ....impl.node import SECOND
from ...plan import Plan
from ...randomness import SeededRng, stream
from ..runtime.core.link import UPTIME_MIN_NS

REBOOTED_UPTIME_MAX_NS: Final = 2 * UPTIME_MIN_NS
FIRST_UPTIME_MAX_NS: Final = 24 * 3600 * SECOND


class Uptime:
    """What a machine adds to the simulator's monotonic clock. It outlasts the machine's processes.

    A machine has been up for longer at the start of a run than after a reboot, so its first reboot sets the clock back.
    """

    def __init__(self, plan: Plan, machine: str) -> None:
        self._rng = SeededRng(stream(plan.seed, "uptime", machine))
        self._is_down = False
        self._offset_ns = self._rng.between(REBOOTED_UPTIME_MAX_NS, FIRST_UPTIME_MAX_NS)

    def halt(self) -> None:
        self._is_down = True

    def start_process(self, now_ns: int) -> int:
        """Boot the machine if it has halted, and return the offset for a process that starts now."""
        if self._is_down:
            self._offset_ns = self._rng.between(UPTIME_MIN_NS, REBOOTED_UPTIME_MAX_NS) - now_ns
        self._is_down = False
        return self._offset_ns
