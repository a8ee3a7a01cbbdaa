"""The numbered list of operations in an explanation, with the place of each in the input.

    1. process 0  node n1  key "x"  put(7) -> ok  run.jsonl, lines 12-15
    2. process 2  node n3  key "x"  get() -> 6    lines 47-52

A file is named on the first row that refers to it, and on every row if there are several files. An operation that was not
read from a file is located by the indices of its events.
"""

from __future__ import annotations

import os.path
from collections.abc import Iterable, Mapping, Sequence
from types import MappingProxyType
from typing import Final

from ..histories.event import Kind, Missing, Operation
from ..histories.history import History
from ..histories.text import escape
from ..histories.values import to_json
from .abbreviation import abbreviate, scalars_in
from .parts import Part

ERROR_WIDTH_MAX: Final = 36
"""The length in characters up to which the error of an operation is printed in full."""

PADDING_MAX: Final = 80
"""A cell that is longer than this does not widen its column."""


def format_operation_table(
    operations: Sequence[Operation],
    history: History | None,
    remarks: Mapping[int, str] = MappingProxyType({}),
    *,
    first_number: int = 1,
    summary: str = "",
) -> list[str]:
    """Return one numbered line per operation, in the given order. Columns that are empty in all rows are left out.

    Args:
        operations: The operations to list.
        history: The history that they belong to, or None to locate them by their event indices.
        remarks: Comments on operations, by invocation index.
        first_number: The number of the first row, for a table that continues another one.
        summary: The sentence that states the violation. The values that it mentions, and then the arguments of the
            listed operations, stay visible when a long value is abbreviated.
    """
    arguments = (to_json(each.argument) for each in reversed(operations) if isinstance(each.argument, int | str))
    focus = [*scalars_in(summary), *arguments]
    places = format_places([(each.invocation, each.completion) for each in operations], history)
    width = len(str(first_number + len(operations) - 1))
    rows = [
        (
            f"{number:>{width}}. process {escape(str(each.process))}",
            "" if each.node is None else f"node {escape(each.node)}",
            "" if each.key is None else f"key {abbreviate(each.key)}",
            _format_call_and_result(each, focus),
            place + (f"  ({escape(remark)})" if (remark := remarks.get(each.invocation)) else ""),
        )
        for number, (each, place) in enumerate(zip(operations, places, strict=True), first_number)
    ]
    return [Part(line, "operation") for line in align(rows)]


def number_operations(operations: Iterable[Operation]) -> dict[int, int]:
    """Return the number that each operation has in a table of `operations`, by invocation index."""
    return {each.invocation: number for number, each in enumerate(operations, 1)}


def format_call(operation: Operation) -> str:
    """Format a call with its key for use in a sentence, as in `put("x", 7)`."""
    arguments = (abbreviate(part) for part in (operation.key, operation.argument) if part is not None)
    return f"{escape(operation.recorded_action)}({', '.join(arguments)})"


def align(rows: Sequence[Sequence[str]]) -> list[str]:
    """Return indented lines with the cells in columns, without the columns that are empty in all rows."""
    columns = [column for column in zip(*rows, strict=True) if any(column)]
    widths = [max((len(cell) for cell in column if len(cell) <= PADDING_MAX), default=0) for column in columns]
    return [f"  {'  '.join(map(str.ljust, row, widths))}".rstrip() for row in zip(*columns, strict=True)]


def format_places(spans: Sequence[tuple[int, int | None]], history: History | None) -> list[str]:
    """Return the place in the input of each pair of event indices. The second is None if there is only one event."""
    files = [_file_of(first, history) for first, _ in spans]
    has_several_files = len({*files}) > 1
    places = []
    for row, ((first, last), file) in enumerate(zip(spans, files, strict=True)):
        events = (first,) if last is None else (first, last)
        place = _format_range("event", events)
        if history is not None and file and 0 <= min(events) <= max(events) < len(history.lines):
            lines = _format_range("line", [history.lines[index] for index in events])
            place = f"{lines}, {place}" if _shares_a_line(events, history, file) else lines
        places.append(f"{escape(file)}, {place}" if file and (has_several_files or not row) else place)
    return places


def _file_of(index: int, history: History | None) -> str:
    """Return the name of the file that has this event, or "" if there is none."""
    if history is None:
        return ""
    extra = history.columns.extras.get(index)
    # In a history from one file, a field of this name is the user's own.
    if extra is not None and isinstance(file := extra.get("file"), str) and not os.path.isfile(history.path or ""):  # noqa: PTH113
        return file
    return os.path.basename((history.path or "").rstrip(f"/{os.sep}"))  # noqa: PTH119  # cheaper than pathlib, for every row


def _shares_a_line(events: Sequence[int], history: History, file: str) -> bool:
    """Return whether an event of another operation is on the same line as one of `events`."""
    lines = history.lines
    return any(
        0 <= other < len(lines) and lines[other] == lines[index] and _file_of(other, history) == file
        for index in events
        for other in (index - 1, index + 1)
        if other not in events
    )


def _format_range(unit: str, numbers: Sequence[int]) -> str:
    first, last = min(numbers), max(numbers)
    return f"{unit} {first}" if first == last else f"{unit}s {first}-{last}"


def _format_call_and_result(operation: Operation, focus: Sequence[str]) -> str:
    argument = "" if operation.argument is None else abbreviate(operation.argument, focus)
    if operation.outcome is Kind.OK:
        result = "ok" if isinstance(operation.result, Missing) else abbreviate(operation.result, focus)
    else:
        result = "fail" if operation.outcome is Kind.FAIL else "?"
        result += "" if operation.error is None else f" {abbreviate(operation.error, width_max=ERROR_WIDTH_MAX)}"
    return f"{escape(operation.recorded_action)}({argument}) -> {result}"
