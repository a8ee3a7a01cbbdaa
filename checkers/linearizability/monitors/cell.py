"""Register operations: `read` returns the value, `write` sets it, `swap` does both, `cas` is compare-and-set."""

from __future__ import annotations

from typing import Final

from .operations import NULL, UNTOLD, Operations

READ, WRITE, CAS, SWAP = range(4)

_MOST: Final = (UNTOLD, NULL, 1, UNTOLD)


def left(operations: Operations, each: int) -> int | None:
    """Return the value that an operation writes if it takes effect, or None if it leaves the register unchanged."""
    first, second = operations.first[each], operations.second[each]
    match operations.deed[each]:
        case 1 | 3:  # WRITE, SWAP
            return first
        case 2 if operations.answer[each] and first != second:  # CAS
            return second
    return None


def found(operations: Operations, each: int) -> int | None:
    """Return the value that an operation found in the register, or None if that is unknown."""
    deed = operations.deed[each]
    if deed == CAS:
        return operations.first[each] if operations.answer[each] else None
    return None if deed == WRITE or operations.is_pending(each) else operations.answer[each]


def is_absurd(operations: Operations, each: int) -> bool:
    """Return whether an operation has a result that its kind can never return."""
    return not operations.is_pending(each) and operations.answer[each] > _MOST[operations.deed[each]]
