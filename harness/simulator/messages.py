"""Checks that messages are deeply immutable. The simulator passes them by reference.

The declared types are checked once per class. The values are checked only on request, because that is slow.
"""

from __future__ import annotations

import typing
from collections.abc import Mapping, MutableMapping, MutableSequence, MutableSet
from enum import Enum
from functools import cache
from types import MethodType, NoneType, UnionType
from typing import Any, Final, ForwardRef, Literal, Union

import msgspec

from ...histories.errors import MalformedHistory, UsageError
from ...histories.values import Map, Value, freeze
from ...impl.node import Message
from ..programs.bridge.packets import Packet

CHECKED: Final[set[type[Message]]] = set()
"""The classes that are known to be immutable."""

IMMUTABLE: Final = (NoneType, bool, int, float, str, bytes)


def require_immutable(message: type[Any]) -> None:
    """Check that a message class is deeply immutable. The result is cached.

    Raises:
        UsageError: The class is not a frozen message, or has a field of a mutable type.
    """
    if message in CHECKED:
        return
    if not (isinstance(message, type) and issubclass(message, Message)):
        raise UsageError(
            f"{getattr(message, '__name__', message)} is not a message; send an instance of a subclass of upheld.Message, Request or Reply"
        )
    _require_frozen(message, ())
    CHECKED.add(message)


def _require_frozen(struct: type[msgspec.Struct], enclosing: tuple[type, ...]) -> None:
    if not struct.__struct_config__.frozen:
        raise UsageError(f"{struct.__name__} is mutable; declare it with frozen=True")
    fields = typing.get_type_hints(struct, localns={"Mapping": Mapping})
    for name in struct.__struct_fields__:
        mutable_part = _find_mutable(fields[name], (*enclosing, struct))
        if mutable_part in {"tuple", "frozenset"}:
            example = "tuple[int, ...]" if mutable_part == "tuple" else "frozenset[int]"
            raise UsageError(
                f"{struct.__name__}.{name} has a {mutable_part} without an element type, so its elements may be "
                f"mutable. Declare their type, as in {example}"
            )
        if mutable_part is not None:
            raise _mutable_field_error(struct, name, mutable_part)


def _mutable_field_error(struct: type, field: str, mutable_part: str) -> UsageError:
    return UsageError(
        f"{struct.__name__}.{field} is mutable ({mutable_part}), and the receiver gets the sender's own "
        "object. Use scalars, tuples, frozensets and frozen structs"
    )


def _find_mutable(hint: Any, enclosing: tuple[type, ...]) -> str | None:
    """Return the name of a mutable part of the type `hint`, or None."""
    if isinstance(hint, ForwardRef):  # a recursive alias; its other members were checked at the top level
        return None
    origin, arguments = typing.get_origin(hint), typing.get_args(hint)
    if origin in {Union, UnionType, tuple, frozenset, Mapping}:
        return next(
            (mutable_part for part in arguments if (mutable_part := _find_mutable(part, enclosing)) is not None), None
        )
    if origin is Literal or hint is Ellipsis or hint in IMMUTABLE:
        return None
    if isinstance(hint, type) and issubclass(hint, Enum):
        return None
    if isinstance(hint, type) and issubclass(hint, msgspec.Struct):
        if hint not in enclosing:
            _require_frozen(hint, enclosing)
        return None
    return getattr(hint, "__name__", str(hint))


def _require_immutable_values(struct: msgspec.Struct) -> None:
    """Raise a UsageError if a field holds a mutable collection, at any depth and whatever its declared type."""
    for name in struct.__struct_fields__:
        pending = [getattr(struct, name)]
        while pending:
            value = pending.pop()
            if type(value) in IMMUTABLE:
                continue
            if isinstance(value, tuple | frozenset):
                pending += value
            elif isinstance(value, msgspec.Struct):
                _require_immutable_values(value)
            elif isinstance(value, Map) or (isinstance(value, Mapping) and name in _mapping_fields(type(struct))):
                pending += value.values()
            elif isinstance(value, MutableSequence | MutableSet | MutableMapping):
                raise _mutable_field_error(type(struct), name, f"it holds a {type(value).__name__}")


@cache
def _mapping_fields(struct: type) -> frozenset[str]:
    """Return the fields whose declared type includes `Mapping`. They may hold a dict."""

    def has_mapping(hint: Any) -> bool:
        return typing.get_origin(hint) is Mapping or any(map(has_mapping, typing.get_args(hint)))

    hints = typing.get_type_hints(struct, localns={"Mapping": Mapping})
    return frozenset(name for name, hint in hints.items() if has_mapping(hint))


def message_kind(message: Message) -> str:
    """Return the kind of a message, by which faults select it: its tag, unless it wraps another protocol's messages.

    Raises:
        UsageError: Its `wrapped_kind` raises an exception or is a method.
    """
    cls = type(message)
    if not hasattr(cls, "wrapped_kind"):
        return str(message.__struct_config__.tag)
    try:
        kind = typing.cast("Any", message).wrapped_kind
    except Exception as error:
        raise UsageError(f"{cls.__name__}.wrapped_kind raised {error!r}; let it return a name or None") from error
    if isinstance(kind, MethodType):
        raise UsageError(f"{cls.__name__}.wrapped_kind is a method; add @property")
    return str(kind or message.__struct_config__.tag)


def body_of(message: Message, *, checks_values: bool = False) -> Value:
    """Return the fields of a message for the trace, or none if they are not JSON. Tracing must not change the run.

    Raises:
        UsageError: `checks_values` is set, and the message holds a mutable collection.
    """
    if checks_values:
        _require_immutable_values(message)
    try:
        return freeze(message.fields if isinstance(message, Packet) else msgspec.to_builtins(message, enc_hook=dict))
    except TypeError, ValueError, MalformedHistory:
        return Map()
