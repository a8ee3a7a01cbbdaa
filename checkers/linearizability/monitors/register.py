"""Linearizability monitor for a register with read, write, swap and compare-and-set.

Matches reads with writes and orders them (`unique_writes`, or `duplicate_writes` if values repeat), then inserts the
failed compare-and-set operations (`failed_cas`). Leaves the history undecided if the matching is too ambiguous, or if a
failed `cas` fits only into a different order.

Cost: nearly linear time if written values are unique.
"""

from __future__ import annotations

from typing import Final

from .operations import Core, Encoding, Linearization, Operations, OpKind
from .register_ops import CAS, READ, SWAP, WRITE, has_invalid_result
lazy from . import duplicate_writes
lazy from .failed_cas import insert_failed_cas
lazy from .unique_writes import UniqueWrites, WriteConflict

METHOD: Final = "matching reads with writes"
OP_KINDS: Final = {
    "read": OpKind(READ, result=Encoding.VALUE),
    "write": OpKind(WRITE, Encoding.VALUE),
    "clear": OpKind(WRITE),
    "cas": OpKind(CAS, Encoding.PAIR, Encoding.BOOLEAN),
    "swap": OpKind(SWAP, Encoding.VALUE, Encoding.VALUE),
}


def decide(operations: Operations) -> Linearization | Core | None:
    invalid = next((each for each in range(len(operations)) if has_invalid_result(operations, each)), None)
    if invalid is not None:
        return Core([invalid])
    values = UniqueWrites(operations)
    if not values.are_unique():
        return duplicate_writes.decide(operations)
    try:
        order = insert_failed_cas(operations, values.order())
    except WriteConflict as problem:
        return Core(sorted(values.with_failed_cas(set(problem.operations))))
    return None if order is None else Linearization(order)
