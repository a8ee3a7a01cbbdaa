"""Linearizability monitor for an id generator: each `take` must return a new id. Pending takes are ignored.

Cost: linear time.
"""

from __future__ import annotations

from typing import Final

from .operations import Core, Deed, Linearization, Operations, Told

METHOD: Final = "the issued ids"
DEEDS: Final = {"take": Deed(0, answer=Told.VALUE)}


def decide(operations: Operations) -> Linearization | Core:
    told = [each for each in range(len(operations)) if not operations.is_pending(each)]
    owner: dict[int, int] = {}
    for each in told:
        before = owner.setdefault(operations.answer[each], each)
        if before != each:
            return Core([before, each])
    return Linearization(told)
