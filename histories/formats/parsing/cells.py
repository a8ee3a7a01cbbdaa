"""Parsing and formatting of table cells. Text that spells a JSON value is that value; any other text is a string.

Two cells have the same value only if their text is equal or differs in a way that spreadsheets and data frames
introduce: `true` and `TRUE`, `1.5` and `1,5`, `1` and `1.00`. So `007` and `1e5` remain strings, and a whole float is
written `1.0e0`. A cell may hold JSON: `"7"` with the quotes is a string.
"""

from __future__ import annotations

import re
from math import isfinite
from typing import Any, Final

import msgspec

from ...errors import MalformedHistory
from ...event import MISSING, Missing, Process
from ...values import DEPTH_MAX, Value, freeze, to_json

_LITERALS: Final = {
    "": MISSING, "null": None, "NULL": None, "None": None, "nil": None,
    "true": True, "True": True, "TRUE": True, "false": False, "False": False, "FALSE": False,
}  # fmt: skip
_WHOLE: Final = re.compile(r"(-?[1-9]\d*|0)(?:\.0+|,00?)?", re.ASCII)
"""A whole number. The comma of `1,000` may separate thousands, so that is text."""
_ROUNDED: Final = re.compile(r"-?\d(?:[.,]\d+)?E[+-]\d\d+", re.ASCII)
_FORMULA_ERRORS: Final = frozenset({"#DIV/0!", "#N/A", "#NAME?", "#NULL!", "#NUM!", "#REF!", "#VALUE!"})
"""The error values that spreadsheets show for a failed formula."""
_DECIMAL: Final = re.compile(r"-?\d+[.,]\d+", re.ASCII)
_SCALED: Final = re.compile(r"-?\d+\.\d+e[+-]?\d+", re.ASCII)
_DIGITS_MAX: Final = 4300
"""Python's limit on the number of digits that `int` parses."""


def is_empty(cell: Any) -> bool:
    return cell is None or cell is MISSING or (type(cell) is str and not cell.strip())


def is_null(cell: str) -> bool:
    """Return whether a cell is empty or a spelling of null."""
    return cell in _LITERALS and is_empty(_LITERALS[cell])


def parse_cell(cell: str, depth_max: int = DEPTH_MAX) -> Value | Missing:
    """Parse a cell. Return MISSING if it is empty.

    Raises:
        MalformedHistory: The value is nested too deeply, or was corrupted by a spreadsheet.
    """
    text = cell.strip()
    if text in _LITERALS:
        return _LITERALS[text]
    if text[0] in '[{"':
        try:
            decoded: Any = msgspec.json.decode(text)
        except msgspec.DecodeError, ValueError, RecursionError:
            return text
        return freeze(decoded, depth_max=depth_max)
    if _ROUNDED.fullmatch(text):
        raise MalformedHistory(
            f"{text} lost digits in a spreadsheet", hint="Format the column as text before you save it"
        )
    if text in _FORMULA_ERRORS:
        raise MalformedHistory(f"{text} is a spreadsheet formula error", hint="Fix the formula and save the file again")
    number = _number(text)
    return text if number is None else number


def _number(text: str) -> int | float | None:
    """Return the number that `text` spells, or None if it is not a number's canonical spelling."""
    if (whole := _WHOLE.fullmatch(text)) and len(text) <= _DIGITS_MAX:
        return int(whole[1])
    if _DECIMAL.fullmatch(text):
        number = float(text.replace(",", "."))
        return number if repr(number) == text.replace(",", ".") else None
    if _SCALED.fullmatch(text):
        number = float(text)
        return number if isfinite(number) and _format_float(number) == text else None
    return None


def parse_process(cell: str) -> Process:
    """Parse a cell as a process: an integer, or any text."""
    value = parse_cell(cell)
    return value if type(value) is int or type(value) is str else cell.strip()


def parse_word(cell: str) -> str:
    """Parse a cell as a string. It is quoted if it would otherwise look like another type."""
    text = cell.strip()
    value = parse_cell(text) if text.startswith('"') else text
    return value if isinstance(value, str) else text


def format_cell(value: Value | Missing) -> str:
    """Format `value` as a cell. A string is left unquoted unless it would be parsed as another value."""
    if isinstance(value, Missing):
        return ""
    if isinstance(value, float):
        return _format_float(value)
    return value if isinstance(value, str) and _round_trips(value) else to_json(value)


def _round_trips(text: str) -> bool:
    try:
        return text.isprintable() and parse_cell(text) == text
    except MalformedHistory:
        return False


def _format_float(number: float) -> str:
    """Format a float so that it is parsed as one again: 2.5, but 1.0e0 instead of 1.0."""
    text = repr(number)
    if "e" not in text:
        return f"{text}e0" if text.endswith(".0") else text
    digits, _, power = text.partition("e")
    return f"{digits if '.' in digits else f'{digits}.0'}e{power.removeprefix('+')}"
