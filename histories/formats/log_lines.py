"""Recognizes the lines of a log and collects the skipped ones; `remnants` looks for damaged operations among them."""

from __future__ import annotations

import re
from ast import literal_eval
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Any, Final, NamedTuple
from warnings import catch_warnings

import msgspec
import numpy as np

from ..columnar.columns import ABSENT, Columns, distinct_codes
from ..coverage import CoverageEntry
from ..header import key_name

LONG_HEAD_BYTES: Final = 1 << 20
"""How far to search for the first event if other output precedes it."""
LOG_FIELDS: Final = frozenset({"level", "severity", "msg", "message", "logger", "log"})
"""Field names that identify a record as a logger's."""

DAMAGED_LINES: Final = CoverageEntry(
    kind="line",
    name="damaged-lines",
    treatment="unchecked",
    reason="looks like a part of an operation",
    remedy="repair or remove the line",
)
_LOG_FIELD: Final = re.compile(rf'"(?:{"|".join(sorted(LOG_FIELDS))})"\s*:')
_LOGGER_MARK: Final = r"\d:\d\d:\d\d|\b(?:TRACE|DEBUG|INFO|NOTICE|WARN|ERROR|level=|msg=)"
LOG_PREFIX: Final = re.compile(rf"{_LOGGER_MARK}|\d:\d\d|\s\|\s", re.IGNORECASE)
"""Text that precedes an event in a log, but not in a document that merely quotes one."""
_WORD: Final = re.compile(r"\b[^\W\d][^\W\dA-Z]++\b")
_FIELD_NAME: Final = re.compile(r"[{,]\W{0,4}(\w{1,40})\W{0,4}?:")
"""The name of a field, with any kind of quotes or none."""
_ERROR_LEVELS: Final = ("warn", "error", "fatal", "critical")
_ERROR_MARK: Final = re.compile(
    rf'(?<![A-Za-z])(?!(?<=\.)[a-z])(?i:(?:{"|".join(_ERROR_LEVELS)})(?:ing)?)\b(?![\w.]*=|\\*"\s*:)|\\n(?:  |\\+t)'
)
"""A level above info, or a line of a stack trace in a string. `app.ERROR` has a level; `app.error` is a name."""
_FIRST_EXAMPLES: Final = 1000
"""After this many examples, one is taken whenever the log has grown by 1%, because a later phase may have other actions."""
_EXAMPLES_MAX: Final = 2500
_LINE_LENGTH_MAX: Final = 4000
_DIGITS_AS_ZERO: Final = bytes.maketrans(b"123456789", b"0" * 9)
_HEX_ID: Final = re.compile(r"\b[0a-f]{8}[0a-f-]*+\b")
"""A hash or a UUID whose digits have become zeros."""


def zero_digits(text: bytes) -> bytes:
    """Replace each digit with 0, so that lines that differ only in digits become equal."""
    return text.translate(_DIGITS_AS_ZERO)


def try_decode(text: str | bytes) -> Any:
    """Return the JSON value of `text`, or None if it has none."""
    try:
        return msgspec.json.decode(text)
    except msgspec.DecodeError, ValueError, RecursionError:
        return None


def repr_to_json(text: str, *, is_lossless: bool = False) -> str:
    """Return the JSON for a value that Python's `repr` printed, or else `text`. JSON loses types such as bytes."""
    errors = ValueError, TypeError, SyntaxError, OverflowError, MemoryError, RecursionError
    with suppress(*errors), catch_warnings(action="ignore"):
        value = literal_eval(text)
        encoded = msgspec.json.encode(value).decode()
        return text if is_lossless and try_decode(encoded) != value else encoded
    return text


def is_log_line(text: str) -> bool:
    """Return whether a line has a logger's prefix, or is a JSON object with a logger's field."""
    prefix, brace, _ = text.partition("{")
    if not brace:  # prose often has a word such as `error`, so the mark must be exact and early
        return re.match(rf'[^"]{{0,40}}?(?:{_LOGGER_MARK})', text) is not None
    return bool(LOG_PREFIX.search(prefix) if prefix.strip() else _LOG_FIELD.search(text))


def has_broken_object(text: str, names: Sequence[str]) -> bool:
    """Return whether a line that is not valid JSON has fields of these names, or the first two if it was cut off."""
    if "{" not in text or not names:
        return False
    return set(names if "}" in text else names[:2]) <= set(_FIELD_NAME.findall(text))


