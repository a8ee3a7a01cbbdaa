"""Reads the signatures of the user's functions, whose annotations may name things that exist only for a type checker."""

from __future__ import annotations

import inspect
from annotationlib import Format
from collections.abc import Callable
from typing import Any


def signature_of(function: Callable[..., Any], *, follow_wrapped: bool = True) -> inspect.Signature:
    """Return `inspect.signature(function)`, without its `NameError` for an undefined name in an annotation."""
    return inspect.signature(function, follow_wrapped=follow_wrapped, annotation_format=Format.FORWARDREF)


def accepts_arguments(
    function: Callable[..., Any], count: int, *, follow_wrapped: bool = True, if_unknown: bool = False
) -> bool:
    """Return whether `function` can be called with this number of positional arguments.

    Some built-in functions have no signature. The answer for them is `if_unknown`.
    """
    try:
        signature_of(function, follow_wrapped=follow_wrapped).bind(*range(count))
    except TypeError:
        return False
    except ValueError:
        return if_unknown
    return True


def is_async_callable(function: Any, *, follow_wrapped: bool = False) -> bool:
    """Return whether `function` or its `__call__` is a coroutine function.

    A plain wrapper of one may return the coroutine or run it, so it counts only with `follow_wrapped`.
    """
    if follow_wrapped and inspect.iscoroutinefunction(inspect.unwrap(function)):
        return True
    return inspect.iscoroutinefunction(function) or inspect.iscoroutinefunction(type(function).__call__)
