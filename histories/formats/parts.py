"""Tables that are read part by part: what a column says may depend on all of it."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import cached_property
from typing import Any, Final, TypeAlias

import msgspec

from .dates import First
from .headings import TIMES, Headings
from .table_clocks import TableClocks

Cells: TypeAlias = list[Any]
"""One column. Text that is empty, None and MISSING are no cell."""

_NULLS: Final = frozenset({"NULL", "null", "None", "nil", "NA", "NaN", "NaT", "\\N"})


class RowBatch(msgspec.Struct, kw_only=True):
    """Some rows that follow one another.

    Attributes:
        columns: the column of each meaning, all of one length.
        lines: the line of each row in its file, or its number.
    """

    columns: dict[str, Cells]
    lines: Sequence[int]


class ColumnTable:
    """A table in columns.

    Attributes:
        headings: what the columns mean.
        is_text: whether all cells are text, which may spell other values.
    """

    def __init__(
        self, headings: Headings, parts: Callable[[], Iterator[RowBatch]], *, is_text: bool, dates: First | None
    ) -> None:
        self.headings, self.is_text = headings, is_text
        self._parts, self._dates = parts, dates

    def parts(self) -> Iterator[RowBatch]:
        """All rows, in their order."""
        for rows in self._parts():
            for meaning in TIMES & rows.columns.keys():
                rows.columns[meaning] = _without_nulls(rows.columns[meaning])
            yield rows

    @cached_property
    def clocks(self) -> TableClocks:
        """By which the times were told."""
        meanings = ("start", "end") if self.headings.tells_operations else ("time",)
        return TableClocks(self.headings, meanings, self._columns, self._dates)

    def _columns(self) -> Iterator[Mapping[str, Cells]]:
        return (rows.columns for rows in self.parts())


def _without_nulls(times: Cells) -> Cells:
    """Times, of which one that there is not may be called NULL, as databases do."""
    return ["" if type(time) is str and time.strip() in _NULLS else time for time in times]
