"""Values in the cells of a table: text that spells a value of JSON is that value, and all other text is itself.

Two cells mean one value only where they are one text, or differ as spreadsheets and frames spell them: `true` and `TRUE`, `1.5`
and `1,5`, `1` and `1.0`. So `007` and `1e5` stay text. A fraction that is whole is written `1.0e0`. A cell may hold JSON: `"7"` in
quotation marks is text.
"""

from __future__ import annotations

import re
from math import isfinite
from typing import Any, Final

import msgspec

from ..errors import MalformedHistory
from ..event import MISSING, Missing, Process
from ..values import DEPTH_MAX, Value, freeze, to_json

_WORDS: Final = {
    "": MISSING, "null": None, "NULL": None, "None": None, "nil": None,
    "true": True, "True": True, "TRUE": True, "false": False, "False": False, "FALSE": False,
}  # fmt: skip
_INTEGER: Final = re.compile(r"-?[1-9]\d*|0", re.ASCII)
_SHORTENED: Final = re.compile(r"-?\d(?:[.,]\d+)?E[+-]\d\d+", re.ASCII)
_DAMAGED: Final = frozenset({"#DIV/0!", "#N/A", "#NAME?", "#NULL!", "#NUM!", "#REF!", "#VALUE!"})
"""What spreadsheets show where a formula went wrong."""
_DECIMAL: Final = re.compile(r"-?\d+[.,]\d+", re.ASCII)
_SCALED: Final = re.compile(r"-?\d+\.\d+e[+-]?\d+", re.ASCII)
_DIGITS_MAX: Final = 4300
"""Python reads no longer number."""


def is_empty(cell: Any) -> bool:
    """Whether a cell says nothing."""
    return cell is None or cell is MISSING or (type(cell) is str and not cell.strip())


def value_of(cell: str, depth_max: int = DEPTH_MAX) -> Value | Missing:
    """The value that this cell holds; MISSING where it is empty.

    Raises:
        MalformedHistory: it is nested too deeply, or a spreadsheet has damaged it.
    """
    text = cell.strip()
    if text in _WORDS:
        return _WORDS[text]
    if text[0] in '[{"':
        try:
            told: Any = msgspec.json.decode(text)
        except (msgspec.DecodeError, ValueError, RecursionError):
            return text
        return freeze(told, depth_max=depth_max)
    if _SHORTENED.fullmatch(text):
        raise MalformedHistory(
            f"{text} lost digits in a spreadsheet", hint="Format the column as text before you save it"
        )
    if text in _DAMAGED:
        raise MalformedHistory(f"{text} is what a spreadsheet says of a broken formula", hint="Mend it, and save again")
    number = _number(text)
    return text if number is None else number


def _number(text: str) -> int | float | None:
    """The number that is spelled so; None where another spelling is the usual one."""
    if _INTEGER.fullmatch(text) and len(text) <= _DIGITS_MAX:
        return int(text)
    if _DECIMAL.fullmatch(text):
        if text[-2:] in {".0", ",0"} and _INTEGER.fullmatch(text[:-2]):
            return int(text[:-2])
        number = float(text.replace(",", "."))
        return number if repr(number) == text.replace(",", ".") else None
    if _SCALED.fullmatch(text):
        number = float(text)
        return number if isfinite(number) and _spelt(number) == text else None
    return None


def process_of(cell: str) -> Process:
    """The client that this cell names: a number, or any text."""
    value = value_of(cell)
    return value if type(value) is int or type(value) is str else cell.strip()


def word_of(cell: str) -> str:
    """The word that this cell holds, which stands in quotation marks where it could be another value."""
    text = cell.strip()
    value = value_of(text) if text.startswith('"') else text
    return value if isinstance(value, str) else text


def cell_of(value: Value | Missing) -> str:
    """The cell that holds this value: text as it is, unless it would be read as another value."""
    if isinstance(value, Missing):
        return ""
    if isinstance(value, float):
        return _spelt(value)
    return value if isinstance(value, str) and _is_itself(value) else to_json(value)


def _is_itself(text: str) -> bool:
    """Whether the cell with this text is read as this text."""
    try:
        return text.isprintable() and value_of(text) == text
    except MalformedHistory:
        return False


def _spelt(number: float) -> str:
    """A fraction as it is read again: 2.5, and 1.0e0 where 1.0 would be a whole number."""
    text = repr(number)
    if "e" not in text:
        return f"{text}e0" if text.endswith(".0") else text
    digits, _, power = text.partition("e")
    return f"{digits if '.' in digits else f'{digits}.0'}e{power.removeprefix('+')}"
