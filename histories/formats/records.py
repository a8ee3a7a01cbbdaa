"""Table rows as JSON objects whose fields are the columns: one per line, concatenated, or in one array.

    {"client": 0, "op": "put", "key": "x", "value": 1, "start": 100, "end": 200}
    {"client": 1, "op": "get", "key": "x", "result": 7, "start": 300, "end": 400}

A nested field is named by its path: `--columns key=request.key`.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import lru_cache
from typing import Any, Final

from ..sources import Source
from .codec import Draft
from .headings import Headings
from .objects import first_object, objects
from .outcomes import kind_named
from .record_parts import Records

NAME = "records"

_OURS: Final = frozenset({"type", "f"})
"""The fields that identify an event of another format, as opposed to a table row."""


def recognise(head: bytes) -> bool:
    """Return whether the first object is an operation, or an event with nonstandard field names."""
    first = first_object(head)
    return bool(first) and "upheld" not in first and not first.keys() >= _OURS and is_row(first)


def is_row(fields: Mapping[str, Any]) -> bool:
    """Return whether `fields` has everything that an operation or event requires."""
    return _headings(tuple(fields)).missing is None and may_be_row(fields)


def may_be_row(fields: Mapping[str, Any]) -> bool:
    """Return whether `fields` looks like an operation or event, possibly an incomplete one such as a row without an end."""
    headings = _headings(tuple(fields))
    if "action" not in headings.places:
        return False
    if headings.tells_operations:
        return bool({"start", "duration"} & headings.places.keys())
    return "type" in headings.places and kind_named(fields[headings.names[headings.places["type"]]]) is not None


@lru_cache(maxsize=1000)
def _headings(names: tuple[str, ...]) -> Headings:
    return Headings(names, {})


def tells_operations(head: bytes) -> bool:
    """Return whether the first object has the start and end of an operation."""
    return Headings(list(first_object(head)), {}).tells_operations


def read(source: Source, draft: Draft) -> None:
    records = Records(draft)
    is_flat = not any("." in name for name in draft.columns.values())
    for line, fields in objects(source, draft):
        records.add(line, fields if is_flat else dict(_flat(fields)))
    records.end()


def _flat(fields: Mapping[str, Any], prefix: str = "") -> list[tuple[str, Any]]:
    """Return all fields, with nested ones also listed under their dotted paths."""
    found = []
    for name, value in fields.items():
        found.append((prefix + name, value))
        if isinstance(value, Mapping):
            found += _flat(value, f"{prefix}{name}.")
    return found
