"""Tells which exceptions a function is prepared for, from the names that it uses."""

from __future__ import annotations

from collections.abc import Collection
from itertools import chain
from types import FrameType


def names_any(frame: FrameType, classes: Collection[type]) -> bool:
    """Return whether the frame's function mentions one of the classes, or a global tuple that contains one."""
    names = frame.f_code.co_names
    aliased = [*chain(*(value for value in map(frame.f_globals.get, names) if isinstance(value, tuple)))]
    return any(wanted.__name__ in names or any(each is wanted for each in aliased) for wanted in classes)
