"""Shrinks a refuted set of items to a minimal one."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import TypeVar

Thing = TypeVar("Thing")


def least(things: Sequence[Thing], is_refused: Callable[[Sequence[Thing]], bool]) -> list[Thing]:
    """Return a minimal subset of `items` that is still refuted. Every superset of a refuted set must be refuted.

    Tries contiguous halves first, because conflicting items are usually close together.
    """
    left: Sequence[Thing] | None = things
    while left is not None:
        things, left = left, next((half for half in _halves(left) if is_refused(half)), None)
    core: list[Thing] = []
    while things and not is_refused(core):
        too_few, enough = 0, len(things)
        while too_few + 1 < enough:
            count = (too_few + enough) // 2
            if is_refused([*core, *things[:count]]):
                enough = count
            else:
                too_few = count
        core.append(things[enough - 1])
        things = things[: enough - 1]
    return core


def _halves(things: Sequence[Thing]) -> list[Sequence[Thing]]:
    half = (len(things) + 1) // 2
    starts = (len(things) * quarter // 4 for quarter in range(3))
    return [things[start : start + half] for start in starts] if half < len(things) else []
