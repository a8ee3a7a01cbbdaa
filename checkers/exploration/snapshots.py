"""Detection of states that are changed in place.

A hashable state can still contain mutable objects: instances of ordinary classes, of dataclasses that are not frozen,
and anything inside them. `has_mutable_part` finds out quickly whether states do. A `Snapshot` keeps a shallow copy of
each such object, so that a change can be described and undone.
"""

from __future__ import annotations

import re
from collections import deque
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from dataclasses import fields, is_dataclass
from enum import Enum
from functools import cached_property, lru_cache
from inspect import getattr_static
from itertools import chain
from numbers import Number
from operator import is_
from pathlib import PurePath
from types import FunctionType, MemberDescriptorType, MethodType, ModuleType
from typing import Any, Final, TypeVar, cast

import msgspec

from ...specs.protocols.values import fields_of

__all__ = ["Snapshot", "has_mutable_part", "identity_class", "parts_reader"]

F = TypeVar("F", bound=Callable[..., Any])

_ATOMS: Final = (Number, str, bytes, Enum, type, FunctionType, MethodType, ModuleType, PurePath)
_CONTAINERS: Final = (list, deque, bytearray, set, dict)
_CACHE_NAME: Final = re.compile(r"_.*(hash|cache|memo(?!r))")
"""The names of private attributes that may change, because they only save time."""

_MISSING: Final = object()


def _cached(function: F) -> F:
    """Cache a function of classes. This keeps its signature, because mypy does not accept a class as `Hashable`."""
    return cast("F", lru_cache(maxsize=1 << 10)(function))


def _no_parts(_value: Any) -> tuple[()]:
    return ()


@_cached
def parts_reader(kind: type) -> Callable[[Any], Iterable[Any]] | None:
    """Return the function that lists the parts of an immutable value of this class, or None if the class is mutable."""
    if issubclass(kind, _ATOMS):
        return _no_parts
    if issubclass(kind, tuple | frozenset):
        return iter
    if issubclass(kind, msgspec.Struct):
        return msgspec.structs.astuple if kind.__struct_config__.frozen else None
    if is_dataclass(kind) and kind.__dataclass_params__.frozen:  # type: ignore[attr-defined]  # every dataclass has it
        names = [each.name for each in fields(kind)]
        return lambda value: [getattr(value, name) for name in names]
    if issubclass(kind, _CONTAINERS) or kind.__dictoffset__ or _slots(kind):
        return None
    return (lambda value: chain(value, value.values())) if issubclass(kind, Mapping) else _no_parts


def has_mutable_part(states: Iterable[Any]) -> bool:
    """Return whether any of the states contains a mutable object.

    The states are taken apart together, layer by layer, so the parts that they share are visited once.
    """
    layer: Any = list(states)
    while layer:
        kinds = set(map(type, layer))
        parts: set[Any] = set()
        for kind in kinds:
            read = parts_reader(kind)
            if read is None:
                return True
            if read is not _no_parts:
                values = layer if len(kinds) == 1 else [value for value in layer if type(value) is kind]
                try:
                    parts.update(*(values if read is iter else map(read, values)))
                except TypeError:  # a field that the hash leaves out
                    return True
        layer = parts
    return False


def identity_class(value: Any, other: Any) -> type | None:
    """Return the class of a part of `value` that `other` lacks and that is equal only to itself, or None."""
    shared = {id(part) for part in _walk(other)}
    new = (type(part) for part in _walk(value) if id(part) not in shared and not isinstance(part, Enum | type | None))
    return next((kind for kind in new if getattr_static(kind, "__eq__") is vars(object)["__eq__"]), None)


class Snapshot:
    """The contents of the mutable objects in a value, at one moment."""

    def __init__(self, value: Any) -> None:
        self._saved: list[tuple[Any, tuple[list[Any], dict[str, Any]]]] = []
        self._records: list[tuple[Any, Callable[[Any], Any], Any]] = []
        for part in _walk(value):
            read = parts_reader(type(part))
            if read is None:
                self._saved.append((part, _contents(part)))
            elif isinstance(part, msgspec.Struct) or is_dataclass(type(part)):  # `object.__setattr__` can change it
                self._records.append((part, read, read(part)))

    def undo_changes(self) -> str:
        """Restore the contents. Return the first change, such as `Account.balance`, or "" if there was none."""
        first = ""
        for record, read, values in self._records:
            if read(record) != values:
                for (name, now), before in zip((fields_of(record) or {}).items(), values, strict=True):
                    if now is not before:
                        first = first or f"{type(record).__name__}.{name}"
                        _reset(record, name, before)
        for part, (items, attributes) in self._saved:
            items_now, attributes_now = _contents(part)
            if len(items) != len(items_now) or not (
                all(map(is_, items, items_now)) or all(map(_is_same, items, items_now))
            ):
                first = first or f"a {type(part).__name__}"
                _refill(part, items)
            for name in attributes | attributes_now:
                if not _is_same(before := attributes.get(name, _MISSING), attributes_now.get(name, _MISSING)):
                    first = first or f"{type(part).__name__}.{name}"
                    _reset(part, name, before)
        return first


def _is_same(one: Any, other: Any) -> bool:
    return one is other or (type(one) is type(other) and isinstance(one, int | float | str) and one == other)


def _walk(value: Any) -> Iterable[Any]:
    """Return a value and all of its parts, each once."""
    found, waiting = {}, [value]
    while waiting:
        part = waiting.pop()
        if id(part) not in found:
            found[id(part)] = part
            if read := parts_reader(type(part)):
                waiting += read(part)
            else:
                items, attributes = _contents(part)
                waiting += (*items, *attributes.values())
    return found.values()


def _contents(part: Any) -> tuple[list[Any], dict[str, Any]]:
    """Return the items of a mutable object, with keys and values alternating, and its attributes other than caches."""
    items: Iterable[Any] = (
        chain.from_iterable(part.items()) if isinstance(part, dict) else part if isinstance(part, _CONTAINERS) else ()
    )
    kind = type(part)
    names = (*getattr(part, "__dict__", ()), *_slots(kind))
    return list(items), {name: getattr(part, name, _MISSING) for name in names if not _is_cache(kind, name)}


@_cached
def _is_cache(kind: type, name: str) -> bool:
    return bool(_CACHE_NAME.match(name)) or isinstance(getattr(kind, name, None), cached_property)


@_cached
def _slots(kind: type) -> tuple[str, ...]:
    members = (each for base in kind.__mro__ if "__slots__" in vars(base) for each in vars(base).items())
    return tuple(name for name, member in members if isinstance(member, MemberDescriptorType))


def _refill(container: Any, items: list[Any]) -> None:
    container.clear()
    if isinstance(container, dict):
        for key, value in zip(items[::2], items[1::2], strict=True):
            container[key] = value
    elif isinstance(container, set):
        container.update(items)
    else:
        container.extend(items)


def _reset(part: Any, name: str, value: Any) -> None:
    with suppress(AttributeError, TypeError):  # only the printed run depends on it
        if value is _MISSING:
            delattr(part, name)
        elif isinstance(part, msgspec.Struct):
            msgspec.structs.force_setattr(part, name, value)
        else:
            object.__setattr__(part, name, value)
