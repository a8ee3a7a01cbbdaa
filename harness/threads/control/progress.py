"""Distinguishes long work from spinning, and spinning from an endless loop.

The reference is the longest operation that ran alone. A thread that takes several times as many steps in one turn is
waiting for another thread, so it yields. If still no operation completes, the run is stalled and is scheduled fairly.
If that does not help either, it hangs. A loop that changes variables may be computing, so it gets more steps first.
"""

from __future__ import annotations

import dis
from collections.abc import Collection
from dataclasses import dataclass, field
from functools import lru_cache
from types import CodeType
from typing import Final

from .clock import DAY_S, Clock
from .points import Place

SPIN_STEPS_MIN: Final = 100
SPIN_FACTOR: Final = 3
STALL_TURNS: Final = 8

LONG_CALL_STEPS: Final = 10_000
"""The length of an operation above which the loops of later runs are sampled; see `long_loops`."""

STEPS_MAX: Final = 200_000
"""The number of steps without a completed operation after which a run hangs."""

COMPUTING_STEPS_MAX: Final = 2_000_000
"""The same limit while a thread is in a loop that changes variables, and does not wait."""

TIMEOUT_STEPS: Final = 10
POLL_STEPS: Final = 500
"""The number of steps that a timed wait, and a poll of real file descriptors, count for."""


@dataclass
class Baseline:
    """What earlier runs have shown about the length of operations.

    Attributes:
        longest: The most steps that an operation took alone.
        endless: The places of loops that have reached `STEPS_MAX`. A run that passes no others is ended sooner.
    """

    longest: int = 0
    endless: set[Place | None] = field(default_factory=set)

    @property
    def spin_steps(self) -> int:
        return max(SPIN_STEPS_MIN, SPIN_FACTOR * self.longest)

    @property
    def has_long_calls(self) -> bool:
        return self.longest > LONG_CALL_STEPS


class Progress:
    """Counts the steps since an operation last completed.

    Attributes:
        is_stalled: Whether there were too many for the operations to be merely working.
        has_yielded: Whether a spinning thread was helped by another, or by a jump of the clock.
        is_computing: Whether, since the run stalled, a thread has spent a whole turn in code that changes variables.
    """

    def __init__(self, baseline: Baseline, spin_steps: int) -> None:
        self._baseline, self._spin_steps = baseline, spin_steps
        self._stall_steps, self._thread = STALL_TURNS * spin_steps, 0
        self.restart()

    def restart(self) -> None:
        self._steps = self._turn_start = self._switched_at = self._end = 0
        self.is_stalled = self.has_yielded = self.is_computing = False
        self._turn_places: set[Place | None] = set()
        self._places: set[Place | None] = set()

    def complete(self, *, is_alone: bool, has_own_thread: bool) -> None:
        """Note that an operation has completed. Its steps since another thread last ran were work, and not spinning."""
        if is_alone and not self.has_yielded:
            self._baseline.longest = max(self._baseline.longest, self._steps)
        elif has_own_thread and not self._end and self._steps - self._switched_at > self._spin_steps:
            self._baseline.longest = max(self._baseline.longest, self._steps - self._switched_at)
        self.restart()

    def step(self, place: Place | None, count: int = 1) -> None:
        self._steps += count
        if self._steps > self._stall_steps:
            self.is_stalled = True
            self._places.add(place)
            self._turn_places.add(place)

    def start_turn(self, thread: int) -> None:
        if thread != self._thread:
            self._thread, self._switched_at = thread, self._steps
        self._turn_start, self._turn_places = self._steps, set()

    def is_spinning(self) -> bool:
        return self._steps - self._turn_start >= self._spin_steps

    def is_endless(self, clock: Clock | None) -> bool:
        """Return whether the run hangs. First, `clock` jumps ahead once, in case a loop waits for a distant deadline."""
        if self._end:
            return self._steps > self._end
        if not self.is_computing and self.is_spinning():
            self.is_computing = _changes_variables(self._turn_places)
        steps_max = COMPUTING_STEPS_MAX if self.is_computing else STEPS_MAX
        if self._steps < 2 * self._stall_steps or (self._steps < steps_max and self._places - self._baseline.endless):
            return False
        self._baseline.endless |= self._places
        if clock is None:
            return True
        clock.advance(DAY_S)
        self._end, self.has_yielded = self._steps + self._stall_steps, True
        return False


def _changes_variables(places: Collection[Place | None]) -> bool:
    """Return whether the code between these places assigns anything. A loop that only reads waits for other threads."""
    offsets: dict[CodeType, list[int]] = {}
    for code, offset in filter(None, places):
        offsets.setdefault(code, []).append(offset)
    return any(min(seen) <= store <= max(seen) for code, seen in offsets.items() for store in _find_stores(code))


@lru_cache(maxsize=100)
def _find_stores(code: CodeType) -> list[int]:
    return [each.offset for each in dis.get_instructions(code) if "STORE_" in each.opname]
