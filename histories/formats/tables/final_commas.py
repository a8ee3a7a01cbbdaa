"""Finds the commas in a logfmt file that were read as the end of a key or value, but may separate two pairs.

One line cannot settle this: `key=x, value=1` has a separator, and `op=append value=1,` has none. A comma is suspect if another
row has the same key or value without it.
"""

from __future__ import annotations

from collections.abc import Mapping
from itertools import chain

from .log_layout import Requested, data_names, names_by_role
from .record_table import RecordTable


class FinalCommas:
    """The unquoted keys and values that end in a comma."""

    def __init__(self, requested: Requested) -> None:
        self._requested = requested
        # The first line of each, by whether it is a key and by its text without the comma. A key may equal an unrelated value.
        self._lines: dict[tuple[bool, str], int] = {}

    def add(self, number: int, pairs: Mapping[str, str]) -> None:
        """Record the data of a row, whose `pairs` still have their quotes."""
        key_name = names_by_role(tuple(pairs), self._requested).get("key")
        for name in data_names(tuple(pairs), self._requested):
            if pairs[name].endswith(","):
                self._lines.setdefault((name == key_name, pairs[name].removesuffix(",")), number)

    def find_separators(self, records: RecordTable) -> list[int]:
        """Return the lines whose key or value also appears without its comma."""
        if not self._lines:
            return []
        headings = records.headings
        data = data_names(tuple(headings.names), self._requested)
        roles = [role for role, place in headings.indices.items() if headings.names[place] in data]
        lines: set[int] = set()
        for columns in chain(records.earlier_batches(headings), [records.columns(headings, records.rows)]):
            cells = {(role == "key", cell) for role in roles for cell in columns[role]}
            lines.update(self._lines[cell] for cell in self._lines.keys() & cells)
        return sorted(lines)
