"""Writing a history as CSV, with one row per event.

A spreadsheet runs a cell that begins with `=`, `+`, `-` or `@` as a formula. Such text is written as a JSON string,
with its quotation marks, like any other text that would be mistaken for something else (see `parsing.cells`).
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from typing import Any, Final

from ...columnar.columns import ABSENT, KINDS, NO_TIME, Columns
from ...columnar.pages import Paged
from ...event import MISSING, Missing
from ...header import EMPTY_HEADER
from ...values import Value, to_json
from ..json.jsonl import encode_header
from ..line_based.writer import Formatter, format_lines
from ..parsing.cells import format_cell

HEADER: Final = '{"upheld":'
"""The prefix of the cell that holds the history's header."""
_NAMES: Final = b"process,type,f,key,value,time_ns,session,node,error\n"
_FORMULA: Final = re.compile(r"(?:^|;)[\s\"]*[=+\-@\uff1d\uff0b\uff0d\uff20]")
"""The start of a formula, also in full-width characters, and after the delimiter of many European spreadsheets."""


def write(history: Paged) -> Iterator[bytes]:
    """Yield the column names and the rows. A non-empty header is written in a cell above them.

    Extra fields are omitted, because the table has no column for them.
    """
    if history.recorded_header != EMPTY_HEADER:
        yield f"{_quote(_escape_formulas(encode_header(history.recorded_header).decode().rstrip()))}\n".encode()
    yield _NAMES
    for page in history.pages():
        yield from _rows(page.own)


def _rows(columns: Columns) -> Iterator[bytes]:
    def cells(table: Sequence[Any]) -> Formatter:
        return lambda code: "," if code == ABSENT else f",{_cell(table[code])}"

    return format_lines(
        (columns.process, lambda code: _cell(columns.processes[code])),
        (columns.kind, lambda code: f",{KINDS[code]}"),
        (columns.action, cells(columns.actions)),
        (columns.key, cells(columns.values)),
        (columns.value, cells(columns.values)),
        (columns.time, lambda time: "," if time == NO_TIME else f",{time}"),
        (columns.session, cells(columns.sessions)),
        (columns.node, cells(columns.nodes)),
        (columns.index, lambda index: f",{_cell(columns.errors.get(index, MISSING))}\n"),
    )


def _cell(value: Value | Missing) -> str:
    text = format_cell(value)
    if type(value) in {int, float} or not _FORMULA.search(text):
        return _quote(text)
    return _quote(_escape_formulas(to_json(value)))


def _escape_formulas(json: str) -> str:
    """Return equivalent JSON in which no formula follows a semicolon. JSON has semicolons only inside strings."""
    return json.replace(";", "\\u003b") if _FORMULA.search(json) else json


def _quote(cell: str) -> str:
    """Quote a CSV cell if necessary."""
    return '"{}"'.format(cell.replace('"', '""')) if any(mark in cell for mark in '",\r\n') else cell
