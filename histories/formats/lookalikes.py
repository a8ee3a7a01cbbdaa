"""Finds keys and values that may be spelled in two ways. Treating them as different could give a wrong verdict."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Final

import numpy as np

from ..columnar.builder import ColumnsBuilder
from ..columnar.columns import ABSENT, Codes, Columns, distinct_codes
from ..coverage import CoverageEntry
from ..errors import MalformedHistory
from ..event import Missing
from ..header import key_name
from ..values import Value, to_json
from .log_lines import repr_to_json
from .parsing.cells import parse_cell

_DASH_BEFORE_DIGIT: Final = re.compile("[\u2010-\u2015\u2212](?=[0-9])")


@dataclass(frozen=True, kw_only=True)
class Lookalikes:
    """Finds the lookalikes that are possible, given how a history was read.

    Attributes:
        has_final_commas: Whether an unquoted value in a log ends with a comma.
        is_joined: Whether the history consists of several files.
    """

    has_final_commas: bool
    is_joined: bool = False

    def find(self, columns: Columns, lines: Sequence[int]) -> Iterator[CoverageEntry]:
        """Yield an unchecked entry for each doubt. `lines` has the line of each event."""
        yield from _find_lookalike_keys(columns, lines)
        if self.is_joined:
            yield from _find_keys_of_two_types(columns, lines)
        if self.has_final_commas:
            yield from _find_final_commas(columns, lines)

    def find_in_pages(self, pages: Callable[[], Iterable[tuple[Columns, Sequence[int]]]]) -> Iterator[CoverageEntry]:
        """Apply `find` to a file that may not fit in memory. The entries' `ambiguous_events` mean nothing.

        Two spellings may be on different pages. One pass therefore collects the suspect names, and a second one the
        first event that has each of them.
        """
        suspects = {name for columns, _ in pages() for name in self._list_suspects(columns)}
        if not suspects:
            return
        sample = ColumnsBuilder()
        sample_lines = []
        missing = {"key": set(suspects), "value": set(suspects)}
        for columns, lines in pages():
            rows = set()
            for field, names in missing.items():
                column = getattr(columns, field)
                for code, row in zip(*np.unique(column, return_index=True), strict=True):
                    if code != ABSENT and (name := key_name(columns.values[code])) in names:
                        names.remove(name)
                        rows.add(int(row))
            for row in sorted(rows):
                sample.add_event(columns.event(row))
                sample_lines.append(int(lines[row]))
        yield from self.find(sample.columns(), sample_lines)

    def _list_suspects(self, columns: Columns) -> Iterator[str]:
        """Yield the name of each key or value that has another spelling, and that spelling."""
        for code in distinct_codes(columns.key[columns.key != ABSENT]):
            key = columns.values[code]
            if plain := _with_plain_dashes(key):
                yield from (key_name(key), plain)
        if self.has_final_commas:
            for value in columns.values:
                if (name := _name_without_comma(value)) is not None:
                    yield from (key_name(value), name)


def _with_plain_dashes(key: Value) -> str:
    """Return what a key becomes if its typographic dashes are replaced, or "" if it has none."""
    if type(key) is not str or not _DASH_BEFORE_DIGIT.search(key):
        return ""
    return _DASH_BEFORE_DIGIT.sub("-", key)


def _find_lookalike_keys(columns: Columns, lines: Sequence[int]) -> Iterator[CoverageEntry]:
    """Yield an entry for each key that becomes another one if its dashes are replaced."""
    keys = {code: columns.values[code] for code in distinct_codes(columns.key[columns.key != ABSENT])}
    unusual = {code: key for code, key in keys.items() if type(key) is str and not key.isascii()}
    codes = {key_name(key): code for code, key in keys.items()} if unusual else {}
    for code, key in unusual.items():
        if (other := _with_plain_dashes(key)) and other in codes:
            rows = np.flatnonzero(np.isin(columns.key, [code, codes[other]]))
            yield CoverageEntry(
                kind="value",
                name=key,
                treatment="unchecked",
                reason=f"may be the key {other} with a typographic dash",
                line=lines[int(np.argmax(columns.key == code))],
                remedy="spell each key in one way",
                ambiguous_events=tuple(columns.index[rows].tolist()),
            )


def _find_keys_of_two_types(columns: Columns, lines: Sequence[int]) -> Iterator[CoverageEntry]:
    """Yield one entry for all keys that differ from another only in type, as the text "7" does from the number 7."""
    names = {code: key_name(columns.values[code]) for code in distinct_codes(columns.key[columns.key != ABSENT])}
    counts = Counter(names.values())
    rows = np.flatnonzero(np.isin(columns.key, [code for code, name in names.items() if counts[name] > 1]))
    if len(rows):
        name = names[int(columns.key[rows[0]])]
        yield CoverageEntry(
            kind="value",
            name=name,
            treatment="unchecked",
            reason=f"the keys {name} and {to_json(name)} differ only in type, and were checked separately",
            line=lines[int(rows[0])],
            remedy="record each key with the same type in all files, or convert the keys with --parse",
            ambiguous_events=tuple(columns.index[rows].tolist()),
        )


def _find_final_commas(columns: Columns, lines: Sequence[int]) -> Iterator[CoverageEntry]:
    """Yield one entry for all keys and values that appear both with and without a final comma."""
    keys, values = (_find_comma_pairs(column, columns.values) for column in (columns.key, columns.value))
    is_ambiguous = np.isin(columns.key, [*keys, *keys.values()]) | np.isin(columns.value, [*values, *values.values()])
    if is_ambiguous.any():
        column, code = (columns.key, min(keys)) if keys else (columns.value, min(values))
        yield CoverageEntry(
            kind="value",
            name="final-commas",
            treatment="unchecked",
            reason=f"{to_json(columns.values[code])} also appears without its comma, which may be a separator",
            line=lines[int(np.argmax(column == code))],
            remedy="put it in double quotes, with the comma inside them only if it is data",
            ambiguous_events=tuple(columns.index[is_ambiguous].tolist()),
        )


def _find_comma_pairs(column: Codes, table: Sequence[Value]) -> dict[int, int]:
    """Map the code of each text with a final comma to that of the same value without it, if the column has both."""
    used = {code: table[code] for code in distinct_codes(column[column != ABSENT])}
    codes = {key_name(value): code for code, value in used.items()}
    pairs = {}
    for code, value in used.items():
        name = _name_without_comma(value)
        if name is not None and name in codes:
            pairs[code] = codes[name]
    return pairs


def _name_without_comma(value: Value) -> str | None:
    """Return the name of the value that a text has without its final comma, or None if there is no such value."""
    if isinstance(value, str) and value.endswith(","):
        cell = repr_to_json(value[:-1]) if value.startswith(("[", "{")) else value[:-1]
        with suppress(MalformedHistory):  # without the comma, it would be no valid cell
            other = parse_cell(cell)
            if not isinstance(other, Missing):
                return key_name(other)
    return None
