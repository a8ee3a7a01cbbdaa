"""Ids that are given out once: `take` answers a new one. Those that never heard an id may have got none."""

from __future__ import annotations

from typing import Final

from .operations import Core, Deed, Linearization, Operations, Told

METHOD: Final = "the ids that were given out"
DEEDS: Final = {"take": Deed(0, answer=Told.VALUE)}


def decide(operations: Operations) -> Linearization | Core:
    """In time linear in the operations."""
    told = [each for each in range(len(operations)) if not operations.is_pending(each)]
    owner: dict[int, int] = {}
    for each in told:
        before = owner.setdefault(operations.answer[each], each)
        if before != each:
            return Core([before, each])
    return Linearization(told)
