"""Tables as text: cells between commas, semicolons, tabs or bars, below a row with the names of the columns.

    client;operation;key;value;result;start;end
    A;put;x;1;;2026-03-01 10:00:00.100;2026-03-01 10:00:00.200
    B;get;x;;7;2026-03-01 10:00:00.300;2026-03-01 10:00:00.400

A row is an operation with its begin and end, or an event with its `type` (invoke, ok, fail, info). What stands above the names
(a title, empty rows) is passed over. Where no row names them, columns are known by their number: `--columns process=1,action=2`.
"""

from __future__ import annotations

import csv
import re
import sys
from collections.abc import Iterator, Mapping, Sequence
from itertools import repeat
from typing import Any, Final

from ..errors import MalformedHistory
from ..sources import HEAD_BYTES, Source
from .codec import Draft
from .fields import decode_lines
from .headings import TIMES, Headings
from .jsonl import add_header, decode_object
from .last_line import PASSING_ON, TORN, cut_cell
from .outcomes import kind_named
from .row_parts import PART_ROWS, TextRows
from .table_lines import HEADER, write

__all__ = ("NAME", "read", "recognise", "write")

NAME = "csv"

_MARKS: Final = ",;\t|"
_WIDTH_MIN: Final = 2
"""Rows of more cells do not lose all but one."""
_ABOVE_MAX: Final = 30
"""How many lines may stand above the names."""
_NAME: Final = re.compile(r"[^{}\[\]:\"\0]{0,60}")


def recognise(head: bytes) -> bool:
    """Whether one of the first rows names columns that tell a history."""
    return _names_in(head, {}) is not None


def looks_like_a_table(head: bytes) -> bool:
    """Whether the widest of its first rows has three or more cells that can be names or an operation, and another has as many."""
    mark, first = _widest(head)
    return (
        len(first) > 2
        and (all(map(_NAME.fullmatch, first)) or any(cell.strip().lower() in PASSING_ON for cell in first))
        and sum(line.count(mark) >= len(first) - 1 for line in _first_lines(head)) > 1
    )


def read(source: Source, draft: Draft) -> None:
    """Add what the rows tell.

    Raises:
        MalformedHistory: a column is missing, or a row is broken and the draft is not lenient.
    """
    found = _names_in(source.head(), draft.columns)
    if found is None:
        mark, names = _widest(source.head())
        raise _nameless() if any(map(_is_told, names)) else Headings(names, draft.columns).complaint()
    mark, headings = found
    is_named = not (any(name.isdigit() for name in draft.columns.values()) and _is_a_row(headings))
    if not is_named:
        headings = Headings([str(number) for number in range(1, len(headings.names) + 1)], draft.columns)
    table = _Table(headings, draft, is_below=not is_named)
    rows = csv.reader(_text(source), delimiter=mark, strict=True)
    for line, row in _numbered(rows, draft):
        table.add(line, row)
    table.end(is_torn=not source.complete)
    table.taken.end(table.columns, table.lines)


def _is_a_row(headings: Headings) -> bool:
    """Whether what was taken for the names of columns is a row itself: it tells a time, or the type of an event."""
    told = {meaning: headings.names[place] for meaning, place in headings.places.items()}
    return any(_is_told(told[meaning]) for meaning in TIMES & told.keys()) or kind_named(told.get("type")) is not None


def _is_told(cell: str) -> bool:
    """Whether it is a number or a date, and no name."""
    return cell.strip()[:1].isdigit()


def _nameless() -> MalformedHistory:
    return MalformedHistory(
        "no row names the columns",
        hint="Write their names above the others, or say which is which: --columns process=1,action=2,value=3,start=4,end=5",
    )


