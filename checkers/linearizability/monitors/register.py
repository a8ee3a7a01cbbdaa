"""Linearizability monitor for a register with read, write, swap and compare-and-set.

Matches reads with writes and orders them (`unique_writes`, or `duplicate_writes` if values repeat), then inserts the
failed compare-and-set operations (`failed_cas`). Leaves the history undecided if the matching is too ambiguous, or if a
failed `cas` fits only into a different order.

Cost: nearly linear time if written values are unique.
"""

from __future__ import annotations

from typing import Final

from . import rewrites
from .cell import CAS, READ, SWAP, WRITE, is_absurd
from .operations import Core, Deed, Linearization, Operations, Told
from .refusals import placed
from .written_once import Impossible, UniqueWrites

METHOD: Final = "matching reads with writes"
DEEDS: Final = {
    "read": Deed(READ, answer=Told.VALUE),
    "write": Deed(WRITE, Told.VALUE),
    "clear": Deed(WRITE),
    "cas": Deed(CAS, Told.PAIR, Told.YES),
    "swap": Deed(SWAP, Told.VALUE, Told.VALUE),
}


def decide(operations: Operations) -> Linearization | Core | None:
    absurd = next((each for each in range(len(operations)) if is_absurd(operations, each)), None)
    if absurd is not None:
        return Core([absurd])
    values = UniqueWrites(operations)
    if not values.are_unique():
        return rewrites.decide(operations)
    try:
        order = placed(operations, values.order())
    except Impossible as problem:
        return Core(sorted(values.with_refused(set(problem.operations))))
    return None if order is None else Linearization(order)
