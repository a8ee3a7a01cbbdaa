"""Shrinks a refuted set of items to a minimal one."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import TypeVar

Item = TypeVar("Item")


def minimal_core(items: Sequence[Item], is_refuted: Callable[[Sequence[Item]], bool]) -> list[Item]:
    """Return a minimal subset of `items` that is still refuted. Every superset of a refuted set must be refuted.

    Tries contiguous halves first, because conflicting items are usually close together.
    """
    smaller: Sequence[Item] | None = items
    while smaller is not None:
        items, smaller = smaller, next((half for half in _halves(smaller) if is_refuted(half)), None)
    core: list[Item] = []
    while items and not is_refuted(core):
        too_few, enough = 0, len(items)
        while too_few + 1 < enough:
            count = (too_few + enough) // 2
            if is_refuted([*core, *items[:count]]):
                enough = count
            else:
                too_few = count
        core.append(items[enough - 1])
        items = items[: enough - 1]
    return core


def _halves(items: Sequence[Item]) -> list[Sequence[Item]]:
    half = (len(items) + 1) // 2
    starts = (len(items) * quarter // 4 for quarter in range(3))
    return [items[start : start + half] for start in starts] if half < len(items) else []
