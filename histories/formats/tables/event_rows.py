"""Reading tables in which each row is an event.

The types ok, fail and info are kept, as in the other event formats. Any other type of a completion, such as `return` or
`timeout`, is one of the fields that report the outcome.
"""

from __future__ import annotations

from collections import defaultdict
from functools import cache, partial
from typing import Any, Final

from ...errors import MalformedHistory
from ...event import MISSING, Kind
from ...field_names import UNLOGGED_VALUE, signal_role
from ...outcomes.actions import classify_action
from ...outcomes.decision import SUCCESS, Signal
from ...outcomes.results import written_field_names
from ...outcomes.words import key_of, meaning_of
from ...values import Map, Value, to_json
from ..codec import PartialHistory
from ..parsing.outcomes import RETURN_WORDS, parse_kind
from .column_table import Cells, ColumnTable, RowBatch
from .extra_columns import extra_cells, extra_column
from .outcome_columns import OutcomeColumns
from .row_reader import RowReader, error_or_none, unless_missing
from .unlogged_values import lacks_value_columns, mark_events

_EXPLICIT: Final = {str(kind): kind for kind in Kind}


def add_events(rows: RowBatch, table: ColumnTable, draft: PartialHistory) -> None:
    """Add a batch of event rows to `draft`."""
    reader = RowReader(rows, table, draft)
    columns = reader.columns
    kind, action = columns.read("type", partial(_kind, draft)), reader.action()
    value, result, error = reader.arguments(action), columns.values("result"), columns.values("error")
    extras = defaultdict[int, dict[str, Value]](dict)
    for row, name, cell in extra_cells(reader):
        extras[row][name] = cell
    written = cache(lambda: {*written_field_names(value)})
    failures = OutcomeColumns(reader, draft).open_results(result, written) if Map in map(type, result) else {}
    absent = _resolve_types(reader, draft, kind, action, error, extras, failures)
    if any(role == "count" for role, _ in reader.headings.signals.values()):
        OutcomeColumns(reader, draft).place_counts(action, result, kind)
    marks = dict(mark_events(reader, draft, kind, action) if lacks_value_columns(table) else ())
    for row in marks.keys() - absent:
        extras[row][UNLOGGED_VALUE] = marks[row]
    for row in absent:
        reader.set_aside(row, "result", result[row], "the read found nothing")
        value[row], result[row] = None, MISSING
    empty_results = {"read"} if table.is_text else {"read", "take"}  # only text tells null from no value
    for row, each in enumerate(kind):
        if result[row] is not MISSING and each is Kind.OK:
            if value[row] != result[row]:
                reader.set_aside(row, "value", value[row], "the completion also has a result")
            value[row] = result[row]
        elif result[row] is not MISSING:
            reader.set_aside(row, "result", result[row], "the event is not ok")
        elif each is Kind.OK and value[row] is MISSING and classify_action(action[row] or "") in empty_results:
            value[row] = None
        error[row] = error_or_none(error[row]) if each in {Kind.INVOKE, Kind.OK} else unless_missing(error[row])
    fields = {
        "process": reader.processes(),
        "kind": kind,
        "value": value,
        "time": columns.times("time")[0],
        "error": error,
        **({"extra": extra_column(extras, columns.size)} if extras else {}),
        **reader.common(),
    }
    valid = [row for row in range(columns.size) if row not in columns.invalid_rows]
    if len(valid) < columns.size:
        fields = {name: [column[row] for row in valid] for name, column in fields.items()}
    draft.add_rows([rows.lines[row] for row in valid], is_decided=False, **fields)


def _resolve_types(
    reader: RowReader,
    draft: PartialHistory,
    kind: Cells,
    action: Cells,
    error: Cells,
    extras: defaultdict[int, dict[str, Value]],
    failures: dict[int, Signal],
) -> list[int]:
    """Replace each word in `kind` by the outcome of its row, and return the rows of the reads that found nothing.

    `failures` are those that the results report. They decide only if the type says no more than `return`.
    """
    words = {row: word for row, word in enumerate(kind) if type(word) is str}
    if not words and reader.headings.signals.keys() <= {"error"}:
        return []
    outcomes = OutcomeColumns(reader, draft)
    error_column = reader.headings.signals.get("error", ("", ""))[1]
    for row, each in enumerate(kind):
        for _, name, cell in outcomes.signals(row) if row not in words and each is not Kind.INVOKE else ():
            if name != error_column:
                extras[row][name if signal_role(name) else "status"] = cell
    more = {row: Signal("status", "type", word) for row, word in words.items() if word.lower() not in RETURN_WORDS}
    decisions = outcomes.decide([*words], action, [MISSING] * len(kind), failures | more)
    for row in words:
        decision = decisions.get(row, SUCCESS)
        kind[row], error[row] = decision.kind, decision.error
    return [row for row, decision in decisions.items() if decision.is_absent]


def _kind(draft: PartialHistory, cell: Any) -> Kind | str:
    """Return the kind of an invocation or of an explicit type, and the word of any other completion."""
    word = str(cell).strip()
    kind = parse_kind(word)
    if kind is Kind.INVOKE or (kind is not None and word.lower() in _EXPLICIT):
        return kind
    if kind is None and meaning_of(word) is None and key_of(word) not in draft.outcomes:
        hint = "Use one of invoke, ok, fail, info, or pass --outcomes WORD=ok"
        raise MalformedHistory(f"unknown type {to_json(cell)[:60]}", hint=hint, code="outcome")
    return word
