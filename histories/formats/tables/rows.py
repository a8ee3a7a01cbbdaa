"""Conversion of a table to events. Each row is an event, or an operation with a start and an end time."""

from __future__ import annotations

from typing import Any, Final

from ...errors import MalformedHistory
from ...event import MISSING, Kind
from ...values import to_json
from ..codec import PartialHistory
from ..parsing.outcomes import parse_kind
from .column_table import ColumnTable, RowBatch
from .operation_rows import add_operations
from .row_reader import RowReader, error_or_none, is_read, unless_missing

_NAMED_MAX: Final = 10


def add_table(table: ColumnTable, draft: PartialHistory) -> None:
    """Add the rows of `table` to `draft`, with notes on how times were read and which columns were ignored.

    Raises:
        MalformedHistory: A column is missing, or a cell is invalid and reading is not lenient.
    """
    if table.headings.missing:
        raise table.headings.missing_column_error()
    if table.headings.has_operation_rows:
        add_operations(table, draft)
    else:
        for rows in table.batches():
            _add_events(rows, table, draft)
    if unused := table.headings.unused:
        more = f" and {len(unused) - _NAMED_MAX} more" if len(unused) > _NAMED_MAX else ""
        draft.notes.append(f"ignored columns: {', '.join(unused[:_NAMED_MAX])}{more}")


def _add_events(rows: RowBatch, table: ColumnTable, draft: PartialHistory) -> None:
    reader = RowReader(rows, table, draft)
    columns = reader.columns
    kind, action = columns.read("type", _kind), reader.action()
    value, result, error = reader.arguments(action), columns.values("result"), columns.values("error")
    for row, each in enumerate(kind):
        if each is Kind.OK and result[row] is not MISSING:
            value[row] = result[row]
        elif each is Kind.OK and value[row] is MISSING and is_read(action[row]):
            value[row] = None
        error[row] = error_or_none(error[row]) if each in {Kind.INVOKE, Kind.OK} else unless_missing(error[row])
    fields = {
        "process": reader.processes(),
        "kind": kind,
        "value": value,
        "time": columns.times("time")[0],
        "error": error,
        **reader.common(action),
    }
    valid = [row for row in range(columns.size) if row not in columns.invalid_rows]
    if len(valid) < columns.size:
        fields = {name: [column[row] for row in valid] for name, column in fields.items()}
    draft.add_rows([rows.lines[row] for row in valid], **fields)


def _kind(cell: Any) -> Kind:
    kind = parse_kind(cell)
    if kind is None:
        raise MalformedHistory(f"unknown type {to_json(cell)[:60]}", hint="Use one of invoke, ok, fail, info")
    return kind
