"""Formatting of columns as lines of text, in batches, with a cache of each code's text."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from itertools import chain
from typing import Any, Final, TypeAlias

from ...columnar.columns import ABSENT, NO_TIME, Codes, Columns

Formatter: TypeAlias = Callable[[int], str]
"""Returns the text for a code, including the separator before it."""

BATCH_LINES: Final = 4096
"""The number of lines formatted per batch."""
_CACHE_SIZE_MAX: Final = 1 << 16
"""The maximum number of cached texts per column."""


def format_lines(*columns: tuple[Codes, Formatter]) -> Iterator[bytes]:
    """Yield batches of lines. Each line concatenates the formatted codes of one row."""
    texts = [(codes, _TextCache(formatter)) for codes, formatter in columns]
    for begin in range(0, len(columns[0][0]), BATCH_LINES):
        parts = [map(cache.__getitem__, codes[begin : begin + BATCH_LINES].tolist()) for codes, cache in texts]
        yield "".join(chain.from_iterable(zip(*parts, strict=True))).encode()


class _TextCache(dict[int, str]):
    """A bounded cache of formatted codes."""

    def __init__(self, formatter: Formatter) -> None:
        super().__init__()
        self._formatter = formatter

    def __missing__(self, code: int) -> str:
        if len(self) >= _CACHE_SIZE_MAX:
            self.clear()
        text = self[code] = self._formatter(code)
        return text


def optional_field(prefix: str, table: Sequence[Any], formatter: Callable[[Any], str]) -> Formatter:
    """Return a formatter for an optional field: `prefix` and the code's value, or nothing if it is absent."""
    return lambda code: "" if code == ABSENT else prefix + formatter(table[code])


def time_field(prefix: str) -> Formatter:
    """Return a formatter for the time: `prefix` and the time, or nothing if it is absent."""
    return lambda time: "" if time == NO_TIME else f"{prefix}{time}"


def trailing_fields(columns: Columns, end: str, formatter: Callable[[int], str]) -> tuple[Codes, Formatter]:
    """Return the last column of a line: `formatter(index)` if the event has an error or extra fields, then `end`."""
    with_extras = columns.errors.keys() | columns.extras.keys()
    return columns.index, lambda index: formatter(index) + end if index in with_extras else end
