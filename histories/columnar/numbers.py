"""Applies `normalize_numbers` to the events and the header of a history."""

from __future__ import annotations

from msgspec.structs import replace

from ..event import MISSING
from ..header import Header, key_name
from ..values import Map, normalize_numbers, to_json
from .columns import ABSENT, Columns, Table, distinct_codes


def normalize_columns(recorded: Columns) -> Columns:
    """Return the events with normalized keys and values. It takes constant time if they have no whole floats."""
    if not recorded.has_whole_floats:
        return recorded
    table, values = Table(), [*map(normalize_numbers, recorded.values)]
    if names := _new_key_names(recorded):
        values = [_rename(each, names) if type(each) is Map else each for each in values]
    codes = table.codes([*values, MISSING])  # ABSENT (-1) selects the last one
    key, value = codes[recorded.key], codes[recorded.value]
    return replace(recorded, key=key, value=value, values=tuple(table.values), has_whole_floats=False)


def normalize_header(header: Header, recorded: Columns) -> Header:
    """Return the header of the `recorded` events with normalized initial values."""
    if header.initial is MISSING and not header.initial_by_key:
        return header
    names = _new_key_names(recorded) if recorded.has_whole_floats else {}
    initial, by_key = normalize_numbers((header.initial, header.initial_by_key))
    initial = _rename(initial, names) if type(initial) is Map else initial
    return replace(header, initial=initial, initial_by_key=_rename(by_key, names))


def _new_key_names(recorded: Columns) -> dict[str, str]:
    """Return the new name of each key that changes. An object that lists the key 1.0 as "1.0" must now call it "1"."""
    keys = [recorded.values[code] for code in distinct_codes(recorded.key[recorded.key != ABSENT])]
    texts = {key for key in keys if isinstance(key, str)}
    names = {to_json(key): key_name(key) for key in keys if not isinstance(key, str | int)}
    return {old: new for old, new in names.items() if old != new and old not in texts}


def _rename(items: Map, names: dict[str, str]) -> Map:
    renamed = Map({names.get(name, name): value for name, value in items.items()})
    return renamed if len(renamed) == len(items) else items
