"""Reading tables in which each row is an operation with a start and an end time."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Mapping, Sequence
from functools import cache
from typing import Any, Final

from msgspec import structs

from ....platforms import shell
from ...coverage import CLIENT_ORDER, IGNORED_SO_FAR, CoverageEntry
from ...errors import MalformedHistory
from ...event import MISSING, Kind
from ...field_names import UNLOGGED_VALUE, VALUE_AS_RESULT
from ...outcomes.actions import OBSERVERS, classify_action
from ...outcomes.decision import is_outcome_word
from ...outcomes.results import written_field_names
from ...outcomes.words import Meaning
from ...values import Value, same
from ..codec import PartialHistory
from ..log_lines import DAMAGED_LINES
from .column_table import Cells, ColumnTable, RowBatch
from .derived_intervals import DerivedIntervals
from .extra_columns import extra_cells, extra_column, is_in_request
from .operation_sink import OperationSink
from .outcome_columns import OutcomeColumns
from .row_reader import RowReader
from .unlogged_values import UnloggedValues

_SAME_CLOCK_HINT: Final = "Both times must use the same clock and unit"
_VALUE_AS_RESULT: Final = CoverageEntry(
    kind="value", name=VALUE_AS_RESULT, treatment="interpreted", reason="read as its result"
)
_EMPTY_RESULT: Final = CoverageEntry(
    kind="value", name="empty result of a read", treatment="interpreted", reason="read as null: nothing was found"
)
_VALUE_AS_ARGUMENT: Final = CoverageEntry(
    kind="value", name="value of a read with a result", treatment="interpreted", reason="read as its argument"
)
_ASSUMED_OK: Final = CoverageEntry(
    kind="line",
    name="assumed-ok",
    treatment="ignored",
    reason="was read as a success, but may report an error, be cut short, or mark only a start",
    remedy="log a status",
    code=IGNORED_SO_FAR,
)


def add_operations(table: ColumnTable, draft: PartialHistory) -> None:
    """Add each row's invocation and completion at their times.

    A row with an invalid cell is skipped only if it is a read. Any other operation may have been observed by other
    clients, so it is salvaged: it is added as an indeterminate operation that starts at the table's earliest time.
    """

    @cache
    def written() -> Collection[Value]:
        """Return the written values that look like failure words, and the written field names; results may have them."""
        return _failure_like_values(table, PartialHistory(draft.limits, lenient=True), draft.outcomes)

    times = table.time_columns
    process_id = table.headings.process_id
    operations = OperationSink(draft) if times.duration is None else DerivedIntervals(times, draft, process_id)
    salvaged: list[dict[str, Any]] = []
    earliest: int | None = None
    size = 0
    for rows in table.batches():
        part = _OperationBatch(rows, table, draft, size)
        fields = part.read(written)
        earliest = min((start for start in (earliest, *fields["start"]) if start is not None), default=None)
        salvaged.append(_select_rows(fields, part.salvaged))
        operations.add(**_select_rows(fields, part.valid))
        size += len(rows.lines)
    for fields in salvaged:
        operations.add(**{**fields, "start": [earliest or 0] * len(fields["start"])})
    is_split = operations.finish()
    if is_split and table.headings.other_clients:
        _ask_for_client(table, draft)


def _ask_for_client(table: ColumnTable, draft: PartialHistory) -> None:
    """Record that a pass may be due to the choice of the client's column."""
    headings = table.headings
    guessed = headings.names[headings.indices["process"]].strip()
    options = " or ".join(f"--columns {shell.quote(f'client={name}')}" for name in headings.other_clients)
    reason = f"{guessed} was taken as the client and had to be split, but another column may name the client"
    draft.tally.discard(CLIENT_ORDER.kind, {CLIENT_ORDER.name})
    draft.tally.add(structs.replace(CLIENT_ORDER, reason=reason, remedy=f"if so, pass {options}"), count=0)
    draft.header = structs.replace(draft.header, lost_client_order=True)


def _select_rows(fields: dict[str, Any], rows: Sequence[int]) -> dict[str, Any]:
    if len(rows) == len(fields["rows"]):
        return fields
    return {name: [column[row] for row in rows] for name, column in fields.items()}


def _failure_like_values(
    table: ColumnTable, draft: PartialHistory, overrides: Mapping[str, Meaning]
) -> Collection[Value]:
    values = set[Value]()
    for rows in table.batches():
        reader = RowReader(rows, table, draft)
        action = reader.action()
        for name, argument in zip(action, reader.arguments(action), strict=True):
            if classify_action(name or "") != "read":
                values.update(each for each in _scalars(argument) if is_outcome_word(each, overrides))
                values.update(written_field_names([argument]))
    return values