class _Table:
    """Rows that become columns, many at once.

    Attributes:
        columns: the last rows, by what their columns mean.
        lines: their lines.
        taken: the rows before these.
    """

    def __init__(self, headings: Headings, draft: Draft, *, is_below: bool) -> None:
        self.columns: dict[str, list[str]] = {meaning: [] for meaning in headings.places}
        self.lines: list[int] = []
        self._places, self._draft = headings.places, draft
        self.taken = TextRows(headings, draft)
        self._names, self._width = list(headings.names), len(headings.names)
        self._rows: list[Sequence[str]] = []
        self._is_below, self._is_short = is_below, False
        self._others, self._is_other = 0, False

    def add(self, line: int, row: list[str]) -> None:
        """Take in a row; the names may stand there again, where files were joined."""
        if row == self._names:
            self._is_below = True
            return
        if not self._is_below and row and row[0].startswith(HEADER):
            add_header(decode_object(row[0].encode()), self._draft)
        if not self._is_below or not any(cell and not cell.isspace() for cell in row):
            return
        self._is_other = self._is_around(row)
        self._others += self._is_other
        if self._is_other:
            return
        self._is_short = len(row) < self._width
        if len(row) != self._width:
            if any(cell.strip() for cell in row[self._width :]):
                self._draft.leave_out(
                    MalformedHistory(
                        f"{len(row)} cells below {self._width} names",
                        line=line,
                        hint="Put a cell that has the mark between cells in it in quotation marks",
                    )
                )
                return
            row = [*row[: self._width], *repeat("", self._width - len(row))]
        self._rows.append(row)
        self.lines.append(line)
        if len(self._rows) == PART_ROWS:
            self._turn()
            self.taken.take_all_but_last(self.columns, self.lines)

    def _is_around(self, row: Sequence[str]) -> bool:
        """Whether it is a line that databases and Markdown draw, or a text below the table."""
        if len(row) == 1:
            return self._width > _WIDTH_MIN
        return row[len(row) // 2].lstrip(" :").startswith("--") and not any(cell.strip(" :-") for cell in row)

    def end(self, *, is_torn: bool) -> None:
        """Take in the last rows. One that has no end may have lost a part of its last value."""
        self._turn()
        if is_torn and self._is_other:
            self._draft.leave_out(MalformedHistory("the last line is torn, or no row", hint=TORN))
            return
        if self._others:
            self._draft.notes.append(f"passed over {self._others} lines that are no rows")
        last = next((meaning for meaning, place in self._places.items() if place == self._width - 1), None)
        cut = cut_cell(last, self.columns, self.taken.before) if is_torn and self.lines else None
        if cut is not None and cut.whole and last and self._draft.lenient and not self._is_short:
            self.columns[last][-1] = cut.whole
            self._draft.notes.append(cut.told())
        elif cut is not None or (is_torn and self.lines and self._is_short):
            for column in self.columns.values():
                column.pop()
            self._draft.leave_out(MalformedHistory("the last line is torn", line=self.lines.pop(), hint=TORN))

    def _turn(self) -> None:
        for meaning, place in self._places.items():
            cells = [row[place] for row in self._rows]
            self.columns[meaning].extend(cells if meaning in TIMES else map(sys.intern, cells))
        self._rows.clear()


def _numbered(rows: Any, draft: Draft) -> Iterator[tuple[int, list[str]]]:
    """The rows, each with the number of its first line."""
    while True:
        try:
            yield rows.line_num + 1, next(rows)
        except StopIteration:
            return
        except csv.Error as error:
            draft.leave_out(
                MalformedHistory(
                    f"no row of a table ({error})",
                    line=rows.line_num,
                    hint="A quotation mark may be missing, or stand in a cell that is not between quotation marks",
                )
            )


def _text(source: Source) -> Iterator[str]:
    """The lines as text, with their ends where a cell may go on in the next."""
    for first, lines in source.batches():
        text = decode_lines(lines, first).split("\n")
        yield from (f"{line}\n" for line in text) if any('"' in line for line in text) else text


def _first_lines(head: bytes) -> Sequence[str]:
    lines = head.decode(errors="replace").splitlines()
    return lines[:-1] if len(head) >= HEAD_BYTES and len(lines) > 1 else lines


def _cells(line: str, mark: str) -> list[str]:
    return next(csv.reader([line], delimiter=mark), [])


def _names_in(head: bytes, asked: Mapping[str, str]) -> tuple[str, Headings] | None:
    """The mark between cells, and the first row that names all columns that are needed."""
    for line in _first_lines(head)[:_ABOVE_MAX]:
        for mark in _MARKS:
            if line.count(mark) > 1:
                headings = _headings(_cells(line, mark), asked)
                if headings is not None and headings.missing is None:
                    return mark, headings
    return None


def _headings(names: Sequence[str], asked: Mapping[str, str]) -> Headings | None:
    try:
        return Headings(names, asked)
    except MalformedHistory:
        return None


def _widest(head: bytes) -> tuple[str, list[str]]:
    """The mark that gives one of the first rows the most cells, and the first row that has so many."""
    found = [(mark, _cells(line, mark)) for line in _first_lines(head)[:_ABOVE_MAX] for mark in _MARKS]
    return max(found, key=lambda each: sum(not cell.isspace() and cell != "" for cell in each[1]), default=(",", []))
