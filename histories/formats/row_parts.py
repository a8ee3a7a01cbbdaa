"""The rows of a long table while they are read: they are added, or wait, part by part."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Final

from .cells import cell_of
from .codec import Draft
from .headings import Headings
from .parts import ColumnTable, RowBatch
from .rows import add_table

PART_ROWS: Final = 10_000
"""So many rows are read at once."""
KEPT: Final = 2
"""The last row may be torn, which the one before it helps to tell."""


class TextRows:
    """Takes all rows of a table but the last, whose cells are text.

    Each that is an event is added at once if it means the same whatever the others say. Others wait: operations have to be
    sorted; and of times only those in nanoseconds need no look at all of them.
    """

    def __init__(self, headings: Headings, draft: Draft) -> None:
        self._headings, self._draft = headings, draft
        self._shelf = draft.shelf()
        in_ns = "time" not in headings.places or headings.units.get("time") == "ns"
        self._may_wait = headings.tells_operations or headings.missing is not None or not in_ns

    def take_all_but_last(self, columns: dict[str, list[str]], lines: list[int]) -> None:
        """Take these rows but the last two, and forget them."""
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
        """What the rows that were taken had in the columns that hold actions and values, part by part."""
        yield from (rows.columns for rows in self._shelf)
        for part in self._draft.so_far():
            yield {"action": map(cell_of, part.actions), "value": map(cell_of, part.values)}

    def end(self, columns: dict[str, list[str]], lines: Sequence[int]) -> None:
        """Take the last rows, and add all that waited."""
        self._take(columns, lines)
        if self._may_wait:
            self._add(lambda: iter(self._shelf))
        self._draft.notes[:] = dict.fromkeys(self._draft.notes)  # each part has the same ones

    def _add(self, parts: Callable[[], Iterator[RowBatch]]) -> None:
        add_table(ColumnTable(self._headings, parts, is_text=True, dates=self._draft.dates), self._draft)
