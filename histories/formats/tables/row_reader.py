"""Parsing of the columns that operation rows and event rows have in common."""

from __future__ import annotations

from typing import Any

from ...coverage import CoverageEntry
from ...event import MISSING, Missing, Process
from ...outcomes.actions import classify_action
from ...values import Value
from ..codec import PartialHistory
from ..parsing.cells import parse_process, parse_word
from .column_parser import ColumnParser
from .column_table import Cells, ColumnTable, RowBatch


class RowReader:
    """Parses a batch of rows.

    Attributes:
        rows: The raw rows.
        columns: The parser of their columns.
        headings: The roles of the columns.
        recorded_actions: The actions as the table spells them, once `action` has been called.
        unplaced: The row, column name and value of each expected value of an action that is no compare-and-set.
    """

    def __init__(self, rows: RowBatch, table: ColumnTable, draft: PartialHistory) -> None:
        self.rows, self.columns = rows, ColumnParser(rows, table, draft)
        self.headings, self._is_text, self._draft = table.headings, table.is_text, draft
        self.recorded_actions: Cells = []
        self.unplaced: list[tuple[int, str, Value]] = []

    def action(self) -> Cells:
        """Return each row's action, under the user's standard name if there is one. `common` gives the recorded one."""
        self.recorded_actions = recorded = self.columns.read("action", self._word)
        if not self._draft.actions:
            return recorded
        names = {name: name and self._draft.standard_action(name) for name in dict.fromkeys(recorded)}
        return [names[name] for name in recorded]

    def arguments(self, action: Cells) -> Cells:
        """Return each row's argument. For a compare-and-set with two value columns, it is the pair (expected, new)."""
        values, expected = self.columns.values("value"), self.columns.values("expected")
        for row, old in enumerate(expected if "expected" in self.rows.columns else ()):
            new = values[row]
            if classify_action(action[row] or "") != "swap":
                if old is not MISSING and old is not None:
                    self.unplaced.append((row, self._name_of("expected"), old))
            elif old is not MISSING or (new is not MISSING and type(new) is not tuple):
                values[row] = (unless_missing(old), unless_missing(new))
        return values

    def set_aside(self, row: int, role: str, cell: Value | Missing, where: str) -> None:
        """Record that the cell with a given role is not part of the history; see `set_aside_cell`."""
        if cell is not MISSING:
            self.set_aside_cell(row, self._name_of(role), cell, where)

    def set_aside_cell(self, row: int, column: str, cell: Value | Missing, where: str) -> None:
        """Record that a cell is not part of the history, unless it is a zero value. `where` describes its row."""
        if cell:
            name = f"{column} where {where}"
            entry = CoverageEntry(kind="value", name=name, treatment="ignored", reason="observes nothing")
            self._draft.tally.add(entry, self.rows.lines[row])

    def _name_of(self, role: str) -> str:
        return self.headings.names[self.headings.indices[role]].strip()

    def processes(self) -> Cells:
        return self.columns.read("process", _process)

    def common(self) -> dict[str, Cells]:
        """Return the action, key, session and node columns."""
        return {
            "action": self.recorded_actions,
            "key": self._keys(),
            "session": self.columns.read("session", _process, None),
            "node": self.columns.read("node", self._word, None),
        }

    def _keys(self) -> Cells:
        """Return the keys. One of several columns is a tuple; a completion may leave its last column empty."""
        parts = [[unless_missing(cell) for cell in self.columns.values(role)] for role in self.headings.key_parts]
        if len(parts) == 1:
            return parts[0]
        decisive = slice(None) if self.headings.has_operation_rows else slice(-1, None)
        return [None if all(part is None for part in key[decisive]) else key for key in zip(*parts, strict=True)]

    def _word(self, cell: Any) -> str:
        return parse_word(str(cell)) if self._is_text else str(cell).strip()


def _process(cell: Any) -> Process:
    if type(cell) is int:
        return cell
    return parse_process(str(cell))


def error_or_none(error: Value | Missing) -> Value:
    """Return the error, or None if the cell means no error: empty, false or 0."""
    return None if isinstance(error, Missing) or error is False or error == 0 else error


def unless_missing(value: Value | Missing) -> Value:
    return None if isinstance(value, Missing) else value
