"""A register: who was seen by whom, in which order that can have been, and where refusals fit in."""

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
    """In nearly linear time, unless values are written again.

    None where it is doubtful who was seen, or a `cas` was refused that only another order explains.
    """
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
