"""What the scheduler records about one run."""

from __future__ import annotations

import sys
from dataclasses import dataclass, field
from itertools import pairwise
from typing import NamedTuple

from ..plan import Switch
from .choices import Choice
from .points import Place, application_place


class TraceStep(NamedTuple):
    """One step of an interleaving.

    Attributes:
        actor: The thread, task or callback, such as `thread 1`.
        kind: `point` if it executes the instruction at `place`; `preempted`, `stalls`, `waits`, `sleeps` or `awaits` if
            it stops there; `loop stalls` while it is suspended; `invokes`, `completes` or `cancelled` for an operation.
        place: The location in the user's code, or None.
        operation: The index of the operation in the plan, for the last three kinds.
        caller: The innermost location in the user's own files, which differs from `place` inside a library.
    """

    actor: str
    kind: str
    place: Place | None = None
    operation: int | None = None
    caller: Place | None = None


class Stall(NamedTuple):
    """Time that passed during a preemption or an `await`: the logical time, the clock before it, and its length."""

    at: int
    start_us: int
    duration_s: float


@dataclass
class RunLog:
    """The schedule of a run, and what happened outside its operations.

    Attributes:
        steps: Every step, or None if they are not recorded.
        switches, choices: The moves that the script made, and the choice at which it made each.
        stalls: The stalls of those moves.
        has_timeout_after_stall: Whether a timer of the event loop ended a wait after one of them.
        errors: The exceptions that no operation received, each with its source: `thread`, `task` or `callback`.
        assertions: The failed assertions in the object's code, including those that it caught.
        late_assertions: The assertions that do not count, because they failed only in the final jump of the clock.
        external_block: Where a thread blocked outside the scheduler's control, or "".
        locked_at: For each operation, the logical time at which it last acquired a lock.
        points: The number of switch points passed.
        is_sampled: Whether some iterations of a long loop had no switch points.
    """

    steps: list[TraceStep] | None = None
    switches: list[Switch] = field(default_factory=list)
    choices: list[Choice] = field(default_factory=list)
    stalls: list[Stall] = field(default_factory=list)
    has_timeout_after_stall: bool = False
    errors: list[tuple[str, BaseException]] = field(default_factory=list)
    assertions: list[AssertionError] = field(default_factory=list)
    late_assertions: list[AssertionError] = field(default_factory=list)
    external_block: str = ""
    locked_at: dict[int, int] = field(default_factory=dict)
    points: int = 0
    is_sampled: bool = False
    _time: int = 0

    def tick(self) -> int:
        """Return the next logical time."""
        self._time += 1
        return self._time

    def note_lock(self, operation: int) -> None:
        self.locked_at[operation] = self.tick()

    def has_wait_or_loop(self) -> bool:
        """Return whether a thread or task waits, sleeps or jumps backward in the recorded steps."""
        steps = self.steps or []
        return any(step.kind in {"waits", "sleeps", "awaits"} for step in steps) or any(
            one.actor == other.actor and one.place[0] is other.place[0] and other.place[1] < one.place[1]
            for one, other in pairwise(steps)
            if one.place and other.place
        )

    def trace(self, actor: str, kind: str, place: Place | None = None, operation: int | None = None) -> None:
        self.points += kind == "point"
        if self.steps is not None:
            caller = application_place(sys._getframe())  # noqa: SLF001  # the current frame
            self.steps.append(TraceStep(actor, kind, place, operation, caller))
