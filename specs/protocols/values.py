"""Formatting and deterministic ordering of the values in protocol states."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import fields, is_dataclass
from functools import lru_cache
from typing import Any, Final

_SCALAR_TYPES: Final = frozenset({int, str, bool, type(None)})


def fields_of(value: Any) -> dict[str, Any] | None:
    """Return the fields of a named tuple, dataclass or struct by name, or None for any other value."""
    if isinstance(value, tuple):
        names = getattr(value, "_fields", None)
    elif is_dataclass(value):
        names = tuple(each.name for each in fields(value))
    else:
        names = getattr(value, "__struct_fields__", None)
    return None if names is None else {name: getattr(value, name) for name in names}


def format_value(value: Any) -> str:
    """Format a value for the user, with the elements of sets and the keys of mappings sorted."""
    return _format(value, _readable)


def _format(value: Any, format_scalar: Callable[[Any], str]) -> str:
    if type(value) in _SCALAR_TYPES:
        return format_scalar(value)
    record = fields_of(value)
    if record is not None:
        fields = {name: _format(each, format_scalar) for name, each in record.items()}
        return type(value).__name__ + _format_fields(fields)
    if isinstance(value, Mapping):
        parts = [f"{_format(key, format_scalar)}: {_format(value[key], format_scalar)}" for key in in_order(value)]
    elif isinstance(value, frozenset | set | tuple | list):
        parts = [
            _format(each, format_scalar) for each in (value if isinstance(value, tuple | list) else in_order(value))
        ]
    else:
        return format_scalar(value)
    opening, closing = "()" if isinstance(value, tuple) else "[]" if isinstance(value, list) else "{}"
    return opening + ", ".join(parts) + closing


def _format_fields(record: dict[str, str]) -> str:
    """Format a record's fields. A single field has no name, and an empty record has no parentheses."""
    if not record:
        return ""
    return "(" + ", ".join(record.values() if len(record) == 1 else map("=".join, record.items())) + ")"


def _readable(value: Any) -> str:
    return value if isinstance(value, str) else repr(value)


def _canonical(value: Any) -> str:
    """Format equal scalars, such as 1, 1.0 and True, alike, because they share an entry in the cache of sort keys."""
    is_whole = type(value) is bool or (type(value) is float and value.is_integer())
    return str(int(value)) if is_whole else _readable(value)


def _quoted(value: Any) -> str:
    return repr(value) if isinstance(value, str) else _canonical(value)


def in_order(values: Iterable[Any]) -> list[Any]:
    """Sort values independently of their hashes, which differ between processes."""
    return sorted(values, key=_sort_key)


def in_any_fixed_order(values: Iterable[Any]) -> list[Any]:
    """Sort many large values independently of their hashes. The order differs from that of `in_order`."""
    return sorted(values, key=_uncached_key)


class _TieBreaker:
    """The last part of a sort key. It orders different values that read alike, such as `(1,)` and `("1",)`."""

    __slots__ = ("value",)

    def __init__(self, value: Any) -> None:
        self.value = value

    def __lt__(self, other: _TieBreaker) -> bool:
        return _format(self.value, _quoted) < _format(other.value, _quoted)


@lru_cache(maxsize=1 << 16, typed=True)
def _sort_key(value: Any) -> tuple[int, str, _TieBreaker]:
    if isinstance(value, int):
        return value, "", _TieBreaker(value)
    return 0, _format(value, _canonical), _TieBreaker(value)


def _uncached_key(value: Any) -> tuple[int, str]:
    if isinstance(value, int):
        return value, ""
    text = repr(value)  # much faster, and good enough unless it shows a set or mapping
    return 0, _format(value, _quoted) if "{" in text else text
