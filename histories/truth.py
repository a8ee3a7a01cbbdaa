"""The truth value of a result that holds a verdict.

An object is true by default, so `assert stress(Racy)` would pass. If a failing result were false instead,
`assert not result` would take an undecided result for a refuted one. Every result therefore calls `require_upheld` in
its `__bool__`. It is a function because a named tuple cannot have another base class.
"""

from __future__ import annotations


def require_upheld(verdict: str, *details: str) -> bool:
    """Return True if `verdict` is "upheld".

    Raises:
        TypeError: It is any other verdict. The message names it, and ends with the lines in `details`.
    """
    if verdict == "upheld":
        return True
    headline = f"the result is {verdict}, and only an upheld result has a truth value; to branch, compare its verdict"
    raise TypeError("\n".join([headline, *filter(None, details)]))
