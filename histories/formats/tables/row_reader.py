"""Parsing of the columns that operation rows and event rows have in common."""

from __future__ import annotations

import re
from typing import Any, Final

from ...event import MISSING, Missing, Process
from ...values import Value
from ..codec import PartialHistory
from ..parsing.cells import parse_process, parse_word
from ..parsing.outcomes import READ_ACTIONS
from .column_parser import ColumnParser
from .column_table import Cells, ColumnTable, RowBatch

_SWAPS: Final = re.compile(r"cas\b|compare|cmpxchg|test.?and.?set|replace", re.IGNORECASE)
"""The actions that take an old and a new value."""


class RowReader:
    """Parses a batch of rows.

    Attributes:
        rows: The raw rows.
        columns: The parser of their columns.
    """

    def __init__(self, rows: RowBatch, table: ColumnTable, draft: PartialHistory) -> None:
        self.rows, self.columns = rows, ColumnParser(rows, table, draft)
        self._is_text = table.is_text

    def action(self) -> Cells:
        return self.columns.read("action", self._word)

    def arguments(self, action: Cells) -> Cells:
        """Return each row's argument. For a compare-and-set with two value columns, it is the pair (expected, new)."""
        values, expected = self.columns.values("value"), self.columns.values("expected")
        for row, old in enumerate(expected if "expected" in self.rows.columns else ()):
            new = values[row]
            if (old is not MISSING or (new is not MISSING and type(new) is not tuple)) and _SWAPS.search(
                str(action[row])
            ):
                values[row] = (unless_missing(old), unless_missing(new))
        return values

    def processes(self) -> Cells:
        return self.columns.read("process", _process)

    def common(self, action: Cells) -> dict[str, Cells]:
        """Return the action, key, session and node columns."""
        return {
            "action": action,
            "key": [unless_missing(key) for key in self.columns.values("key")],
            "session": self.columns.read("session", _process, None),
            "node": self.columns.read("node", self._word, None),
        }

    def _word(self, cell: Any) -> str:
        return parse_word(str(cell)) if self._is_text else str(cell).strip()


def _process(cell: Any) -> Process:
    if type(cell) is int:
        return cell
    return parse_process(str(cell))


def is_read(action: Any) -> bool:
    return str(action).lower() in READ_ACTIONS


def error_or_none(error: Value | Missing) -> Value:
    """Return the error, or None if the cell means no error: empty, false or 0."""
    return None if isinstance(error, Missing) or error is False or error == 0 else error


def unless_missing(value: Value | Missing) -> Value:
    return None if isinstance(value, Missing) else value
