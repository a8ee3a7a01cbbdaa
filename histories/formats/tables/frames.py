"""Reading histories from in-memory tables: pandas and Polars frames, Arrow tables, dicts of columns, lists of rows.

None of these libraries is imported. Any object whose columns can be converted to lists is accepted.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from math import isnan
from typing import Any, Final

from ...errors import UsageError
from ...event import MISSING
from ...header import Header
from ...io.sources import DEFAULT_LIMITS
from ..codec import PartialHistory
from ..parsing.headings import Headings
from .column_table import ColumnTable, RowBatch
from .record_table import RecordTable
from .row_reader import unless_missing
from .rows import add_table

_HINT: Final = "Pass a pandas or Polars DataFrame, an Arrow table, a dict of columns or a list of dicts"


def read_frame(table: Any, columns: Mapping[str, str], *, header: Header) -> PartialHistory:
    """Read an in-memory table; see `History.from_table`."""
    draft = PartialHistory(DEFAULT_LIMITS, columns=columns)
    draft.header = header
    add_frame(table, draft)
    return draft


def add_frame(frame: Any, draft: PartialHistory) -> None:
    """Add the rows of `frame` to `draft`, using 1-based row numbers as line numbers.

    Raises:
        UsageError: `frame` is not a table.
        MalformedHistory: A column is missing, or a cell is invalid and reading is not lenient.
    """
    if _is_list_of_rows(frame):
        rows = list(frame)
        if not all(isinstance(row, Mapping) for row in rows):
            raise UsageError(f"{type(frame).__name__} is not a table. {_HINT}")
        records = RecordTable(draft)
        for number, row in enumerate(rows, 1):
            records.add(number, {str(name): _cell(cell) for name, cell in row.items()})
        records.end()
        return
    columns = _columns(frame)
    headings = Headings(list(columns), draft.columns)
    by_role = {role: _cells(columns[headings.names[place]]) for role, place in headings.indices.items()}
    sizes = {len(cells) for cells in by_role.values()}
    if len(sizes) > 1:
        raise UsageError(f"the columns differ in length: {' and '.join(map(str, sorted(sizes)))} rows")
    part = RowBatch(columns=by_role, lines=range(1, max(sizes, default=0) + 1))
    add_table(ColumnTable(headings, lambda: iter([part]), is_text=False, dates=draft.dates), draft)


def records_of(frame: Any) -> Iterable[Any]:
    """Return the items of a list, or the rows of a frame as dicts in which an empty cell is None."""
    if _is_list_of_rows(frame):
        return list(frame)
    columns = {name: [*map(unless_missing, _cells(column))] for name, column in _columns(frame).items()}
    return (dict(zip(columns, row, strict=True)) for row in zip(*columns.values(), strict=True))


def _is_list_of_rows(frame: Any) -> bool:
    is_iterable = isinstance(frame, Iterable) and not isinstance(frame, Mapping | str | bytes)
    return is_iterable and not hasattr(frame, "columns")


def _columns(frame: Any) -> dict[str, Any]:
    """Return the columns by name, each in its library's own type."""
    if isinstance(frame, Mapping):
        return {str(name): column for name, column in frame.items()}
    if hasattr(frame, "to_pydict"):
        return {str(name): column for name, column in frame.to_pydict().items()}
    if not hasattr(frame, "columns"):
        raise UsageError(f"{type(frame).__name__} is not a table. {_HINT}")
    return {str(name): frame[name] for name in frame.columns}


def _cells(column: Any) -> list[Any]:
    convert = getattr(column, "to_list", None) or getattr(column, "tolist", None)
    return [_cell(cell) for cell in (convert() if convert else column)]


def _cell(cell: Any) -> Any:
    """Convert a cell to a plain value, and any library's null marker to MISSING.

    A column with missing values stores integers as floats, so 1.0 is converted to 1.
    """
    if type(cell) in {str, int, bool}:
        return cell
    if type(cell) is float and cell.is_integer():
        return int(cell)
    if cell is None or type(cell).__name__ in {"NAType", "NaTType"} or (isinstance(cell, float) and isnan(cell)):
        return MISSING
    convert = getattr(cell, "item", None)  # a NumPy scalar
    return convert() if callable(convert) else cell
