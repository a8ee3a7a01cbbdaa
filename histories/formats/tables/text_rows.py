"""Buffering of the rows of a text table, which are added or spilled in batches."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Final

from ..codec import PartialHistory
from ..parsing.cells import format_cell
from ..parsing.headings import Headings
lazy from .column_table import ColumnTable, RowBatch
lazy from .rows import add_table

BATCH_ROWS: Final = 10_000
"""The number of rows per batch."""
HELD_BACK_ROWS: Final = 2
"""The number of final rows held back: the last may be truncated, and the one before it helps to detect that."""


class TextRows:
    """Collects the rows of a text table.

    Event rows are added immediately if their meaning does not depend on other rows. Two kinds of rows are buffered
    until the end: operation rows, which must be sorted, and rows whose times are not declared as nanoseconds, whose
    unit is inferred from the whole column.
    """

    def __init__(self, headings: Headings, draft: PartialHistory) -> None:
        self._headings, self._draft = headings, draft
        self._buffer = draft.spill_buffer()
        in_ns = "time" not in headings.indices or headings.units.get("time") == "ns"
        self._must_buffer = headings.has_operation_rows or headings.missing is not None or not in_ns

    def take_all_but_last(self, columns: dict[str, list[str]], lines: list[int]) -> None:
        """Take all but the last two rows, removing them from `columns` and `lines`."""
        if len(lines) > HELD_BACK_ROWS:
            self._take({role: column[:-HELD_BACK_ROWS] for role, column in columns.items()}, lines[:-HELD_BACK_ROWS])
            del lines[:-HELD_BACK_ROWS]
            for column in columns.values():
                del column[:-HELD_BACK_ROWS]

    def _take(self, columns: dict[str, list[str]], lines: Sequence[int]) -> None:
        rows = RowBatch(columns=columns, lines=lines)
        if self._must_buffer:
            self._buffer.put(rows)
        else:
            self._add(lambda: iter([rows]))

    def earlier_batches(self) -> Iterator[Mapping[str, Iterable[str]]]:
        """Yield the action and value columns of the rows taken so far, in batches."""
        yield from (rows.columns for rows in self._buffer)
        for part in self._draft.batches_so_far():
            yield {"action": map(format_cell, part.actions), "value": map(format_cell, part.values)}

    def end(self, columns: dict[str, list[str]], lines: Sequence[int]) -> None:
        """Take the last rows, and add all buffered rows to the history."""
        self._take(columns, lines)
        if self._must_buffer:
            self._add(lambda: iter(self._buffer))
        self._draft.notes[:] = dict.fromkeys(self._draft.notes)  # each batch adds the same notes

    def _add(self, parts: Callable[[], Iterator[RowBatch]]) -> None:
        add_table(ColumnTable(self._headings, parts, is_text=True, dates=self._draft.dates), self._draft)
