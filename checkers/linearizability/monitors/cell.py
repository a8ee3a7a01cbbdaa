"""A cell: `read` answers its value, `write` replaces it, `swap` does both, and `cas` replaces it if it is what was expected."""

from __future__ import annotations

from typing import Final

from .operations import NULL, UNTOLD, Operations

READ, WRITE, CAS, SWAP = range(4)

_MOST: Final = (UNTOLD, NULL, 1, UNTOLD)


def left(operations: Operations, each: int) -> int | None:
    """The value that an operation left, if it took effect; None for one that leaves what is there."""
    first, second = operations.first[each], operations.second[each]
    match operations.deed[each]:
        case 1 | 3:  # WRITE, SWAP
            return first
        case 2 if operations.answer[each] and first != second:  # CAS
            return second
    return None


def found(operations: Operations, each: int) -> int | None:
    """The value that an operation found, as far as it is known."""
    deed = operations.deed[each]
    if deed == CAS:
        return operations.first[each] if operations.answer[each] else None
    return None if deed == WRITE or operations.is_pending(each) else operations.answer[each]


def is_absurd(operations: Operations, each: int) -> bool:
    """Whether no cell ever answers so."""
    return not operations.is_pending(each) and operations.answer[each] > _MOST[operations.deed[each]]
