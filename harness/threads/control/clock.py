"""The virtual clock of a run."""

from __future__ import annotations

from collections.abc import Iterator
from math import ceil
from time import time_ns
from typing import Final

MONOTONIC_START_NS: Final = 2**26 * 10**9
WALL_START_NS: Final = 2 * 10**18
"""The first readings. They are later than a real reading that a module took when it was imported."""

DAY_S: Final = 86_400
DURATION_MAX_S: Final = 10**9

BUSY_READS: Final = 200
"""The number of readings without a completed operation after which each takes a millisecond, to end a busy wait."""


def duration_us(duration_s: float) -> int:
    """Return the length of a wait. Like a real one, it is slightly longer than requested."""
    return ceil(min(duration_s, DURATION_MAX_S) * 1e6) + 1 if duration_s > 0 else 0


class Clock:
    """A clock that advances when threads sleep or time out.

    Attributes:
        is_frozen: Whether readings are free and start at a fixed date, so that results that contain them can be
            compared between runs. Otherwise the date is real, and each reading takes a microsecond.
        now_us: The time since the start of the run.
        reads: The number of readings since an operation last completed.
        is_used: Whether the object has read the clock or set a timer.
        is_called: Whether its own code, or a library, has called a clock function.
        readings: For each thread or task, by name, the times that its current operation has read.
        replayed: For a thread or task, the times to which its next readings set the clock.
    """

    def __init__(self, *, is_frozen: bool) -> None:
        self.is_frozen, self.is_used, self.is_called = is_frozen, False, False
        self.now_us = self.reads = 0
        self.readings: dict[str, list[int]] = {}
        self.replayed: dict[str, Iterator[int]] = {}
        self._wall_start_ns = WALL_START_NS if is_frozen else time_ns()

    def advance(self, duration_s: float) -> None:
        self.now_us += duration_us(duration_s)

    def monotonic_ns(self, reader: str) -> int:
        return MONOTONIC_START_NS + self._read_ns(reader)

    def wall_ns(self, reader: str) -> int:
        return self._wall_start_ns + self._read_ns(reader)

    def _read_ns(self, reader: str) -> int:
        self.reads, self.is_used = self.reads + 1, True
        self.now_us += 1_000 if self.reads > BUSY_READS else 0 if self.is_frozen else 1
        self.note_reading(reader)
        return self.now_us * 1_000

    def note_reading(self, reader: str) -> None:
        if reader in self.replayed:
            self.now_us = next(self.replayed[reader], self.now_us)
        if reader in self.readings:
            self.readings[reader].append(self.now_us)
