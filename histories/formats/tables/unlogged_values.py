"""Finding the writes and reads whose values a table does not have. They must not be mistaken for null.

Their events carry the extra field `unlogged_value`.

See docs/reference/check-files.md.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from ...event import MISSING, Kind
from ...field_names import MAYBE, field_role
from ...outcomes.actions import classify_action, shows_only_presence, stores_value
from ...outcomes.decision import SUCCESS, Decision, decide, reports_presence
from ...values import Value
from ..codec import PartialHistory
from .column_table import Cells, ColumnTable
from .outcome_columns import OutcomeColumns
from .row_reader import RowReader


def lacks_value_columns(table: ColumnTable) -> bool:
    """Return whether the table has no column for values and none for results."""
    return table.headings.indices.keys().isdisjoint({"value", "result"})


def mark_events(reader: RowReader, draft: PartialHistory, kind: Cells, action: Cells) -> Iterator[tuple[int, Value]]:
    """Yield the row and the mark of each event that needs one, in a table that `lacks_value_columns`."""
    fields = OutcomeColumns(reader, draft)
    for row, (each, name) in enumerate(zip(kind, action, strict=True)):
        if each is Kind.INVOKE and stores_value(name or ""):
            yield row, True
        elif each is Kind.OK and classify_action(name or "") == "read":
            signals = fields.signals(row)
            if not decide(signals, "read", draft.outcomes).is_absent:
                yield row, reports_presence(signals) or MAYBE


class UnloggedValues:
    """The marks for a batch of operation rows; see `UNLOGGED_VALUE`.

    A value is unlogged if no row of the table has any, or if a read of an action that never has one is a HEAD, or
    reports both a hit and a version.

    Attributes:
        actions: The recorded actions whose values may be unlogged.
        writes: The mark of each write, by row.
        reads: The mark of each read that did not report an absent key, by row.
    """

    def __init__(self, table: ColumnTable, draft: PartialHistory) -> None:
        has_values = table.survey.actions
        has_writes = any(stores_value(draft.standard_action(name)) for name in has_values)
        self._has_none = not any(has_values.values()) and (has_writes or lacks_value_columns(table))
        self._versions = [role for role, name in table.headings.extras.items() if field_role(name) == "version"]
        self.actions = {
            name
            for name, has_value in has_values.items()
            if not has_value and self._may_be_unlogged(name, draft.standard_action(name))
        }
        self.writes: dict[int, Value] = {}
        self.reads: dict[int, Value] = {}

    def _may_be_unlogged(self, recorded: str, standard: str) -> bool:
        if classify_action(standard) != "read":
            return self._has_none and stores_value(standard)
        return self._has_none or bool(self._versions) or shows_only_presence(recorded)

    def find(self, reader: RowReader, fields: OutcomeColumns, action: Cells, decisions: Mapping[int, Decision]) -> None:
        """Fill `writes` and `reads`, given the standard actions and the decided outcomes."""
        versions = [reader.columns.values(role) for role in self._versions if self.actions]
        for row, recorded in enumerate(reader.recorded_actions if self.actions else ()):
            if recorded not in self.actions:
                continue
            decision = decisions.get(row, SUCCESS)
            if classify_action(action[row]) != "read":
                self.writes[row] = True
            elif decision.kind is Kind.OK and not decision.is_absent:
                is_found = reports_presence(fields.signals(row))
                has_version = any(cells[row] is not MISSING for cells in versions)
                if self._has_none or shows_only_presence(recorded) or (is_found and has_version):
                    self.reads[row] = is_found or MAYBE
