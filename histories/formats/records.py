"""Rows as JSON objects, whose fields are the columns of a table: one a line, one after the other, or all in one array.

    {"client": 0, "op": "put", "key": "x", "value": 1, "start": 100, "end": 200}
    {"client": 1, "op": "get", "key": "x", "result": 7, "start": 300, "end": 400}

A field in a field is named by both: `--columns key=request.key`.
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
"""What the events of other formats have, and no row of a table."""


def recognise(head: bytes) -> bool:
    """Whether the fields of the first object tell an operation, or an event in other words than ours."""
    first = first_object(head)
    return bool(first) and "upheld" not in first and not first.keys() >= _OURS and is_row(first)


def is_row(told: Mapping[str, Any]) -> bool:
    """Whether these fields tell all that one has to know of an operation, or of an event."""
    return _headings(tuple(told)).missing is None and may_be_row(told)


def may_be_row(told: Mapping[str, Any]) -> bool:
    """Whether these fields tell an operation or an event, of which something may be missing: not everything has an end."""
    headings = _headings(tuple(told))
    if "action" not in headings.places:
        return False
    if headings.tells_operations:
        return bool({"start", "duration"} & headings.places.keys())
    return "type" in headings.places and kind_named(told[headings.names[headings.places["type"]]]) is not None


@lru_cache(maxsize=1000)
def _headings(names: tuple[str, ...]) -> Headings:
    return Headings(names, {})


def tells_operations(head: bytes) -> bool:
    """Whether the first object has the begin and the end of an operation."""
    return Headings(list(first_object(head)), {}).tells_operations


def read(source: Source, draft: Draft) -> None:
    """Add what the objects tell."""
    records = Records(draft)
    is_flat = not any("." in name for name in draft.columns.values())
    for line, told in objects(source, draft):
        records.add(line, told if is_flat else dict(_flat(told)))
    records.end()


def _flat(told: Mapping[str, Any], before: str = "") -> list[tuple[str, Any]]:
    """The fields, and those in them under both names."""
    found = []
    for name, value in told.items():
        found.append((before + name, value))
        if isinstance(value, Mapping):
            found += _flat(value, f"{before}{name}.")
    return found
