"""Finds keys and values that may be spelled in two ways. Treating them as different could give a wrong verdict."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import Final

import numpy as np

from ..columnar.columns import ABSENT, Codes, Columns, distinct_codes
from ..coverage import CoverageEntry
from ..errors import MalformedHistory
from ..event import Missing
from ..header import key_name
from ..io.encodings import CODE_PAGE
from ..values import Value, to_json
from .log_lines import repr_to_json
from .parsing.cells import parse_cell

_DASH_BEFORE_DIGIT: Final = re.compile("[\u2010-\u2015\u2212](?=[0-9])")
_CONSOLE_CODE_PAGES: Final = ("cp437", "cp850", "mac_roman")
"""The code pages that are commonly mixed with Windows-1252."""


def find_lookalike_keys(columns: Columns, lines: Sequence[int], *, is_code_page: bool) -> Iterator[CoverageEntry]:
    """Yield an entry for each key that becomes another one if its dashes, or its guessed code page, are replaced."""
    keys = {code: columns.values[code] for code in distinct_codes(columns.key[columns.key != ABSENT])}
    unusual = {code: key for code, key in keys.items() if type(key) is str and not key.isascii()}
    codes = {key_name(key): code for code, key in keys.items()} if unusual else {}
    for code, key in unusual.items():
        spellings = [_DASH_BEFORE_DIGIT.sub("-", key)]
        if is_code_page:
            spellings += [key.encode(CODE_PAGE, "replace").decode(page) for page in _CONSOLE_CODE_PAGES]
        if other := next((each for each in spellings if each != key and each in codes), None):
            rows = np.flatnonzero(np.isin(columns.key, [code, codes[other]]))
            yield CoverageEntry(
                kind="value",
                name=key,
                treatment="unchecked",
                reason=f"may be the key {other} with a typographic dash or in another code page",
                line=lines[int(np.argmax(columns.key == code))],
                remedy="spell each key in one way",
                ambiguous_events=tuple(columns.index[rows].tolist()),
            )


def find_keys_of_two_types(columns: Columns, lines: Sequence[int]) -> Iterator[CoverageEntry]:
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


def find_final_commas(columns: Columns, lines: Sequence[int]) -> Iterator[CoverageEntry]:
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
        if isinstance(value, str) and value.endswith(","):
            cell = repr_to_json(value[:-1]) if value.startswith(("[", "{")) else value[:-1]
            with suppress(MalformedHistory):  # without the comma, it would be no valid cell
                other = parse_cell(cell)
                if not isinstance(other, Missing) and key_name(other) in codes:
                    pairs[code] = codes[key_name(other)]
    return pairs
