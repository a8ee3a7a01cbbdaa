"""Records and variants: how their kind is named when a value crosses between a specification and a driver."""

from __future__ import annotations

import sys
from collections.abc import Mapping
from dataclasses import fields, is_dataclass
from functools import lru_cache
from typing import Any, Final

__all__ = ["NULL", "TAG", "VALUE", "is_variant", "look_alikes"]

TAG: Final = "tag"
VALUE: Final = "value"


class _Null:
    def __repr__(self) -> str:
        return "null"


NULL: Final = _Null()
"""A `null` in the answer of a process. Unlike None, it also stands for an empty collection, as Go's nil does."""


def is_variant(value: Any) -> bool:
    """Return whether `value` is a variant, as Quint and Apalache write them: a mapping of a tag and a value."""
    return isinstance(value, Mapping) and len(value) == 2 and VALUE in value and isinstance(value.get(TAG), str)


@lru_cache(maxsize=1 << 10)
def look_alikes(kind: type) -> tuple[str, ...]:
    """Return the names of the other record classes that only the class tells from `kind`, such as `Abort` for `Commit`.

    They are defined in the same module, in the same way and with the same fields. Named tuples have none, because they
    are equal if their values are.
    """
    if issubclass(kind, tuple):
        return ()
    members = vars(sys.modules[kind.__module__]).values() if kind.__module__ in sys.modules else ()
    classes = (each for each in members if isinstance(each, type) and each.__module__ == kind.__module__)
    shape = _shape(kind)
    return tuple(each.__name__ for each in classes if each.__name__ != kind.__name__ and _shape(each) == shape)


def _shape(kind: type) -> tuple[Any, ...]:
    names = [each.name for each in fields(kind)] if is_dataclass(kind) else getattr(kind, "__struct_fields__", None)
    return kind.__bases__, kind.__hash__ is None, None if names is None else sorted(names)
