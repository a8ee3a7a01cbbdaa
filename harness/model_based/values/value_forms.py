"""The forms that values take between a specification and a driver: records, variants, plain JSON and text."""

from __future__ import annotations

import json
import sys
from collections.abc import Callable, Collection, Iterator, Mapping
from collections.abc import Set as AbstractSet
from dataclasses import fields, is_dataclass
from enum import Enum
from functools import lru_cache
from typing import Any, Final

from ....histories.errors import UsageError
from ....specs.protocols.values import fields_of

__all__ = [
    "BUILT_IN",
    "NULL",
    "TAG",
    "VALUE",
    "display",
    "is_collection",
    "is_variant",
    "look_alikes",
    "members_of",
    "to_json",
]

TAG: Final = "tag"
VALUE: Final = "value"
DISPLAY_LENGTH_MAX: Final = 300

BUILT_IN: Final = frozenset({int, str, bool, type(None), tuple, list, set, frozenset})
"""The common types that are not records. Testing for them first is faster."""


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


def _refuse(value: Any) -> Any:
    raise UsageError(f"the argument {value!r} cannot be sent to a driver as JSON; use numbers, strings or records")


def to_json(value: Any, other: Callable[[Any], Any] = _refuse) -> Any:
    """Return a value of a specification as plain JSON. A record that has a class names it in `tag`.

    Args:
        value: The value.
        other: Converts a part of it that has no form in JSON. The default raises `UsageError`.
    """
    if isinstance(value, Enum):
        return value.name
    if value is None or isinstance(value, int | float | str):
        return value
    if (record := fields_of(value)) is not None:
        return {TAG: type(value).__name__} | {name: to_json(each, other) for name, each in record.items()}
    if isinstance(value, Mapping):
        pairs = [[to_json(key, other), to_json(each, other)] for key, each in value.items()]
        is_object = all(isinstance(key, str) for key, _ in pairs) or all(type(key) is int for key, _ in pairs)
        return {str(key): each for key, each in pairs} if is_object else pairs
    if isinstance(value, AbstractSet | tuple | list | range):
        items = [to_json(each, other) for each in value]
        return sorted(items, key=_sort_key) if isinstance(value, AbstractSet) else items
    return value.decode("latin-1") if isinstance(value, bytes) else other(value)


def _sort_key(value: Any) -> tuple[int, str]:
    return (value, "") if type(value) is int else (0, json.dumps(value))


def members_of(value: Any) -> Mapping[Any, Any] | None:
    """Return the entries of a mapping, the fields of a record or the public attributes of an object, or else None."""
    if type(value) in BUILT_IN:
        return None
    if isinstance(value, Mapping):
        return value
    if value is NULL or isinstance(value, type | Enum):
        return None
    if (record := fields_of(value)) is not None:
        return record
    if isinstance(value, Collection | Iterator) or callable(value):
        return None
    names = [*getattr(value, "__dict__", ()), *getattr(value, "__slots__", ())]
    return {name: getattr(value, name) for name in names if not name.startswith("_") and hasattr(value, name)} or None


def is_collection(value: Any) -> bool:
    """Return whether `value` can stand for a sequence or a set."""
    return isinstance(value, Collection) and not isinstance(value, Mapping | str | bytes | bytearray)


def display(value: Any) -> str:
    """Format a value for a message. Strings are quoted, so that `"1"` and `1` look different."""
    text = _format(value, 12)
    return text if len(text) <= DISPLAY_LENGTH_MAX else f"{text[:DISPLAY_LENGTH_MAX]}..."


def _format(value: Any, depth: int) -> str:
    if isinstance(value, Enum):
        return f"{type(value).__name__}.{value.name}"
    if isinstance(value, str):
        return json.dumps(value, ensure_ascii=False)
    if not depth:
        return "..."
    if isinstance(value, Mapping):
        entries = (f"{_format(key, depth - 1)}: {_format(each, depth - 1)}" for key, each in value.items())
        return f"{{{', '.join(entries)}}}"
    if (members := members_of(value)) is not None:
        return (
            f"{type(value).__name__}({', '.join(f'{key}={_format(each, depth - 1)}' for key, each in members.items())})"
        )
    if not is_collection(value):
        return repr(value)
    items = [_format(each, depth - 1) for each in value]
    return f"{{{', '.join(sorted(items))}}}" if isinstance(value, AbstractSet) else f"[{', '.join(items)}]"
