"""A table as a history: one row an event, or one row an operation with its begin and end."""

from __future__ import annotations

from typing import Any, Final

from ..errors import MalformedHistory
from ..event import MISSING, Kind
from ..values import to_json
from .codec import Draft
from .operation_rows import add_operations
from .outcomes import kind_named
from .parts import ColumnTable, RowBatch
from .row_reader import RowReader, reads, unless_missing, wrong

_NAMED_MAX: Final = 10


def add_table(table: ColumnTable, draft: Draft) -> None:
    """Add what the rows tell, and say how their times were understood.

    Raises:
        MalformedHistory: a column is missing, or a cell is not what it should be and the draft is not lenient.
    """
    if table.headings.missing:
        raise table.headings.complaint()
    if table.headings.tells_operations:
        add_operations(table, draft)
    else:
        for rows in table.parts():
            _add_events(rows, table, draft)
    if unused := table.headings.unused:
        more = f" and {len(unused) - _NAMED_MAX} more" if len(unused) > _NAMED_MAX else ""
        draft.notes.append(f"not looked at: {', '.join(unused[:_NAMED_MAX])}{more}")


def _add_events(rows: RowBatch, table: ColumnTable, draft: Draft) -> None:
    """Add the event of each row, in their order."""
    reader = RowReader(rows, table, draft)
    columns = reader.columns
    kind, action = columns.read("type", _kind), reader.action()
    value, result, error = reader.arguments(action), columns.values("result"), columns.values("error")
    for row, each in enumerate(kind):
        if each is Kind.OK and result[row] is not MISSING:
            value[row] = result[row]
        elif each is Kind.OK and value[row] is MISSING and reads(action[row]):
            value[row] = None
        error[row] = wrong(error[row]) if each in {Kind.INVOKE, Kind.OK} else unless_missing(error[row])
    told = {
        "process": reader.processes(),
        "kind": kind,
        "value": value,
        "time": columns.times("time")[0],
        "error": error,
        **reader.common(action),
    }
    kept = [row for row in range(columns.size) if row not in columns.broken]
    if len(kept) < columns.size:
        told = {name: [column[row] for row in kept] for name, column in told.items()}
    draft.add_rows([rows.lines[row] for row in kept], **told)


def _kind(cell: Any) -> Kind:
    kind = kind_named(cell)
    if kind is None:
        raise MalformedHistory(f"unknown type {to_json(cell)[:60]}", hint="It is one of invoke, ok, fail, info")
    return kind
