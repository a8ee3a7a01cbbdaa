"""Buffering of the rows of a text table, which are added or spilled in batches."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Final

from .cells import cell_of
from .codec import Draft
from .headings import Headings
from .parts import ColumnTable, RowBatch
from .rows import add_table

PART_ROWS: Final = 10_000
"""The number of rows per batch."""
KEPT: Final = 2
"""The number of final rows held back: the last may be truncated, and the one before it helps to detect that."""


class TextRows:
    """Collects the rows of a text table.

    Event rows are added immediately if their meaning does not depend on other rows. Operation rows wait, because they
    must be
    sorted. So do rows with times that are not declared as nanoseconds, because the unit is inferred from the whole
    column.
    """

    def __init__(self, headings: Headings, draft: Draft) -> None:
        self._headings, self._draft = headings, draft
        self._shelf = draft.shelf()
        in_ns = "time" not in headings.places or headings.units.get("time") == "ns"
        self._may_wait = headings.tells_operations or headings.missing is not None or not in_ns

    def take_all_but_last(self, columns: dict[str, list[str]], lines: list[int]) -> None:
        """Take all but the last two rows, removing them from `columns` and `lines`."""
        if len(lines) > KEPT:
            self._take({meaning: column[:-KEPT] for meaning, column in columns.items()}, lines[:-KEPT])
            del lines[:-KEPT]
            for column in columns.values():
                del column[:-KEPT]

    def _take(self, columns: dict[str, list[str]], lines: Sequence[int]) -> None:
        rows = RowBatch(columns=columns, lines=lines)
        if self._may_wait:
            self._shelf.put(rows)
        else:
            self._add(lambda: iter([rows]))

    def before(self) -> Iterator[Mapping[str, Iterable[str]]]:
        """Yield the action and value columns of the rows taken so far, in batches."""
        yield from (rows.columns for rows in self._shelf)
        for part in self._draft.so_far():
            yield {"action": map(cell_of, part.actions), "value": map(cell_of, part.values)}

    def end(self, columns: dict[str, list[str]], lines: Sequence[int]) -> None:
        """Take the last rows, and add all buffered rows to the history."""
        self._take(columns, lines)
        if self._may_wait:
            self._add(lambda: iter(self._shelf))
        self._draft.notes[:] = dict.fromkeys(self._draft.notes)  # each batch adds the same notes

    def _add(self, parts: Callable[[], Iterator[RowBatch]]) -> None:
        add_table(ColumnTable(self._headings, parts, is_text=True, dates=self._draft.dates), self._draft)
