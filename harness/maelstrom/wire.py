"""JSON encoding of the messages and stored values of Python nodes. Values other than scalars and tuples are tagged."""

from __future__ import annotations

import sys
from collections.abc import Mapping
from enum import Enum
from functools import reduce
from typing import Any

import msgspec

from ...histories.values import Map


def to_wire(value: Any) -> Any:
    """Convert `value` to JSON-compatible data."""
    match value:
        case msgspec.Struct():
            fields = {name: to_wire(getattr(value, name)) for name in value.__struct_fields__}
            return {"struct": _name_of(value), "fields": fields}
        case Enum():
            return {"enum": _name_of(value), "name": value.name}
        case tuple() | list():
            return [to_wire(item) for item in value]
        case Mapping():
            return {"map": to_wire(tuple(value.items()))}
        case frozenset():
            return {"set": sorted(map(to_wire, value), key=repr)}
        case bytes():
            return {"bytes": value.hex()}
    return value


def from_wire(data: Any) -> Any:
    """Restore a value that `to_wire` converted.

    Raises:
        TypeError: The data names a class that is not a struct or enum in a loaded module.
    """
    match data:
        case list():
            return tuple(map(from_wire, data))
        case {"struct": name, "fields": fields}:
            return _class(name, msgspec.Struct)(**{field: from_wire(value) for field, value in fields.items()})
        case {"enum": name, "name": member}:
            return _class(name, Enum)[member]
        case {"map": pairs}:
            return Map(dict(from_wire(pairs)))
        case {"set": items}:
            return frozenset(from_wire(items))
        case {"bytes": digits}:
            return bytes.fromhex(digits)
    return data


def _name_of(value: object) -> str:
    return f"{type(value).__module__}:{type(value).__qualname__}"


def _class(name: str, base: type) -> Any:
    module, _, path = name.partition(":")
    target: Any = reduce(lambda owner, part: getattr(owner, part, None), path.split("."), sys.modules.get(module))
    if not (isinstance(target, type) and issubclass(target, base)):
        raise TypeError(f"{name} is not a {base.__name__} that this node knows")
    return target
