"""Tells which exceptions a function is prepared for, from the names that it uses."""

from __future__ import annotations

import dis
from collections.abc import Collection
from itertools import chain
from types import CodeType, FrameType


def names_any(frame: FrameType, classes: Collection[type]) -> bool:
    """Return whether the frame's function mentions one of the classes, or a global tuple that contains one."""
    names = frame.f_code.co_names
    aliased = [*chain(*(value for value in map(frame.f_globals.get, names) if isinstance(value, tuple)))]
    return any(
        _mentions(frame.f_code, wanted.__name__) or any(each is wanted for each in aliased) for wanted in classes
    )


def _mentions(code: CodeType, name: str) -> bool:
    """Return whether the code uses the name outside its `raise` statements."""
    if name not in code.co_names:
        return False
    steps = [(each, at) for each in dis.get_instructions(code) if (at := each.positions) and at.lineno]
    raises = [_span(at) for each, at in steps if each.opname == "RAISE_VARARGS"]
    uses = [_span(at)[0] for each, at in steps if each.opcode in dis.hasname and each.argval == name]
    return any(not any(start <= use <= end for start, end in raises) for use in uses)


def _span(at: dis.Positions) -> tuple[tuple[int, int], tuple[int, int]]:
    return (at.lineno or 0, at.col_offset or 0), (at.end_lineno or 0, at.end_col_offset or 0)
