"""Finds and rebuilds functions that are defined inside other functions, such as `lambda: Cache(2)` in a test."""

from __future__ import annotations

import inspect
from collections.abc import Iterable, Iterator
from types import CodeType, FunctionType
from typing import Any, Final

LOCALS: Final = ".<locals>."

CONSTANT_LOADS: Final = frozenset({"LOAD_CONST", "LOAD_SMALL_INT", "LOAD_COMMON_CONSTANT"})
"""The instructions that push a constant."""


def codes(values: Iterable[object]) -> Iterator[CodeType]:
    """Yield the code objects of functions, properties and other descriptors, including nested functions."""
    for value in values:
        if isinstance(value, CodeType):
            yield value
            yield from codes(value.co_consts)
        elif isinstance(value, FunctionType):
            yield from codes((value.__code__,))
        elif not isinstance(value, type):
            parts = (getattr(value, name, None) for name in ("fget", "fset", "fdel", "func", "__func__"))
            yield from codes(part for part in parts if isinstance(part, FunctionType))


def find_local_code(outer: Any, name: str) -> CodeType | None:
    """Return the code with this qualified name inside `outer`, if it is unique and uses no variables of `outer`."""
    found = [code for code in codes([inspect.unwrap(outer)]) if code.co_qualname == name]
    return found[0] if len(found) == 1 and not found[0].co_freevars else None


def rebuild_local_function(outer: Any, name: str) -> FunctionType | None:
    """Return a new function for the result of `find_local_code`, or None if there is none."""
    code, outer = find_local_code(outer, name), inspect.unwrap(outer)
    return FunctionType(code, outer.__globals__) if code and isinstance(outer, FunctionType) else None
