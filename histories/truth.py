"""The truth value of a result that holds a verdict.

An object is true by default, so `assert stress(Racy)` would pass. If a failing result were false instead,
`assert not result` would take an undecided result for a refuted one. Every result therefore calls `require_upheld` in
its `__bool__`. It is a function because a named tuple cannot have another base class.
Each `__bool__` sets `__tracebackhide__`, so that pytest shows only the user's frames.
"""

from __future__ import annotations

from .text import escape_lines


class RefutedError(AssertionError, TypeError):
    """A refuted verdict or result was used in `assert`, `if` or `bool`. The message begins with the violation."""


class UndecidedError(TypeError):
    """An undecided verdict or result was used in `assert`, `if` or `bool`. The message begins with the reason.

    It is not an `AssertionError`, so that a test that expects a violation does not pass without one.
    """


def require_upheld(verdict: str, *details: str) -> bool:
    """Return True if `verdict` is "upheld", or else raise an error that begins with the lines in `details`."""
    __tracebackhide__ = True
    if verdict == "upheld":
        return True
    message = "\n".join([*filter(None, details), f"the result is {verdict}; to branch on it, compare its verdict"])
    message = escape_lines(message)  # it quotes the user's values, and pytest prints it as it is
    if verdict == "refuted":
        raise RefutedError(message)
    raise UndecidedError(message)