def count_error_marks(text: str) -> int:
    """Count the signs by which a logger marks a warning or an error."""
    lowered = text.lower()
    for sign in (*_ERROR_LEVELS, "\\"):
        if sign in lowered:  # much faster than the pattern
            return len(_ERROR_MARK.findall(text))
    return 0


class RowTemplate(NamedTuple):
    """What the rows of one logging call share: the words of their message, and their field names in order."""

    message: tuple[str, ...]
    names: tuple[str, ...]


def find_template(fields: Mapping[str, Any], line: str) -> RowTemplate:
    """Return a row's template. If no field holds a message, the text before the fields does."""
    message = fields.get("msg") or fields.get("message") or fields.get("event")
    message = message or line.partition("{")[0].partition("=")[0].rpartition(" ")[0]
    return RowTemplate(tuple(_WORD.findall(str(message))), tuple(fields))


class LogLines:
    """The skipped lines of a log, and examples of those that were read. Lines that differ in digits are kept once.

    Attributes:
        is_log: Whether the file shows that a logger wrote it, so that it may have other output.
        has_final_commas: Whether an unquoted key or value ends in a comma, which may be a separator instead.
        damaged: The lines that a reader found damaged, by number. The text is empty if it proves nothing.
        updated_keys: By the name of a coverage entry, the keys that its lines may have updated. None means any key.
        error_rows: The lines of the rows that the logger marks as warnings or errors.
        short_rows: The lines of the rows that lack an end or data, by template.
        partial_rows: Those that may be cut between two fields, because their template begins another row's.
        doubtful_rows: By the name of a coverage entry, the lines of the operations that cannot support a refutation.
    """

    def __init__(self) -> None:
        self.is_log = self.has_final_commas = False
        self.damaged: dict[int, str] = {}
        self.updated_keys = defaultdict[str, set[str | None]](set)
        self.error_rows: set[int] = set()
        self.short_rows = defaultdict[RowTemplate, list[int]](list)
        self.partial_rows: set[int] = set()
        self.doubtful_rows = defaultdict[str, list[int]](list)
        self.examples: set[str] = set()
        self.skipped: dict[str, tuple[int, int]] = {}  # the first line number and the count
        self._next_example_at = _FIRST_EXAMPLES

    def add(self, number: int, line: str, *, is_read: bool, copies: int = 1) -> None:
        if is_read and len(self.examples) >= _FIRST_EXAMPLES:
            if number < self._next_example_at or len(self.examples) >= _EXAMPLES_MAX:
                return
            self._next_example_at = number + number // 100
        line = zero_digits(line[:_LINE_LENGTH_MAX].encode(errors="replace")).decode()
        if is_read:
            self.examples.add(line)
        else:
            if line not in self.skipped:
                line = _HEX_ID.sub("0", line)
            first, count = self.skipped.get(line, (number, 0))
            self.skipped[line] = first, count + copies


def mark_explainable(
    entries: Iterable[CoverageEntry], logs: Sequence[LogLines], columns: Columns, lines: Sequence[int] = ()
) -> Iterator[CoverageEntry]:
    """Yield the entries. Those of lines that were set aside get the events that these lines could explain.

    Given the `lines` of the events of one file, those of doubtful rows get the events of these rows.
    """
    for entry in entries:
        events = set(entry.ambiguous_events or ())
        if lines and (doubtful := [line for log in logs for line in log.doubtful_rows.get(entry.name, ())]):
            events.update(columns.index[np.isin(lines, doubtful)].tolist())
        keys = {key for log in logs for key in log.updated_keys.get(entry.name, ())}
        if entry.kind == "line" and keys:
            events.update(_find_events_on(keys, columns))
        yield msgspec.structs.replace(entry, ambiguous_events=tuple(sorted(events))) if events else entry


def _find_events_on(keys: set[str | None], columns: Columns) -> list[int]:
    """Return the indices of the events that an update of one of these keys could affect."""
    spellings = {}
    for code in distinct_codes(columns.key[columns.key != ABSENT]):
        name = key_name(columns.values[code])
        spellings[code] = {name, name.translate(_DIGITS_AS_ZERO)}  # a skipped line has lost its digits
    has_unknown_key = bool(keys.difference(*spellings.values()))  # it may be a damaged one
    codes = [code for code, names in spellings.items() if has_unknown_key or names & keys]
    return list(columns.index[np.isin(columns.key, [ABSENT, *codes])].tolist())
