"""Validation of an event given as named fields, as in JSON and EDN, and decoding of lines."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from math import inf
from typing import Any, Final

from ...columnar.columns import NO_TIME
from ...coverage import CoverageEntry
from ...errors import MalformedHistory
from ...event import MISSING, NOTHING, Kind, Process
from ...io.encodings import ENCODING_HINT
from ...values import Map, Value, freeze, normalize_numbers, to_json
from ..parsing.key_value_pairs import TRANSACTION
from ..parsing.timestamps import TimestampParser
lazy from ..codec import PartialHistory

FIELDS: Final = frozenset({"index", "process", "type", "f", "key", "value", "time", "session", "node", "error"})
"""The standard field names of an event in a file."""

_SYNONYMS: Final = {
    Kind.INVOKE: (("key", ("k", "register")), ("value", ("argument", "arg", "input", "val", "v"))),
    Kind.OK: (("value", ("result", "output", "ret", "val", "v")),),
}
"""For each kind of event, the standard fields and their other names."""
_ALL_SYNONYMS: Final = frozenset(name for each in _SYNONYMS.values() for _, names in each for name in names)
_DATES: Final = TimestampParser(["2026-03-01T10:00:00Z"], None)
_BYTE_ORDER_MARK: Final = "\ufeff"
"""The byte order mark. Concatenated files can have one in the middle."""

_NUMBER: Final = re.compile(r"-?\d{1,20}", re.ASCII)
_KINDS: Final = {str(kind): kind for kind in Kind}


def add_fields(fields: Mapping[str, Any], line: int, draft: PartialHistory) -> None:
    """Add the event described by `fields` to `draft`. Unknown fields go into its `extra`.

    Raises:
        MalformedHistory: A field is missing or invalid.
    """
    depth_max = draft.limits.depth_max
    kind = kind_of(fields.get("type", MISSING))
    if not fields.keys() <= FIELDS and not _ALL_SYNONYMS.isdisjoint(fields):
        fields = _with_standard_names(fields, kind, line, draft)
    if fields.get("f") is None or fields.get("process") is None:
        fields = _with_omitted_fields(fields, kind, line, draft)
    draft.add(
        line,
        _process(fields, "process"),
        kind,
        fault_name(fields.get("f"))
        if kind is Kind.INFO
        else _text(fields, "f", "the name of the operation, such as 'read'"),
        key=frozen_field(fields, "key", depth_max),
        value=frozen_field(fields, "value", depth_max) if "value" in fields else MISSING,
        time=_time(fields),
        session=_process(fields, "session") if fields.get("session") is not None else None,
        node=_text(fields, "node", "the name of a node") if fields.get("node") is not None else None,
        error=frozen_field(fields, "error", depth_max),
        extra=NOTHING if fields.keys() <= FIELDS else _extra(fields, depth_max),
        index=_index(fields),
    )


def _with_omitted_fields(fields: Mapping[str, Any], kind: Kind, line: int, draft: PartialHistory) -> dict[str, Any]:
    """Add the action and the process if the event belongs to a transaction."""
    complete, omitted = dict(fields), draft.omitted
    if fields.get("f") is None and (action := omitted.supply_action(fields, line)):
        complete["f"] = action
    is_anonymous = fields.get("process") is None and complete.get("f") == TRANSACTION
    if is_anonymous and omitted.may_omit_process(draft.batches_so_far):
        complete["process"] = omitted.supply_process(kind, frozen_field(fields, "value", draft.limits.depth_max), line)
    return complete


def _with_standard_names(fields: Mapping[str, Any], kind: Kind, line: int, draft: PartialHistory) -> dict[str, Any]:
    """Rename the fields that hold the key or value under a name from tables, if the standard field is not set."""
    renamed = dict(fields)
    for standard, synonyms in _SYNONYMS.get(kind, ()):
        name = next((each for each in synonyms if each in fields), None)
        if name is not None and fields.get(standard) is None:
            renamed[standard] = renamed.pop(name)
            entry = CoverageEntry(
                kind="field", name=f"{name} of {kind}", treatment="interpreted", reason=f"read as {standard}"
            )
            draft.tally.add(entry, line)
    return renamed


def fault_name(name: Any) -> str:
    """Return the action name of an `info` event. A nemesis may name a fault with a list of words, or not at all."""
    if isinstance(name, list | tuple):
        return "-".join(map(fault_name, name))
    return name if isinstance(name, str) else "unnamed" if name is None else to_json(name)


def kind_of(name: Any) -> Kind:
    """Return the event kind called `name`.

    Raises:
        MalformedHistory: There is no such kind.
    """
    kind = _KINDS.get(name) or _KINDS.get(name.strip().lower()) if isinstance(name, str) else None
    if kind is None:
        raise MalformedHistory(
            "missing" if name is MISSING else f"unknown type {abbreviate(name)}",
            field="type",
            hint="Use one of invoke, ok, fail, info" + ", or pass --lenient to skip this line" * (name is MISSING),
        )
    return kind


def decode(line: bytes) -> str:
    """Decode a line as UTF-8.

    Raises:
        MalformedHistory: It is not valid UTF-8.
    """
    try:
        return line.decode().removeprefix(_BYTE_ORDER_MARK)
    except UnicodeDecodeError as error:
        raise MalformedHistory(_not_utf8(line, error.start), hint=ENCODING_HINT) from error


def unspace(line: str) -> str:
    """Return the text of a line with a space after each character, as UTF-16 is often displayed, or else ""."""
    text = line.strip()
    return text[::2] if text[1::2].isspace() else ""


def damaged_line_error(line: int) -> MalformedHistory:
    """Return the error for a line of a log that has only a part of an event, or parts of two."""
    return MalformedHistory("the event is incomplete", line=line, hint="Repair the line, or pass --lenient to skip it")


def spaced_line_error(line: int) -> MalformedHistory:
    return MalformedHistory("the event has a space after each character", line=line, hint=ENCODING_HINT)


def _not_utf8(line: bytes, at: int) -> str:
    """Describe the invalid UTF-8 at byte `at` of `line`."""
    problem = f"not UTF-8 at byte {at + 1} of the line"
    return f"{problem}; the file looks binary" if b"\0" in line else problem


def decode_lines(lines: Sequence[bytes], first: int) -> str:
    """Decode and join `lines`, which start at line number `first`.

    Raises:
        MalformedHistory: A line is not valid UTF-8. The error gives its number.
    """
    try:
        return b"\n".join(lines).decode()
    except UnicodeDecodeError:
        for number, line in enumerate(lines, first):
            try:
                decode(line)
            except MalformedHistory as problem:
                raise problem.located(line=number) from problem
        raise


def _extra(fields: Mapping[str, Any], depth_max: int) -> Map:
    return Map({name: frozen_field(fields, name, depth_max) for name in fields if name not in FIELDS})


def _process(fields: Mapping[str, Any], name: str) -> Process:
    process: Any = fields.get(name)
    process = process if isinstance(process, str) else as_integer(process)
    if type(process) is not int and type(process) is not str:
        raise MalformedHistory(
            f"{abbreviate(process)} is not a valid process" if name in fields else "missing",
            field=name,
            hint="Use the number or name of a client or of the nemesis",
        )
    return process


def as_integer(number: Any) -> Any:
    """Convert a whole float or a string of digits to an integer. Data frames with gaps store integers as floats."""
    if isinstance(number, str) and _NUMBER.fullmatch(number):
        return int(number)
    # A Unix time in ns exceeds the usual limit.
    return normalize_numbers(number, inf) if type(number) is float else number


def _text(fields: Mapping[str, Any], name: str, expected: str) -> str:
    text = fields.get(name)
    if not isinstance(text, str):
        raise MalformedHistory(
            f"{abbreviate(text)} is not a string" if name in fields else "missing",
            field=name,
            hint=f"It must be {expected}",
        )
    return text


def _index(fields: Mapping[str, Any]) -> int | None:
    """Return the event's `index` field, or None if it is not a 64-bit integer."""
    index = as_integer(fields.get("index"))
    return index if type(index) is int and NO_TIME < index < -NO_TIME else None


def _time(fields: Mapping[str, Any]) -> int | None:
    time = as_integer(fields.get("time"))
    if isinstance(time, str):  # a date, as loggers write it
        try:
            return _DATES(time)
        except MalformedHistory as problem:
            raise MalformedHistory(problem.problem, field="time", hint=problem.hint) from problem
    if time is not None and type(time) is not int:
        raise MalformedHistory(
            f"{abbreviate(time)} is not a valid time", field="time", hint="Use nanoseconds, as an integer"
        )
    return time


def frozen_field(fields: Mapping[str, Any], name: str, depth_max: int) -> Value:
    """Return the frozen value of the field `name`, or None if it is absent.

    Raises:
        MalformedHistory: The value is nested too deeply.
    """
    try:
        return freeze(fields.get(name), depth_max=depth_max)
    except MalformedHistory as problem:
        raise MalformedHistory(problem.problem, field=name, hint=problem.hint) from problem


def abbreviate(value: Any) -> str:
    """Format a value for an error message, in at most 60 characters."""
    try:
        text = to_json(value)
    except RecursionError:
        text = type(value).__name__
    return text if len(text) <= 60 else text[:57] + "..."
