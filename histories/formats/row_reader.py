"""What the rows of operations and of events have in common."""

from __future__ import annotations

import re
from typing import Any, Final

from ..event import MISSING, Missing, Process
from ..values import Value
from .cells import process_of, word_of
from .codec import Draft
from .parts import Cells, ColumnTable, RowBatch
from .row_columns import RowColumns

READING: Final = frozenset({"read", "get", "r", "load", "fetch", "lookup", "query", "retrieve"})
"""Actions that found nothing where their result is empty."""
_SWAPS: Final = re.compile(r"cas\b|compare|cmpxchg|test.?and.?set|replace", re.IGNORECASE)
"""Actions with an old value and a new one."""


class RowReader:
    """Reads rows that follow one another.

    Attributes:
        rows: they themselves.
        columns: what their columns say.
    """

    def __init__(self, rows: RowBatch, table: ColumnTable, draft: Draft) -> None:
        self.rows, self.columns = rows, RowColumns(rows, table, draft)
        self._is_text = table.is_text

    def action(self) -> Cells:
        """What was done."""
        return self.columns.read("action", self._word)

    def arguments(self, action: Cells) -> Cells:
        """What was asked for; of a compare-and-set, whose two values may stand in two columns, both."""
        values, expected = self.columns.values("value"), self.columns.values("expected")
        for row, old in enumerate(expected if "expected" in self.rows.columns else ()):
            new = values[row]
            if (old is not MISSING or (new is not MISSING and type(new) is not tuple)) and _SWAPS.search(
                str(action[row])
            ):
                values[row] = (unless_missing(old), unless_missing(new))
        return values

    def processes(self) -> Cells:
        """Who did it."""
        return self.columns.read("process", _process)

    def common(self, action: Cells) -> dict[str, Cells]:
        """What events and operations have in common."""
        return {
            "action": action,
            "key": [unless_missing(key) for key in self.columns.values("key")],
            "session": self.columns.read("session", _process, None),
            "node": self.columns.read("node", self._word, None),
        }

    def _word(self, cell: Any) -> str:
        return word_of(str(cell)) if self._is_text else str(cell).strip()


def _process(cell: Any) -> Process:
    if type(cell) is int:
        return cell
    return process_of(str(cell))


def reads(action: Any) -> bool:
    """Whether this action asks what is there."""
    return str(action).lower() in READING


def wrong(error: Value | Missing) -> Value:
    """What went wrong; None where nothing did, which some call false or 0."""
    return None if isinstance(error, Missing) or error is False or error == 0 else error


def unless_missing(value: Value | Missing) -> Value:
    """The value, None where there is none."""
    return None if isinstance(value, Missing) else value