def _scalars(value: Any) -> list[Any]:
    if isinstance(value, tuple | Mapping):
        return [each for inner in (value.values() if isinstance(value, Mapping) else value) for each in _scalars(inner)]
    return [value]


class _OperationBatch:
    """A batch of operation rows.

    Attributes:
        salvaged: The invalid rows whose operation may have taken effect, regardless of their status.
    """

    def __init__(self, rows: RowBatch, table: ColumnTable, draft: PartialHistory, before: int) -> None:
        self._rows, self._draft, self._first_row = rows, draft, before
        self._reader = RowReader(rows, table, draft)
        self._columns, self._survey = self._reader.columns, table.survey
        self._unlogged = UnloggedValues(table, draft)
        self.salvaged: list[int] = []

    @property
    def valid(self) -> Sequence[int]:
        """The valid rows."""
        excluded = self._columns.invalid_rows | {*self.salvaged}
        return (
            [row for row in range(self._columns.size) if row not in excluded] if excluded else range(self._columns.size)
        )

    def read(self, written: Callable[[], Collection[Value]]) -> dict[str, Any]:
        """Parse all rows, and return the arguments for `OperationSink.add`."""
        reader, columns = self._reader, self._columns
        action = reader.action()
        argument, result = reader.arguments(action), columns.values("result")
        start, end = columns.times("start", "end")
        outcome, error, decided = self._outcomes(action, argument, result, end, written)
        end = [start[row] if time is None and outcome[row] is Kind.FAIL else time for row, time in enumerate(end)]
        self._validate_times(start, end)
        process = self._processes()
        if self._draft.log_lines.is_log:
            empty = [row for row, each in enumerate(result) if each in (MISSING, None, "", 0)]
            self._doubt_successes([row for row in empty if row not in decided], process, action, start, end)
        self.salvaged = [
            row
            for row in sorted(columns.invalid_rows)
            if action[row] is not None and classify_action(action[row]) != "read"
        ]
        for row in self.salvaged:
            process[row], outcome[row], result[row] = f"line {self._rows.lines[row]}", Kind.INFO, MISSING
            end[row] = None
        columns.invalid_rows -= {*self.salvaged}
        fields = {
            "rows": range(self._first_row, self._first_row + columns.size),
            "lines": self._rows.lines,
            "process": process,
            "argument": argument,
            "result": result,
            "outcome": outcome,
            "start": start,
            "end": end,
            "error": error,
            **self._extras(end),
            **reader.common(),
        }
        self.salvaged = [row for row in self.salvaged if row not in columns.invalid_rows]
        return fields

    def _outcomes(
        self, action: Cells, argument: Cells, result: Cells, end: Cells, written: Callable[[], Collection[Value]]
    ) -> tuple[list[Kind], list[Value], Collection[int]]:
        """Return the outcomes, the errors, and the rows whose fields decide them. Adjust `argument` and `result`."""
        reader, size = self._reader, self._columns.size
        fields = OutcomeColumns(reader, self._draft)
        words = fields.words_in(result, written) | fields.open_results(result, written)
        decisions = fields.decide([row for row in range(size) if end[row] is not None], action, argument, words)
        decisions.update({row: fields.unfinished(row, action[row]) for row in range(size) if end[row] is None})
        self._count_cut_reads(action, result if "result" in self._rows.columns else argument, end, words)
        outcome, error = [Kind.OK] * size, list[Value]([None]) * size
        for row, decision in decisions.items():
            if decision.kind is not Kind.OK or decision.is_absent:
                reason = "the read found nothing" if decision.is_absent else "the operation is not ok"
                reader.set_aside(row, "result", MISSING if row in words else result[row], reason)
                outcome[row], error[row], result[row] = decision.kind, decision.error, MISSING
            if decision.is_absent:
                result[row] = None
                if "value" in self._rows.columns and "result" not in self._rows.columns:
                    reader.set_aside(row, "value", argument[row], reason)
                    argument[row] = MISSING
            elif row in words:
                result[row] = MISSING
        fields.place_counts(action, result, outcome)
        fields.place_presence(action, result, outcome)
        self._unlogged.find(reader, fields, action, decisions)
        self._place_results(action, argument, result, outcome)
        return outcome, error, decisions

    def _doubt_successes(self, rows: list[int], process: Cells, action: Cells, start: Cells, end: Cells) -> None:
        """Keep a refutation from resting on those `rows`, which have no status or result, that may be no success."""
        log = self._draft.log_lines
        lasting = {(process[row], time) for row, time in enumerate(start) if time != end[row]}
        instant = {row for row in rows if start[row] == end[row]}
        starts = {row for row in instant if (process[row], start[row]) in lasting}
        keys = self._rows.columns.get("key")
        for row in rows:
            line, kind = self._rows.lines[row], classify_action(action[row] or "")
            may_lack_result = kind in OBSERVERS and (line in log.partial_rows or (starts and row in instant))
            if line in log.error_rows and kind != "read":  # if it timed out, it may take effect at any later time
                self._draft.doubt_update(_ASSUMED_OK, line, str(keys[row]) if keys and kind != "other" else None)
            elif line in log.error_rows or row in starts or may_lack_result:
                self._draft.tally.add(_ASSUMED_OK, line)
                log.doubtful_rows[_ASSUMED_OK.name].append(line)

    def _count_cut_reads(self, action: Cells, result: Cells, end: Cells, words: Collection[int]) -> None:
        """Record the reads that have a result, but neither an end nor a status. An empty result may be a placeholder."""
        outcomes = [self._rows.columns[role] for role in ("status", "error") if role in self._rows.columns]
        for row, time in enumerate(end):
            if time is not None or result[row] is MISSING or not result[row] or row in words:
                continue
            is_explained = row in self._columns.invalid_rows or any(
                each[row] not in ("", None, MISSING) for each in outcomes
            )
            if classify_action(action[row] or "") in {"read", "take"} and not is_explained:
                self._draft.tally.add(DAMAGED_LINES, self._rows.lines[row])

    def _place_results(self, action: Cells, argument: Cells, result: Cells, outcome: Sequence[Kind]) -> None:
        """Give each ok read a result: its value if that is the only cell, and otherwise null.

        If some read has a value and a different result, then values are arguments, such as the offset in a log.
        """
        classes = {name: classify_action(name or "") for name in dict.fromkeys(action)}
        has_results = "result" in self._rows.columns
        moved, empty, kept = list[int](), list[int](), list[int]()
        has_arguments = has_results and any(
            classes[name] == "read"
            and each is not MISSING
            and value is not MISSING
            and value is not None
            and not same(value, each)
            for name, value, each in zip(action, argument, result, strict=True)
        )
        for row, name in enumerate(action):
            kind = classes[name]
            if outcome[row] is not Kind.OK or not (kind == "read" or (kind == "take" and has_results)):
                continue
            if result[row] is MISSING and (argument[row] is MISSING or argument[row] is None):
                result[row], argument[row] = None, MISSING
                empty.append(row)
            elif result[row] is MISSING and kind == "read" and has_arguments:
                result[row] = None
                empty.append(row)
            elif result[row] is MISSING and kind == "read":
                result[row], argument[row] = argument[row], MISSING
                moved.append(row)
            elif kind == "read" and argument[row] is not MISSING and argument[row] is not None:
                kept.append(row)
        for entry, rows in ((_VALUE_AS_RESULT, moved), (_EMPTY_RESULT, empty), (_VALUE_AS_ARGUMENT, kept)):
            if rows:
                self._draft.tally.add(entry, self._rows.lines[rows[0]], count=len(rows))

    def _extras(self, end: Cells) -> dict[str, Any]:
        """Return the extra fields of the invocations and of the completions, if the table can have any."""
        constant = frozenset[str]() if self._draft.is_part else self._survey.constant_scopes
        has_extras = self._reader.headings.extras.keys() - constant or "expected" in self._rows.columns
        if not has_extras and not self._unlogged.actions:
            return {}
        requests, responses = defaultdict[int, dict[str, Value]](dict), defaultdict[int, dict[str, Value]](dict)
        for row, name, value in extra_cells(self._reader, without=constant):
            if is_in_request(name):
                requests[row][name] = value
            elif end[row] is not None:
                responses[row][name] = value
            else:
                self._reader.set_aside_cell(row, name, value, "the operation has no end")
        for extras, marks in ((requests, self._unlogged.writes), (responses, self._unlogged.reads)):
            for row, mark in marks.items():
                extras[row][UNLOGGED_VALUE] = mark
        size = self._columns.size
        return {"request": extra_column(requests, size), "response": extra_column(responses, size)}

    def _validate_times(self, start: Cells, end: Cells) -> None:
        for row, (start_time, end_time) in enumerate(zip(start, end, strict=True)):
            if start_time is None:
                self._columns.reject(row, MalformedHistory("the start time is missing"), "start")
            elif end_time is not None and end_time < start_time:
                self._columns.reject(
                    row, MalformedHistory("the operation ends before it starts", hint=_SAME_CLOCK_HINT), "end"
                )

    def _processes(self) -> Cells:
        if "process" in self._rows.columns:
            return self._reader.processes()
        if not self._first_row:
            self._draft.notes.append("no process column: each operation is treated as its own client")
        return [*range(self._first_row, self._first_row + self._columns.size)]
