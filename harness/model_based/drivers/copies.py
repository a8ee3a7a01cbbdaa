"""Copies that keep a Python driver and the test apart, so that neither sees a later change by the other."""

from __future__ import annotations

import copy
from collections.abc import Iterable, Mapping
from collections.abc import Set as AbstractSet
from enum import Enum
from functools import lru_cache
from types import SimpleNamespace
from typing import Any, Final

from ..values.value_forms import members_of

__all__ = ["private_copy", "snapshot"]

_SCALARS: Final = (int, str, float, bytes, type(None), Enum)


class _HashableDict(dict[Any, Any]):
    """A record or map for a driver, which may change it or put it into a set."""

    def __hash__(self) -> int:  # type: ignore[override]
        return hash(frozenset(self.items()))


def private_copy(value: Any) -> Any:
    """Return an argument through which the driver cannot change a value of the specification."""
    if isinstance(value, (*_SCALARS, frozenset)):
        return value
    if type(value) is tuple:
        return tuple(map(private_copy, value))
    if isinstance(value, Mapping):
        return _HashableDict((key, private_copy(each)) for key, each in value.items())
    is_sentinel = not any("__eq__" in vars(base) for base in type(value).__mro__[:-1])
    return value if is_sentinel else copy.deepcopy(value)


def snapshot(value: Any) -> Any:
    """Return a copy of a reported value. Of an object it keeps the name of the class and the public attributes."""
    if isinstance(value, _SCALARS):
        return value
    if type(value) is list:
        return list(map(snapshot, value))
    if isinstance(value, Mapping):
        return {key: snapshot(each) for key, each in value.items()}
    if hasattr(type(value), "tolist"):  # NumPy's arrays and scalars
        return value.tolist()
    if isinstance(value, tuple):
        return getattr(value, "_make", tuple)(map(snapshot, value))
    if members := members_of(value):
        fields = {name: snapshot(each) for name, each in members.items()}
        return _record_class(type(value).__name__, tuple(fields))(**fields)
    if isinstance(value, AbstractSet) and not isinstance(value, type({}.items())):
        return frozenset(value)
    if isinstance(value, bytearray):
        return bytes(value)
    return list(map(snapshot, value)) if isinstance(value, Iterable) and not isinstance(value, type) else value


@lru_cache(maxsize=1 << 10)
def _record_class(name: str, fields: tuple[str, ...]) -> type:
    """Return a class whose instances `fields_of` reads as records."""
    return type(name, (SimpleNamespace,), {"__struct_fields__": fields})
