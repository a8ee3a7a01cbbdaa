"""Tables in memory as histories: frames of pandas and Polars, tables of Arrow, dicts of columns, lists of rows.

None of these libraries is needed: what has columns that can be made lists is a frame.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from math import isnan
from typing import Any, Final

from .errors import UsageError
from .event import MISSING
from .formats.codec import Draft
from .formats.headings import Headings
from .formats.parts import ColumnTable, RowBatch
from .formats.record_parts import Records
from .formats.rows import add_table
from .header import Header
from .sources import DEFAULT_LIMITS

_HINT: Final = "Give a frame of pandas or Polars, a table of Arrow, a dict of columns or a list of dicts"


def draft_of(table: Any, columns: Mapping[str, str], *, header: Header) -> Draft:
    """What this table tells; see `History.from_table`."""
    draft = Draft(DEFAULT_LIMITS, columns=columns)
    draft.header = header
    add_frame(table, draft)
    return draft


def add_frame(frame: Any, draft: Draft) -> None:
    """Add what the rows of a table tell; their numbers, from 1, are the lines.

    Raises:
        UsageError: it is no table.
        MalformedHistory: a column is missing, or a cell is not what it should be and the draft is not lenient.
    """
    if isinstance(frame, Iterable) and not hasattr(frame, "columns") and not isinstance(frame, Mapping | str | bytes):
        rows = list(frame)
        if not all(isinstance(row, Mapping) for row in rows):
            raise UsageError(f"{type(frame).__name__} is no table. {_HINT}")
        records = Records(draft)
        for number, row in enumerate(rows, 1):
            records.add(number, {str(name): _cell(cell) for name, cell in row.items()})
        records.end()
        return
    columns = _columns(frame)
    headings = Headings(list(columns), draft.columns)
    told = {meaning: _cells(columns[headings.names[place]]) for meaning, place in headings.places.items()}
    sizes = {len(cells) for cells in told.values()}
    if len(sizes) > 1:
        raise UsageError(f"columns of {' and '.join(map(str, sorted(sizes)))} rows are no table")
    part = RowBatch(columns=told, lines=range(1, max(sizes, default=0) + 1))
    add_table(ColumnTable(headings, lambda: iter([part]), is_text=False, dates=draft.dates), draft)


def _columns(frame: Any) -> dict[str, Any]:
    """The columns by name, as whatever the library has for a column."""
    if isinstance(frame, Mapping):
        return {str(name): column for name, column in frame.items()}
    if hasattr(frame, "to_pydict"):
        return {str(name): column for name, column in frame.to_pydict().items()}
    if not hasattr(frame, "columns"):
        raise UsageError(f"{type(frame).__name__} is no table. {_HINT}")
    return {str(name): frame[name] for name in frame.columns}


def _cells(column: Any) -> list[Any]:
    """A column as a list of plain values."""
    make = getattr(column, "to_list", None) or getattr(column, "tolist", None)
    return [_cell(cell) for cell in (make() if make else column)]


def _cell(cell: Any) -> Any:
    """A cell as a plain value; what libraries have for no value is MISSING.

    Whole numbers are fractions there where others of their column are missing: 1.0 is 1.
    """
    if type(cell) in {str, int, bool}:
        return cell
    if type(cell) is float and cell.is_integer():
        return int(cell)
    if cell is None or type(cell).__name__ in {"NAType", "NaTType"} or (isinstance(cell, float) and isnan(cell)):
        return MISSING
    make = getattr(cell, "item", None)  # a number of numpy
    return make() if callable(make) else cell
