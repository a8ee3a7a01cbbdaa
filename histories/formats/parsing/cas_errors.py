"""Recognition of the compare-and-set errors that mean that the current value differed from the expected one."""

from __future__ import annotations

from typing import Final

from ...values import Value

_MISMATCH_ERRORS: Final = frozenset(
    {
        "cas-failed",
        "compare-failed",
        "did-not-succeed",
        "key-does-not-exist",
        "mismatch",
        "not-found",
        "precondition-failed",
    }
)
_CODES: Final = frozenset({20, 22})
"""Maelstrom's error codes for `key-does-not-exist` and `precondition-failed`."""


def is_mismatch(error: Value) -> bool:
    """Return whether `error`, or its first element, indicates a mismatch. No error (null, false or 0) counts as one."""
    if isinstance(error, tuple):
        error = error[0] if error else None
    if isinstance(error, str):
        return error.lower().replace("_", "-").replace(" ", "-") in _MISMATCH_ERRORS
    return not error or (type(error) is int and error in _CODES)
