"""The JSON form of a specification's values in a saved run. Unlike the form that a process sees, it keeps all types.

A tuple is an array. A set is `{"#set": [...]}` and a map `{"#map": [[key, value], ...]}`. A record or a member of an enum
refers to its class, so that a replay passes the driver the same arguments. If the class has changed or is gone, a
stand-in with the same name and fields takes its place.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping
from collections.abc import Set as AbstractSet
from contextlib import suppress
from dataclasses import is_dataclass
from enum import Enum
from functools import lru_cache
from math import isfinite
from typing import Any

import msgspec

from ....histories.errors import UsageError
from ....specs.formats.values import FrozenMap
from ....specs.protocols.values import fields_of

__all__ = ["decode_value", "encode_value"]


def encode_value(value: Any, name_class: Callable[[type], str]) -> Any:
    """Return `value` as JSON. `name_class` returns the reference to a class.

    Raises:
        UsageError: The value is of a type that cannot be saved.
    """

    def encode(each: Any) -> Any:
        if isinstance(each, Enum):
            return {"#enum": name_class(type(each)), "name": each.name, "value": encode(each.value)}
        if (record := fields_of(each)) is not None:
            return {"#record": name_class(type(each)), "fields": {name: encode(record[name]) for name in record}}
        if isinstance(each, Mapping):
            return {"#map": [[encode(key), encode(item)] for key, item in each.items()]}
        if isinstance(each, AbstractSet):
            return {"#set": sorted(map(encode, each), key=json.dumps)}
        return [encode(item) for item in each] if isinstance(each, tuple | list) else _encode_scalar(each)

    return encode(value)


def _encode_scalar(value: Any) -> Any:
    if isinstance(value, float) and not isfinite(value):
        return {"#float": repr(value)}
    if isinstance(value, bytes):
        return {"#bytes": value.hex()}
    if value is None or isinstance(value, int | float | str):
        return value
    raise UsageError(f"a value of type {type(value).__name__} cannot be saved")


def decode_value(data: Any, find_class: Callable[[str], Any]) -> Any:
    """Undo `encode_value`. `find_class` returns the class for a reference, or None.

    Raises:
        ValueError, TypeError: `data` is not such a value.
    """

    def decode(each: Any) -> Any:
        match each:
            case {"#enum": str(source), "name": str(name), "value": value}:
                return _member(find_class(source), _short(source), name, decode(value))
            case {"#record": str(source), "fields": dict(fields)}:
                return _record(find_class(source), _short(source), {name: decode(fields[name]) for name in fields})
            case {"#map": list(pairs)}:
                return FrozenMap((decode(key), decode(value)) for key, value in pairs)
            case {"#set": list(items)}:
                return frozenset(map(decode, items))
        return tuple(map(decode, each)) if isinstance(each, list) else _decode_scalar(each)

    return decode(data)


def _decode_scalar(data: Any) -> Any:
    match data:
        case {"#float": str(text)}:
            return float(text)
        case {"#bytes": str(text)}:
            return bytes.fromhex(text)
        case dict():
            raise ValueError(f"{json.dumps(data):.80} is not a saved value")
    return data


def _short(source: str) -> str:
    return source.rpartition(":")[2].rpartition(".")[2]


def _member(kind: Any, class_name: str, name: str, value: Any) -> Any:
    is_known = isinstance(kind, type) and issubclass(kind, Enum) and name in kind.__members__
    return (kind if is_known else _enum_stand_in(class_name, name, value))[name]


def _record(kind: Any, class_name: str, fields: dict[str, Any]) -> Any:
    if isinstance(kind, type) and (is_dataclass(kind) or issubclass(kind, tuple | msgspec.Struct)):
        with suppress(Exception):  # the class may have changed in any way
            if fields_of(record := kind(**fields)) == fields:
                return record
    return _record_stand_in(class_name, tuple(fields))(**fields)


@lru_cache(maxsize=1 << 10)
def _enum_stand_in(class_name: str, name: str, value: Any) -> Any:
    return Enum(class_name, {name: value})


@lru_cache(maxsize=1 << 10)
def _record_stand_in(class_name: str, fields: tuple[str, ...]) -> Any:
    return msgspec.defstruct(class_name, fields, frozen=True, module=__name__)
