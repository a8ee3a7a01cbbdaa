"""Adds stalls to the schedule of a script. In a stall, time passes while a thread is preempted."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from msgspec.structs import replace

from ....impl.node import Rng
from ..control.choices import Choice, Move, Script
from ..durations import draw_duration

STALL_COUNTS: Final = (0, 1, 2, 4)
"""The limits on the number of stalls in a run, which are equally likely."""


def draw_stalls(script: Script, rng: Rng, hints: Sequence[float]) -> Script:
    """Return a script that stalls at some of its preemptions."""
    count = rng.choice(STALL_COUNTS)

    def stalling(choice: Choice) -> Move | None:
        nonlocal count
        move = script(choice)
        if move is None or not (count and choice.can_stall and rng.below(4) < 3):
            return move
        count -= 1
        return replace(move, stall_s=draw_duration(rng, hints))

    return stalling


def repeat_stalls(script: Script, stalls_s: Sequence[float]) -> Script:
    """Return a script that stalls for these durations, one at each of its first preemptions inside a call."""
    remaining = iter(stalls_s)

    def stalling(choice: Choice) -> Move | None:
        move = script(choice)
        return move if move is None or choice.point is None else replace(move, stall_s=next(remaining, 0))

    return stalling if any(stalls_s) else script
