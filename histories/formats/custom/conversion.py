"""Reading a file with a function of the user's, which converts each record to operations or events.

See docs/reference/check-files.md.
"""

from __future__ import annotations

import inspect
import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from pathlib import Path
from typing import Any, Final

from ...coverage import CoverageEntry
from ...errors import MalformedHistory
from ...io.sources import Source
from ...values import thaw
from ..codec import PartialHistory
from ..jepsen.events import add_jepsen
from ..json.jsonl import add_header
from ..line_based.truncation import TRUNCATION_HINT, find_truncated_value
from ..tables.record_table import RecordTable
from .decoding import DECODERS, Records, choose_syntax

_LAST_WORD: Final = re.compile(r"(?<!\w)\w*+$")
_FORMS: Final = 'Return an operation with "f" and "start", an event with "process", "type" and "f", several, or None'
_SKIPPED: Final = CoverageEntry(
    kind="line", name="skipped", treatment="accepted", reason="the parse function returned nothing"
)


def read(source: Source, draft: PartialHistory, parse: Callable[[Any], Any], requested: str | None) -> None:
    """Add what `parse` returns for each record of the file to `draft`. `requested` is the user's choice of syntax."""
    syntax = choose_syntax(source, requested)
    records = DECODERS[syntax](source, draft)
    if syntax == "edn":
        draft.pairs = None
        records = ((line, thaw(form)) for line, form in records)
    elif syntax in {"csv", "text"}:
        records = _without_truncated(records, source, draft)
    add_records(records, draft, parse)


def _without_truncated(records: Records, source: Source, draft: PartialHistory) -> Records:
    """Reject a last line without a newline if it ends like an earlier line that was cut, such as 12 after 123."""
    last_words: set[str] = set()
    for line, record in records:
        word = _LAST_WORD.findall(record.strip() if isinstance(record, str) else str([*record.values()][-1]))[0]
        if line == source.number and not source.complete and word and find_truncated_value(word, last_words, ()):
            problem = f"the last line has no newline and may be truncated: {word} may be the start of a longer word"
            draft.skip_or_raise(MalformedHistory(problem, line=line, hint=TRUNCATION_HINT))
        else:
            last_words.add(word)
            yield line, record


def add_records(records: Records, draft: PartialHistory, parse: Callable[[Any], Any]) -> None:
    """Add what `parse` returns for each record to `draft`. Its exceptions propagate, with a note of the line.

    Raises:
        MalformedHistory: It returned something invalid, or nothing at all.
    """
    name, table = _describe(parse), RecordTable(draft)
    converted = CoverageEntry(kind="line", name="records", treatment="interpreted", reason=f"converted by {name}")
    try:
        for line, record in records:
            if isinstance(record, dict) and "upheld" in record and "type" not in record:
                add_header(record, draft)
                continue
            results = _call(parse, record, line)
            draft.tally.add(converted if results else _SKIPPED, line)
            for fields in results:
                try:
                    _add(fields, line, table, draft)
                except MalformedHistory as problem:
                    raise problem.located(line=line) from problem
        if table.rows:
            table.end()
    except MalformedHistory as problem:
        if problem.field is None and problem.code != "returned":
            raise
        message = f"{problem.problem}, in what {name} returned"
        raise MalformedHistory(message, line=problem.line, field=problem.field, hint=problem.hint) from problem
    if not len(draft):
        raise MalformedHistory(f"{name} returned nothing for any record", hint=_FORMS, code="all-skipped")


def _call(parse: Callable[[Any], Any], record: Any, line: int) -> list[Any]:
    try:
        returned = parse(record)
        if returned is None:
            return []
        results: Iterable[Any] = returned if isinstance(returned, list | tuple | Iterator) else [returned]
        return list(results)
    except MalformedHistory as problem:
        raise problem.located(line=line) from problem
    except Exception as error:
        error.add_note(f"while parsing the record on line {line}")
        raise


def _add(fields: Any, line: int, table: RecordTable, draft: PartialHistory) -> None:
    """Add an event to `draft`, or an operation to `table`."""
    if not isinstance(fields, Mapping) or not all(isinstance(name, str) for name in fields):
        raise MalformedHistory(f"{fields!r:.60} is not a dict of named fields", hint=_FORMS, code="returned")
    is_operation = "start" in fields
    if len(draft) if is_operation else table.rows:
        raise MalformedHistory("operations and events are mixed", hint="Return only one kind", code="returned")
    if is_operation:
        table.add(line, _as_row(fields))
    elif "type" in fields:
        add_jepsen(fields, line, draft)
    else:
        raise MalformedHistory('there is neither "start" nor "type"', hint=_FORMS, code="returned")


def _as_row(operation: Mapping[str, Any]) -> dict[str, Any]:
    """Return an operation as a row. A table would ignore a `type` beside `f`, so it becomes the status."""
    if "f" not in operation:
        raise MalformedHistory("missing", field="f", hint='Return the action, such as get, under the name "f"')
    if not isinstance(operation["f"], str | int):
        raise MalformedHistory(f"{operation['f']!r:.60} is not the name of an action", field="f")
    row = {"end": None, **operation}
    if "type" in row and "status" not in row:
        row["status"] = row.pop("type")
    return row


def _describe(parse: Callable[[Any], Any]) -> str:
    """Return the name and place of a function, such as `parse (mine.py:3)`."""
    code = getattr(inspect.unwrap(parse), "__code__", None)
    return f"{code.co_name} ({Path(code.co_filename).name}:{code.co_firstlineno})" if code else "the parse function"
