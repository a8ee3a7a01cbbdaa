"""Tables that are one JSON object: a pandas frame saved by `to_json`, or an object around a list of rows.

    {"op":{"0":"put","1":"get"},"value":{"0":1.0,"1":null}, ...}       orient="columns", the default
    {"0":{"op":"put","value":1.0, ...},"1":{...}}                      orient="index"
    {"columns":["op","value", ...],"data":[["put",1.0, ...], ...]}     orient="split"
    {"schema":{"fields":[...]},"data":[{"op":"put", ...}, ...]}        orient="table"

Unless each row of a list starts on its own line, rows are numbered from 1, and these numbers serve as line numbers.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from itertools import islice
from typing import Any, Final

from ...errors import MalformedHistory
from ...io.sources import Source
from ..codec import PartialHistory
from ..enclosing import account_for_enclosing
from ..json.json_array import LIST
from ..json.jsonl import decode_object
from ..json.objects import first_object, lines_of_elements
from ..parsing.headings import Headings, name_of
from .record_table import RecordTable
lazy from .frames import add_frame

_NAME: Final = rb'"(?:[^"\\]|\\.)*"\s*:\s*'
_LABEL: Final = rb'"-?\d[^"]*"\s*:\s*'
_FRAME: Final = (
    rb'\s*\{\s*(?:"columns"\s*:\s*\[[^\]]*\]\s*,\s*"(?:index|data)"\s*:\s*\[|"schema"\s*:\s*\{\s*"fields"|%b\{\s*%b|%b\{)'
    % (_NAME, _LABEL, _LABEL)
)
"""The start of a frame: its split or table form, or a first column or row whose label is a number or a date."""
_LISTS_MAX: Final = 8

IsRow = Callable[[Mapping[str, Any]], bool]


def is_document(head: bytes, is_row: IsRow, *, has_named_columns: bool = False) -> bool:
    """Return whether `head` starts a table that is one object. `is_row` recognizes a row of a list."""
    if not head.lstrip().startswith(b"{"):
        return False
    first = first_object(head)
    if not first:  # it is longer than `head`
        return re.match(_FRAME, head) is not None or _has_list_of_rows(head, is_row)
    if (frame := _frame(first)) is not None:
        return (has_named_columns and len(frame) > 2) or name_of("action", frame) is not None
    return first.keys().isdisjoint({"upheld", "f"}) and not is_row(first) and bool(_lists_of_rows(first, is_row))


def _has_list_of_rows(head: bytes, is_row: IsRow) -> bool:
    lists = islice(LIST.finditer(head), _LISTS_MAX)
    return any(is_row(first_object(head[at.end() :])) and b'"process"' not in head[: at.start()] for at in lists)


def read_document(source: Source, draft: PartialHistory, is_row: IsRow) -> None:
    """Add the rows of the table to `draft`.

    Raises:
        MalformedHistory: The object is not a table, or holds several.
    """
    text = b"".join(source.pieces())
    document = decode_object(text)
    if (frame := _frame(document)) is not None:
        add_frame(frame, draft)
        return
    lists = _lists_of_rows(document, is_row)
    if len(lists) != 1:
        problem = (
            "found a second list of events" if lists else "the object is neither a data frame nor has a list of rows"
        )
        raise MalformedHistory(problem, hint="Put one table in each file")
    (name, rows), records = lists[0], RecordTable(draft)
    lines = [*lines_of_elements(text.decode(), re.escape(name), 1)] if text.count(b"\n") >= len(rows) else []
    has_lines = len(lines) == len(set(lines)) == len(rows)
    for line, row in zip(lines, rows, strict=True) if has_lines else enumerate(rows, 1):
        records.add(line, row)
    records.end()
    account_for_enclosing(document, draft)


def _lists_of_rows(document: Mapping[str, Any], is_row: IsRow) -> list[tuple[str, list[Any]]]:
    """Return the name and rows of each list of rows in an object and in the objects that it contains."""
    lists, objects = [], [document]
    for each in objects:
        lists += [(name, value) for name, value in each.items() if isinstance(value, list) and value]
        objects += [value for value in each.values() if isinstance(value, dict)]
    return [(name, rows) for name, rows in lists if all(isinstance(row, dict) for row in rows) and is_row(rows[0])]


def _is_nested(document: Mapping[str, Any]) -> bool:
    return all(isinstance(each, dict) for each in document.values())


def _frame(document: Mapping[str, Any]) -> dict[str, list[Any]] | None:
    """Return the columns of a frame in any orientation, or None if the object is not one."""
    match document:
        case {"columns": list(names), "data": list(rows)} if all(
            isinstance(row, list) and len(row) == len(names) for row in rows
        ):
            return {str(name): [row[place] for row in rows] for place, name in enumerate(names)}
        case {"schema": {"fields": list(fields)}, "data": list(rows)} if all(
            isinstance(each, dict) for each in (*fields, *rows)
        ):
            return dict(_typed_column(field, rows) for field in fields)
    inner = next(iter(document.values()), None)
    if not inner or not _is_nested(document) or any(each.keys() != inner.keys() for each in document.values()):
        return None
    if name_of("action", document) is None and not all(label[:1].isdigit() for label in inner):
        return {name: [row[name] for row in document.values()] for name in inner}
    return {name: [column[label] for label in inner] for name, column in document.items()}


def _typed_column(field: Mapping[str, Any], rows: list[dict[str, Any]]) -> tuple[str, list[Any]]:
    """Return the name and cells of a column of the table form. ISO 8601 durations become nanoseconds."""
    name = str(field.get("name"))
    cells = [row.get(name) for row in rows]
    if field.get("type") != "duration" or Headings([name], {}).units:
        return name, cells
    return f"{name}_ns", [_nanoseconds(cell) for cell in cells]


def _nanoseconds(cell: Any) -> Any:
    match = re.fullmatch(r"P(\d{1,6})DT(\d\d?)H(\d\d?)M(\d\d?)(?:\.(\d{1,9}))?S", str(cell))
    if match is None:
        return cell
    days, hours, minutes, seconds = map(int, match.groups()[:4])
    return (((days * 24 + hours) * 60 + minutes) * 60 + seconds) * 10**9 + int((match[5] or "").ljust(9, "0"))
