"""Formatting and deterministic ordering of the values in protocol states."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import fields, is_dataclass
from functools import lru_cache
from typing import Any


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
    """Format a value for the user, with the elements of sets sorted."""
    record = fields_of(value)
    if record is not None:
        return type(value).__name__ + _format_fields({name: format_value(each) for name, each in record.items()})
    if isinstance(value, frozenset):
        return "{" + ", ".join(map(format_value, in_order(value))) + "}"
    if isinstance(value, tuple):
        return "(" + ", ".join(map(format_value, value)) + ")"
    return value if isinstance(value, str) else repr(value)


def _format_fields(record: dict[str, str]) -> str:
    """Format a record's fields. A single field has no name, and an empty record has no parentheses."""
    if not record:
        return ""
    return "(" + ", ".join(record.values() if len(record) == 1 else map("=".join, record.items())) + ")"


def in_order(values: Iterable[Any]) -> list[Any]:
    """Sort values independently of their hashes, which differ between processes."""
    return sorted(values, key=_sort_key)


@lru_cache(maxsize=1 << 16)
def _sort_key(value: Any) -> tuple[int, str]:
    return (value, "") if isinstance(value, int) else (0, format_value(value))
