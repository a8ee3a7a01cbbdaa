"""Linearizability monitor for an id generator: each `take` must return a new id. Pending takes are ignored.

Cost: linear time.
"""

from __future__ import annotations

from typing import Final

from .operations import Core, Encoding, Linearization, Operations, OpKind

METHOD: Final = "the issued ids"
OP_KINDS: Final = {"take": OpKind(0, result=Encoding.VALUE)}


def decide(operations: Operations) -> Linearization | Core:
    completed = [each for each in range(len(operations)) if not operations.is_pending(each)]
    owner: dict[int, int] = {}
    for each in completed:
        before = owner.setdefault(operations.result[each], each)
        if before != each:
            return Core([before, each])
    return Linearization(completed)
