"""Keys that are probably one key in two spellings. Checked apart, they would hide the violations between them."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Final

import numpy as np

from ..columnar.columns import ABSENT, Columns, distinct_codes
from ..coverage import CoverageEntry
from ..header import key_name
from ..io.encodings import CODE_PAGE
from ..values import to_json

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
