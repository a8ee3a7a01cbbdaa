"""The virtual clock of a run."""

from __future__ import annotations

from collections.abc import Iterator
from math import ceil
from time import monotonic_ns, time_ns
from typing import Final

from ..plan import ClockStart

MONOTONIC_START_NS: Final = 2**26 * 10**9
WALL_START_NS: Final = 2 * 10**18
"""The first readings of a run that starts in the future."""

DAY_S: Final = 86_400
DURATION_MAX_S: Final = 10**9

BUSY_READS: Final = 200
"""The number of readings without a completed operation after which each takes a millisecond, to end a busy wait."""


def duration_us(duration_s: float) -> int:
    """Return the length of a wait. Like a real one, it is slightly longer than requested."""
    return ceil(min(duration_s, DURATION_MAX_S) * 1e6) + 1 if duration_s > 0 else 0


def first_readings(*, is_frozen: bool) -> dict[ClockStart, tuple[int, int | None]]:
    """Return the monotonic and the wall time of each start. A wall time of None is the real time of each run."""
    return {
        "future": (MONOTONIC_START_NS, WALL_START_NS if is_frozen else None),
        "now": (monotonic_ns(), time_ns()),
    }


class Clock:
    """A clock that advances when threads sleep or time out.

    Attributes:
        is_frozen: Whether readings are free, so that results that contain them can be compared between runs.
            Otherwise each reading takes a microsecond.
        now_us: The time since the start of the run.
        reads: The number of readings since an operation last completed.
        is_used: Whether the object has read the clock or set a timer.
        is_called: Whether its own code, or a library, has called a clock function.
        readings: For each thread or task, by name, the times that its current operation has read.
        replayed: For a thread or task, the times to which its next readings set the clock.
        hides_stalls: Whether an operation that has read the clock before a stall does not see that time pass.
    """

    def __init__(self, monotonic_start_ns: int, wall_start_ns: int | None, *, is_frozen: bool) -> None:
        self.is_frozen, self.is_used, self.is_called = is_frozen, False, False
        self.hides_stalls = False
        self.now_us = self.reads = 0
        self._hidden_us: dict[str, int] = {}
        self.readings: dict[str, list[int]] = {}
        self.replayed: dict[str, Iterator[int]] = {}
        self.monotonic_start_ns, self._wall_start_ns = monotonic_start_ns, wall_start_ns or time_ns()

    def advance(self, duration_s: float) -> None:
        self.now_us += duration_us(duration_s)

    def stall(self, duration_s: float) -> None:
        """Advance in the middle of the operations that are in progress."""
        self.advance(duration_s)
        for reader, readings in self.readings.items():
            if readings and self.hides_stalls:
                self._hidden_us[reader] = self._hidden_us.get(reader, 0) + duration_us(duration_s)

    def hidden_s(self, reader: str) -> float:
        """Return the length of the stalls that the reader's current operation does not see."""
        return self._hidden_us.get(reader, 0) / 1e6

    def end_operation(self, reader: str) -> None:
        self.reads = 0
        for each in (self.readings, self.replayed, self._hidden_us):
            each.pop(reader, None)

    def monotonic_ns(self, reader: str) -> int:
        return self.monotonic_start_ns + self._read_ns(reader)

    def wall_ns(self, reader: str) -> int:
        return self._wall_start_ns + self._read_ns(reader)

    def _read_ns(self, reader: str) -> int:
        self.reads, self.is_used = self.reads + 1, True
        self.now_us += 1_000 if self.reads > BUSY_READS else 0 if self.is_frozen else 1
        self.note_reading(reader)
        return (self.now_us - self._hidden_us.get(reader, 0)) * 1_000

    def note_reading(self, reader: str) -> None:
        if reader in self.replayed:
            self.now_us = next(self.replayed[reader], self.now_us)
        if reader in self.readings:
            self.readings[reader].append(self.now_us - self._hidden_us.get(reader, 0))
