"""The process of one start of a Go node with goroutines. `sim/driver.go` is the other end of its pipes."""

from __future__ import annotations

import os
import re
import signal
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from ....impl.node import Clock
from ....platforms.watchdog import HangTimer
from ...randomness import SeededRng, stream
from ..child import EXIT_TIMEOUT_S, Launch
from ..lines import WAIT_MAX_S, ErrorLog, LineProcess
from .tracebacks import Traceback, find_traceback
from .virtual_time import ENVIRONMENT

STALL_PERCENTAGES: Final = (0, 0, 25, 75)
"""The shares of its messages at which a node stalls. Each start draws one."""

MANUAL_COLLECTION: Final = {"GOGC": "off", "GOMEMLIMIT": "512MiB"}
"""The runtime collects garbage only between steps, unless the heap reaches this size."""

IDLE_ANSWER: Final = re.compile(rb'\{"wake_after_ns":(\d+),"ok":\[\]\}\n')
IDLE_ANSWER_BYTES_MAX: Final = 64


class NodeProcess(LineProcess):
    """A process on the runtime `NODE` of `overlay`.

    Args:
        wall_offset_ns: What to add to the simulator's wall clock.

    Attributes:
        address: The node's address.
        monotonic_ns: Its clock at the latest step.
        due_ns: The reading of that clock at which the simulator will wake it, or None.
        held: The events for its next step.
        is_hung: Whether a wake-up has exceeded `timeout_s`.
    """

    def __init__(self, seed: int, timeout_s: float, address: str = "", wall_offset_ns: int = 0) -> None:
        super().__init__()
        self.address = address
        self._wall_offset_ns = wall_offset_ns
        self.log = ErrorLog()
        self.closing.callback(self.log.close)
        self.monotonic_ns = self._wall_ns = 0
        self.due_ns: int | None = None
        self.held: list[bytes] = []
        self._timeout_s, self.is_hung = timeout_s, False
        self._seed, self._rng = seed, SeededRng(stream(seed, "stalls"))
        self._stall_percentage = self._rng.choice(STALL_PERCENTAGES)

    def launch(self, command: Sequence[str], folder: Path) -> None:
        launch = Launch(command=command, folder=folder, log=self.log.writer, seed=self._seed, environment=ENVIRONMENT)
        self.start(launch, MANUAL_COLLECTION)

    def stalls(self) -> bool:
        """Decide whether to hold a message that has just arrived."""
        return bool(self.held) or self._rng.happens(self._stall_percentage, 100)

    def send(self, events: Sequence[bytes]) -> None:
        """Send a line with the clocks and these events. The runtime turns the comma after the clocks into a brace."""
        rest = b"," + b"\t".join(events)[1:] if events else b"}"
        self.write(b'{"monotonic_ns":%d,"wall_ns":%d%b\n' % (self.monotonic_ns, self._wall_ns, rest))

    def begin_step(self, monotonic_ns: int, wall_ns: int) -> None:
        """Set the clocks, and send the held events."""
        self.monotonic_ns, self._wall_ns = monotonic_ns, wall_ns + self._wall_offset_ns
        self.send(self.held)
        self.held.clear()

    def wake(self, clock: Clock) -> int | None:
        """Begin the step that is due. If the node only goes back to sleep, return for how long.

        Otherwise return None, and leave the answer to `exchange`. This is the most frequent step of code that polls.
        """
        had_events = bool(self.held)
        now_ns = max(clock.monotonic_ns(), self.due_ns or 0)  # a drifting clock rounds delays down
        self.due_ns = None
        self.begin_step(now_ns, clock.wall_ns())
        if had_events:
            return None
        self.is_hung = not self._wait_for_output()
        chunk = self.output.read(IDLE_ANSWER_BYTES_MAX) or b""  # a short answer arrives in one piece
        if idle := IDLE_ANSWER.fullmatch(chunk):
            delay_ns = int(idle[1])
            self.due_ns = now_ns + delay_ns
            return delay_ns
        self._unread += chunk
        return None

    def _wait_for_output(self) -> bool:
        """Return True when there is output, or False if the process hangs."""
        timer = None
        while not self._selector.select(WAIT_MAX_S):
            timer = timer or HangTimer(self.pid)
            if timer.elapsed_s() >= self._timeout_s:
                return False
        return True

    def read_errors(self) -> str:
        """Return the end of its standard error."""
        return self.log.read_tail(0).decode(errors="replace")

    def interrupt(self) -> Traceback | None:
        """End a process that hangs, and return where it was. Its standard error is discarded."""
        if sys.platform != "win32":
            os.kill(self.pid, signal.SIGQUIT)  # Go prints the stacks, beginning with that of the running goroutine
        self.wait_for_exit(EXIT_TIMEOUT_S)
        traceback = find_traceback(self.read_errors())
        self.log.clear()
        return traceback
