"""Which errors of a failed compare-and-set say that it saw another value than it was told to replace."""

from __future__ import annotations

from typing import Final

from ..values import Value

_WORDS: Final = frozenset(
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
"""Maelstrom's numbers of `key-does-not-exist` and `precondition-failed`."""


def is_mismatch(error: Value) -> bool:
    """Whether it is such an error, by itself or with a text beside it; none at all is one, too, which some call false or 0."""
    if isinstance(error, tuple):
        error = error[0] if error else None
    if isinstance(error, str):
        return error.lower().replace("_", "-").replace(" ", "-") in _WORDS
    return not error or (type(error) is int and error in _CODES)
