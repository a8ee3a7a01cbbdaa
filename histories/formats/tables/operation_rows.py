"""Reading tables in which each row is an operation with a start and an end time."""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from functools import cache
from typing import Any, Final

from ...errors import MalformedHistory
from ...event import MISSING, Kind
from ...values import Value
from ..codec import PartialHistory
from ..parsing.cells import is_empty
from ..parsing.outcomes import is_failure_word, parse_outcome
from .column_table import Cells, ColumnTable, RowBatch
from .operation_sink import OperationSink
from .row_reader import RowReader, error_or_none, is_read

_SAME_CLOCK_HINT: Final = "Both times must use the same clock and unit"


def add_operations(table: ColumnTable, draft: PartialHistory) -> None:
    """Add each row's invocation and completion at their times.

    A row with an invalid cell is skipped only if it is a read. Any other operation may have been observed by other
    clients, so it is salvaged: it is added as an indeterminate operation that starts at the table's earliest time.
    """

    @cache
    def written() -> Collection[Value]:
        """Return the written values that look like failure words; as results they may be real values."""
        return _failure_like_values(table, PartialHistory(draft.limits, lenient=True))

    operations = OperationSink(draft)
    salvaged: list[dict[str, Any]] = []
    earliest: int | None = None
    size = 0
    for rows in table.batches():
        part = _OperationBatch(rows, table, draft, size)
        fields = part.read(written)
        earliest = min((start for start in (earliest, *fields["start"]) if start is not None), default=None)
        salvaged.append(_select_rows(fields, part.salvaged))
        operations.add(**_select_rows(fields, part.valid))
        size += len(rows.lines)
    for fields in salvaged:
        operations.add(**{**fields, "start": [earliest or 0] * len(fields["start"])})
    operations.finish()


def _select_rows(fields: dict[str, Any], rows: Sequence[int]) -> dict[str, Any]:
    if len(rows) == len(fields["rows"]):
        return fields
    return {name: [column[row] for row in rows] for name, column in fields.items()}


def _failure_like_values(table: ColumnTable, draft: PartialHistory) -> Collection[Value]:
    values = set[Value]()
    for rows in table.batches():
        reader = RowReader(rows, table, draft)
        values.update(each for each in reader.arguments(reader.action()) if is_failure_word(each))
    return values


class _OperationBatch:
    """A batch of operation rows.

    Attributes:
        salvaged: The invalid rows whose operation may have taken effect, regardless of their status.
    """

    def __init__(self, rows: RowBatch, table: ColumnTable, draft: PartialHistory, before: int) -> None:
        self._rows, self._draft, self._first_row = rows, draft, before
        self._reader = RowReader(rows, table, draft)
        self._columns = self._reader.columns
        self.salvaged: list[int] = []

    @property
    def valid(self) -> Sequence[int]:
        """The valid rows."""
        excluded = self._columns.invalid_rows | {*self.salvaged}
        return (
            [row for row in range(self._columns.size) if row not in excluded] if excluded else range(self._columns.size)
        )

    def read(self, written: Callable[[], Collection[Value]]) -> dict[str, Any]:
        """Parse all rows, and return the arguments for `OperationSink.add`."""
        reader, columns = self._reader, self._columns
        action = reader.action()
        argument, result = reader.arguments(action), columns.values("result")
        error, status = [error_or_none(each) for each in columns.values("error")], columns.cells("status")
        start, end = columns.times("start", "end")
        outcome = [Kind.OK] * columns.size
        for row in range(columns.size):
            word = status[row] if status else None
            if is_empty(word) and is_failure_word(result[row]) and result[row] not in written():
                word = result[row]
            outcome[row] = _outcome(word, error[row], end[row])
            if outcome[row] is not Kind.OK:
                result[row] = MISSING
            elif result[row] is MISSING and is_read(action[row]):
                result[row], argument[row] = (None if argument[row] is MISSING else argument[row]), MISSING
        self._validate_times(start, end)
        process = self._processes()
        self.salvaged = [
            row for row in sorted(columns.invalid_rows) if action[row] is not None and not is_read(action[row])
        ]
        for row in self.salvaged:
            process[row], outcome[row], result[row] = f"line {self._rows.lines[row]}", Kind.INFO, MISSING
            end[row] = None
        columns.invalid_rows -= {*self.salvaged}
        fields = {
            "rows": range(self._first_row, self._first_row + columns.size),
            "lines": self._rows.lines,
            "process": process,
            "argument": argument,
            "result": result,
            "outcome": outcome,
            "start": start,
            "end": end,
            "error": error,
            **reader.common(action),
        }
        self.salvaged = [row for row in self.salvaged if row not in columns.invalid_rows]
        return fields

    def _validate_times(self, start: Cells, end: Cells) -> None:
        for row, (start_time, end_time) in enumerate(zip(start, end, strict=True)):
            if start_time is None:
                self._columns.reject(row, MalformedHistory("the start time is missing"), "start")
            elif end_time is not None and end_time < start_time:
                self._columns.reject(
                    row, MalformedHistory("the operation ends before it starts", hint=_SAME_CLOCK_HINT), "end"
                )

    def _processes(self) -> Cells:
        if "process" in self._rows.columns:
            return self._reader.processes()
        if not self._first_row:
            self._draft.notes.append("no process column: each operation is treated as its own client")
        return [*range(self._first_row, self._first_row + self._columns.size)]


def _outcome(status: Any, error: Value, end: int | None) -> Kind:
    """Return an operation's outcome. It is indeterminate without an end time, or with an error and no status."""
    if end is None:
        return Kind.INFO
    if not is_empty(status):
        return parse_outcome(status)
    return Kind.OK if error is None else Kind.INFO
