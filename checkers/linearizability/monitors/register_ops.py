"""Register operations: `read` returns the value, `write` sets it, `swap` does both, `cas` is compare-and-set."""

from __future__ import annotations

from typing import Final

from .operations import NULL, UNKNOWN, Operations

READ, WRITE, CAS, SWAP = range(4)

_RESULT_MAX: Final = (UNKNOWN, NULL, 1, UNKNOWN)


def written_value(operations: Operations, each: int) -> int | None:
    """Return the value that an operation writes if it takes effect, or None if it leaves the register unchanged."""
    first, second = operations.first[each], operations.second[each]
    match operations.kind[each]:
        case 1 | 3:  # WRITE, SWAP
            return first
        case 2 if operations.result[each] and first != second:  # CAS
            return second
    return None


def observed_value(operations: Operations, each: int) -> int | None:
    """Return the value that an operation found in the register, or None if that is unknown."""
    kind = operations.kind[each]
    if kind == CAS:
        return operations.first[each] if operations.result[each] else None
    return None if kind == WRITE or operations.is_pending(each) else operations.result[each]


def has_invalid_result(operations: Operations, each: int) -> bool:
    """Return whether an operation has a result that its kind can never return."""
    return not operations.is_pending(each) and operations.result[each] > _RESULT_MAX[operations.kind[each]]
