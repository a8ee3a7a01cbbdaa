"""The columns of a table, read one after the other: what each of their cells says."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final

from ..errors import MalformedHistory
from ..event import MISSING, Missing
from ..values import freeze
from .cells import is_empty, value_of
from .clocks import TableClock
from .codec import Draft
from .headings import TIMES
from .parts import Cells, ColumnTable, RowBatch

_MEETING: Final = frozenset({str, int, type(None), Missing})
"""Types whose values are equal only where they are the same."""


def _is_nothing(cell: Any) -> bool:
    return cell is None or cell is MISSING


class RowColumns:
    """What the columns say, each of which is looked at once.

    Attributes:
        size: how many rows there are.
        broken: the rows with a cell that is not what it should be.
    """

    def __init__(self, rows: RowBatch, table: ColumnTable, draft: Draft) -> None:
        self._rows, self._table, self._draft = rows, table, draft
        self.size = len(rows.lines)
        self.broken: set[int] = set()

    def cells(self, meaning: str) -> Cells | None:
        """The column with this meaning as the table has it."""
        return self._rows.columns.get(meaning)

    def values(self, meaning: str) -> Cells:
        """The values of a column, MISSING where a cell is empty."""
        depth_max = self._draft.limits.depth_max
        if self._table.is_text:
            return self.read(meaning, lambda cell: value_of(cell, depth_max), MISSING)
        return self.read(meaning, lambda cell: freeze(cell, depth_max=depth_max), MISSING, _is_nothing)

    def read(
        self,
        meaning: str,
        convert: Callable[[Any], Any],
        absent: Any = ...,
        is_absent: Callable[[Any], bool] = is_empty,
    ) -> Cells:
        """What each cell of a column says; `absent` where it is empty, which by default is refused."""
        cells = self.cells(meaning)
        if cells is None:
            return [absent] * self.size

        def told(cell: Any) -> Any:
            return convert(cell) if not is_absent(cell) else _unless_needed(absent)

        if meaning not in TIMES and {*map(type, cells)} <= _MEETING:  # most cells repeat others
            try:
                known = {cell: told(cell) for cell in dict.fromkeys(cells)}
                return [known[cell] for cell in cells]
            except MalformedHistory:
                pass  # the rows are named below
        found: Cells = []
        for row, cell in enumerate(cells):
            try:
                found.append(told(cell))
            except MalformedHistory as problem:
                self.refuse(row, problem, meaning)
                found.append(None if absent is ... else absent)
        return found

    def times(self, *meanings: str) -> list[list[int | None]]:
        """The times of these columns, None where a cell is empty; of two, one may be told by the other and a duration."""
        clocks = self._table.clocks
        self._draft.notes += clocks.notes
        clocks.notes = []
        found: dict[str, list[int | None]] = {}
        for meaning, clock in clocks.by_meaning.items():
            found[meaning] = clock.at_once(self._rows.columns[meaning]) or self.read(meaning, clock, None)
            self._rows.columns[meaning] = []  # each of its texts is one of a kind, and large
        if clocks.are_absolute:
            self._draft.count_from(time for column in found.values() for time in column if time is not None)
        if len(found) == 1 and (lasted := self._durations(next(iter(clocks.by_meaning.values())))):
            (known, column), *_ = found.items()
            sign = 1 if known == "start" else -1
            other = [
                None if time is None or each is None else time + sign * each
                for time, each in zip(column, lasted, strict=True)
            ]
            found = {"start": column, "end": other} if known == "start" else {"start": other, "end": column}
        return [found.get(meaning) or [None] * self.size for meaning in meanings]

    def _durations(self, clock: TableClock) -> list[int | None] | None:
        """How long each operation took, in the unit that the column names, or else in that of the times."""
        headings = self._table.headings
        if self.cells("duration") is None:
            return None
        unit = headings.units.get("duration", clock.unit)
        if unit is None:
            name = headings.names[headings.places["duration"]].strip()
            raise MalformedHistory("in no known unit", field=name, hint=f"Call the column {name}_ms, or _s, _us or _ns")
        return self.read("duration", TableClock([0], unit), None)

    def refuse(self, row: int, problem: MalformedHistory, meaning: str) -> None:
        """Say what is wrong with a cell of this row, which is broken; a time that has no column is told by the duration."""
        headings = self._table.headings
        place = headings.places.get(meaning, headings.places.get("duration"))
        name = None if place is None else headings.names[place].strip()
        self.broken.add(row)
        self._draft.leave_out(
            MalformedHistory(problem.problem, line=self._rows.lines[row], field=name, hint=problem.hint)
        )


def _unless_needed(absent: Any) -> Any:
    """What an empty cell means, if it may be empty."""
    if absent is ...:
        raise MalformedHistory(
            "the cell is empty", hint="Every row has to say this; --lenient leaves out what does not"
        )
    return absent
