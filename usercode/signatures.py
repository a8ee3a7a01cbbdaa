"""Reads the signatures of the user's functions, whose annotations may name things that exist only for a type checker."""

from __future__ import annotations

import inspect
from annotationlib import Format
from collections.abc import Callable
from typing import Any


def signature_of(function: Callable[..., Any], *, follow_wrapped: bool = True) -> inspect.Signature:
    """Return `inspect.signature(function)`, without its `NameError` for an undefined name in an annotation."""
    return inspect.signature(function, follow_wrapped=follow_wrapped, annotation_format=Format.FORWARDREF)


def accepts_arguments(function: Callable[..., Any], count: int) -> bool:
    """Return whether `function` can be called with this number of positional arguments."""
    try:
        signature_of(function).bind(*range(count))
    except TypeError, ValueError:
        return False
    return True
