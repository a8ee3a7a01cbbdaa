"""Table rows as JSON objects whose fields are the columns: one per line, concatenated, or in one array.

    {"client": 0, "op": "put", "key": "x", "value": 1, "start": 100, "end": 200}
    {"client": 1, "op": "get", "key": "x", "result": 7, "start": 300, "end": 400}

The table may also be one object, such as a pandas frame (see `documents`).
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import lru_cache
from typing import Any, Final

from ...io.sources import Source
from ..codec import PartialHistory
from ..json.objects import first_object, read_objects
from ..line_based.fields import FIELDS
from ..parsing.headings import Headings
from ..parsing.outcomes import parse_kind
from ..transactions import is_transaction_event
from .documents import is_document, read_document
from .record_table import RecordTable

NAME = "records"

_EVENT_FIELDS: Final = frozenset({"process", "type", "f"})
"""The fields that identify an event of another format, as opposed to a table row."""
_IDENTIFYING_ROLES: Final = frozenset({"process", "type", "action", "start", "duration"})


def recognize(head: bytes) -> bool:
    """Return whether the first object is an operation, an event with nonstandard field names, or a whole table."""
    return _is_own_row(first_object(head)) or is_document(head, _is_own_row)


def _is_own_row(fields: Mapping[str, Any]) -> bool:
    if fields.keys() <= FIELDS and is_transaction_event(fields):
        return False
    return bool(fields) and "upheld" not in fields and not fields.keys() >= _EVENT_FIELDS and is_row(fields)


def is_row(fields: Mapping[str, Any]) -> bool:
    """Return whether `fields` has everything that an operation or event requires."""
    return _headings(tuple(fields)).missing is None and may_be_row(fields)


def may_be_row(fields: Mapping[str, Any]) -> bool:
    """Return whether `fields` looks like an operation or event, possibly an incomplete one such as a row without an end."""
    headings = _headings(tuple(fields))
    if "action" not in headings.indices:
        return False
    if headings.has_operation_rows:
        return bool({"start", "duration"} & headings.indices.keys())
    return "type" in headings.indices and parse_kind(fields[headings.names[headings.indices["type"]]]) is not None


def identifying_names(names: tuple[str, ...]) -> list[str]:
    """Return those of a row's field names that every row has, in their order."""
    places = {place for role, place in _headings(names).indices.items() if role in _IDENTIFYING_ROLES}
    return [names[place] for place in sorted(places)]


@lru_cache(maxsize=1000)
def _headings(names: tuple[str, ...]) -> Headings:
    return Headings(names, {})


def has_operation_rows(head: bytes) -> bool:
    """Return whether the first object has the start and end of an operation."""
    return Headings(list(first_object(head)), {}).has_operation_rows


def read(source: Source, draft: PartialHistory) -> None:
    if is_document(source.head(), _is_own_row, has_named_columns=bool(draft.columns)):
        read_document(source, draft, _is_own_row)
        return
    records = RecordTable(draft)
    is_flat = not any("." in name for name in draft.columns.values())
    for line, fields in read_objects(source, draft):
        records.add(line, fields if is_flat else dict(_flatten(fields)))
    records.end()


def _flatten(fields: Mapping[str, Any], prefix: str = "") -> list[tuple[str, Any]]:
    """Return all fields, with nested ones also listed under their dotted paths."""
    flat = []
    for name, value in fields.items():
        flat.append((prefix + name, value))
        if isinstance(value, Mapping):
            flat += _flatten(value, f"{prefix}{name}.")
    return flat
