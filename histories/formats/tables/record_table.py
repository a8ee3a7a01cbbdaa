"""A table built from rows that are objects. Its columns are known only after all rows have been read."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from itertools import chain
from typing import Any

from ...event import MISSING
from ..codec import PartialHistory
from ..parsing.headings import Headings
from .text_rows import BATCH_ROWS, HELD_BACK_ROWS
lazy from .column_table import Cells, ColumnTable, RowBatch, store_batches
lazy from .rows import add_table


class RecordTable:
    """Buffers object rows in batches until the last one has been read.

    Attributes:
        rows: The most recent rows; at least two if there are that many.
        lines: Their line numbers.
    """

    def __init__(self, draft: PartialHistory, *, is_text: bool = False) -> None:
        self._draft, self._is_text = draft, is_text
        self._buffer, self._names = draft.spill_buffer(), dict[str, Any]()
        self.rows: list[dict[str, Any]] = []
        self.lines: list[int] = []

    def add(self, line: int, fields: dict[str, Any]) -> None:
        """Add a row. A missing field is an empty cell."""
        self._names.update(fields)
        self.rows.append(fields)
        self.lines.append(line)
        if len(self.rows) >= BATCH_ROWS + HELD_BACK_ROWS:
            self._buffer.put((self.rows[:-HELD_BACK_ROWS], self.lines[:-HELD_BACK_ROWS]))
            del self.rows[:-HELD_BACK_ROWS], self.lines[:-HELD_BACK_ROWS]

    @property
    def headings(self) -> Headings:
        """The roles of all field names seen so far."""
        return Headings(list(self._names), self._draft.columns)

    def columns(self, headings: Headings, rows: Sequence[Mapping[str, Any]]) -> dict[str, Cells]:
        """Return `rows` as columns by role."""
        absent = "" if self._is_text else MISSING
        names = {role: headings.names[place] for role, place in headings.indices.items()}
        return {role: [row.get(name, absent) for row in rows] for role, name in names.items()}

    def earlier_batches(self, headings: Headings) -> Iterator[dict[str, Cells]]:
        """Yield the rows before `self.rows`, as batches of columns."""
        return (self.columns(headings, rows) for rows, _ in self._buffer)

    def end(self) -> None:
        """Add all rows to the history."""
        headings = self.headings

        def batches() -> Iterator[RowBatch]:
            for rows, lines in chain(self._buffer, [(self.rows, self.lines)]):
                yield RowBatch(columns=self.columns(headings, rows), lines=lines)
                rows.clear()  # free the objects, which are larger than the columns

        parts = store_batches(batches(), self._draft.spill_buffer())
        add_table(ColumnTable(headings, parts, is_text=self._is_text, dates=self._draft.dates), self._draft)
