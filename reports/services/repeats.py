"""Recognizes the entries of an account that repeat each other, and folds them into one."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final, TypeAlias

from msgspec.structs import replace

from .entry import Entry

Shape: TypeAlias = tuple[str, int | str]

VARIABLE: Final = re.compile(r" *\b[^\W\d]*\d\w*(?:[.:-][^\W\d]*\d\w*)*")
"""A word with a digit, or a chain of them, with any padding: a number, a time, an address or an ID."""


def compute_shape(entry: Entry) -> Shape:
    """Return what is equal in the repeats of an entry: its text without numbers and IDs, or the size of binary data."""
    return entry.kind, entry.binary_size or VARIABLE.sub("0", entry.text)


def fold(repeats: Sequence[Entry]) -> Entry:
    """Return the first of these entries, with a remark that says how often, where and until when it recurs."""
    first, last = repeats[0], repeats[-1]
    if len(repeats) == 1:
        return first
    others = sorted({each.machine for each in repeats} - {first.machine})
    is_exact = all(each.text == first.text for each in repeats)
    parts = []
    if len(repeats) > len(others) + 1:
        parts.append(f"{len(repeats):,} times" if is_exact else f"{len(repeats):,} like this")
    if others:
        word = "also" if is_exact or parts else "similar"
        parts.append(f"{word} on {' '.join(others)}")
    if last.time != first.time:
        parts.append(f"until {last.time}")
    involved = tuple(dict.fromkeys(name for each in repeats for name in each.involved))
    return replace(first, count=len(repeats), repeats=", ".join(parts), also_involved=involved)
