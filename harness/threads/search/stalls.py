"""Adds stalls to the schedule of a script. In a stall, time passes during a preemption or an `await`."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Final

from msgspec.structs import replace

from ...randomness import SeededRng
from ..control.choices import Choice, Move, Script
from ..durations import draw_duration
from .strategies import TASK_CHOICES

STALL_COUNTS: Final = (0, 1, 2, 4)
"""The limits on the number of stalls in a run, which are equally likely."""

AWAITS_PER_STALL: Final = 4
"""The mean number of chances to stall the event loop for each one that is taken."""


def draw_stalls(script: Script, rng: SeededRng, hints: Sequence[float]) -> Script:
    """Return a script that stalls at some of its preemptions, or between the callbacks of tasks."""
    count = rng.choice(STALL_COUNTS)

    def stalling(choice: Choice) -> Move | None:
        nonlocal count
        move = script(choice)
        if move is None or not (count and choice.can_stall and rng.below(4) < 3):
            return move
        count -= 1
        return replace(move, stall_s=draw_duration(rng, hints))

    # A stall of the loop overlaps every suspended call, so each one multiplies the sequential orders to try.
    loop_count = (count + 1) // 2
    return stall_loop(stalling, rng, (draw_duration(rng, hints) for _ in range(loop_count)))


def stall_loop(script: Script, rng: SeededRng, stalls_s: Iterable[float]) -> Script:
    """Return a script that stalls the event loop for these durations, at random choices.

    Before some stalls, the calls in progress run alone. Otherwise the other tasks would usually have made all their
    calls before a late `await` is reached.
    """
    remaining = filter(None, stalls_s)
    stall_s: float = 0
    runs_alone = False

    def stalling(choice: Choice) -> Move | None:
        nonlocal stall_s, runs_alone
        move = script(choice)
        if choice.can_stall_loop and not stall_s:
            stall_s = next(remaining, 0)
            runs_alone = rng.happens(1, 2)
        if not stall_s or choice.kind not in TASK_CHOICES:
            return move
        if choice.can_stall_loop and (runs_alone or move is None) and rng.happens(1, AWAITS_PER_STALL):
            move = Move(0, "stall", stall_s)
            stall_s = 0
        elif runs_alone:
            move = Move(0, "wait") if choice.kind == "idle" else None
        return move

    return stalling


def repeat_stalls(script: Script, stalls_s: Sequence[float]) -> Script:
    """Return a script that stalls for these durations, one at each of its first preemptions inside a call."""
    remaining = iter(stalls_s)

    def stalling(choice: Choice) -> Move | None:
        move = script(choice)
        return move if move is None or choice.point is None else replace(move, stall_s=next(remaining, 0))

    return stalling if any(stalls_s) else script
