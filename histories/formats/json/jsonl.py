"""upheld's own format: JSON Lines with one event per line, after an optional header line with `"upheld": 1`.

    {"upheld":1,"system":"raft-kv","seed":7}
    {"process":0,"type":"invoke","f":"write","key":"x","value":7,"time":120}
    {"process":0,"type":"ok","f":"write","key":"x","time":380}

`process`, `type` and `f` are required, except in transactions (see `transactions`). `key`, `value`, `time`, `session`,
`node` and `error` are optional, and any other field is preserved in `extra`.
Events are ordered by `index` if each has a distinct one, and otherwise by line.
A kept file also has lines with notes; see `histories/kept_files.py`.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Any, Final

import msgspec

from ...columnar.columns import KINDS, Columns
from ...columnar.pages import Paged
from ...errors import MalformedHistory, UsageError
from ...event import NOTHING, Event, Missing
from ...header import EMPTY_HEADER, Header
from ...kept import RECORD_FIELD
from ...values import DEPTH_HINT, Map, to_json
from ..line_based.writer import format_lines, optional_field, time_field, trailing_fields
from .kept_header import decode_record
from .notes import decode_note
lazy from ...io.sources import Source
lazy from ..codec import PartialHistory
lazy from ..line_based.fields import FIELDS, abbreviate, add_fields, as_integer, decode, frozen_field
lazy from ..line_based.native_lines import NativeLines
lazy from ..line_based.reader import read_lines
lazy from ..parsing.timestamps import TIME_MAX
lazy from ..transactions import is_transaction_event
lazy from .fast_path import add_json_lines
lazy from .positions import index_is_position, with_position

NAME = "jsonl"
VERSION: Final = 1

_HEADER_TYPES: Final[Mapping[str, type]] = {
    "system": str,
    "variant": str,
    "workload": str,
    "model": str,
    "seed": int,
    "order": str,
    "clocks": int,
    "clock_error_ns": int,
    "resolution_ns": int,
    "logger_time": str,
    "clock_step_line": int,
    "lost_client_order": bool,
    "real_time": bool,
    "nil_read": str,
    "note": str,
}
_LONG_LINE: Final = re.compile(rb'\{(?:"upheld"\s*:|(?:(?!"\s*:\s*\[\s*\{).)*?"type"\s*:\s*"(?:invoke|ok|fail|info)")')
"""The start of a first line that is too long to parse for format detection and contains no array of events."""

_CHOICES: Final = {"order": ("lines", "time"), "nil_read": ("absent", "unknown")}


def recognize(head: bytes) -> bool:
    """Return whether the first line is a header or an event."""
    line, end, _ = head.lstrip().partition(b"\n")
    try:
        fields = msgspec.json.decode(line)
    except msgspec.DecodeError, ValueError, RecursionError:
        return not end and _LONG_LINE.match(line) is not None
    return isinstance(fields, dict) and (
        "upheld" in fields or {"process", "type", "f"} <= fields.keys() or is_transaction_event(fields)
    )


def read(source: Source, draft: PartialHistory) -> None:
    """Add the events to `draft`, and the header if the first line is one."""
    if index_is_position(source.head()):
        read_lines(source, draft, _line_with_position)
    else:
        read_lines(source, draft, _line, add_json_lines, native_lines=NativeLines("json"))


def write(history: Paged) -> Iterator[bytes]:
    """Yield the header, then one line per event in the format of `encode_event`.

    Raises:
        UsageError: An extra field has the name of a standard field.
    """
    yield encode_header(history.recorded_header)
    for page in history.pages():
        yield from _lines(page.own)


def _lines(columns: Columns) -> Iterator[bytes]:
    def format_trailing_fields(index: int) -> str:
        error = columns.errors.get(index)
        fields = _with_extra({} if error is None else {"error": error}, columns.extras.get(index, NOTHING))
        return f",{to_json(fields)[1:-1]}"

    return format_lines(
        (columns.process, lambda code: f'{{"process":{to_json(columns.processes[code])}'),
        (columns.kind, lambda code: f',"type":"{KINDS[code]}"'),
        (columns.action, lambda code: f',"f":{to_json(columns.actions[code])}'),
        (columns.key, optional_field(',"key":', columns.values, to_json)),
        (columns.value, optional_field(',"value":', columns.values, to_json)),
        (columns.time, time_field(',"time":')),
        (columns.session, optional_field(',"session":', columns.sessions, to_json)),
        (columns.node, optional_field(',"node":', columns.nodes, to_json)),
        trailing_fields(columns, "}\n", format_trailing_fields),
    )


def encode_header(header: Header) -> bytes:
    """Encode `header` as a line with its newline. Fields with default values are omitted."""
    return to_json(header_fields(header)).encode() + b"\n"


def header_fields(header: Header) -> dict[str, Any]:
    """Return `header` as a JSON object. Fields with default values are omitted."""
    fields: dict[str, Any] = {"upheld": VERSION}
    for name in Header.__struct_fields__:
        value = getattr(header, name)
        if name != "extra" and value != getattr(EMPTY_HEADER, name):
            fields[name] = value
    return _with_extra(fields, header.extra)


def encode_event(event: Event) -> bytes:
    """Encode `event` as a line with its newline. Fields have a fixed order, and absent ones are omitted.

    Raises:
        UsageError: An extra field has the name of a standard field.
    """
    fields: dict[str, Any] = {"process": event.process, "type": event.kind, "f": event.action}
    if event.key is not None:
        fields["key"] = event.key
    if not isinstance(event.value, Missing):
        fields["value"] = event.value
    for name in ("time", "session", "node", "error"):
        if (value := getattr(event, name)) is not None:
            fields[name] = value
    return to_json(_with_extra(fields, event.extra)).encode() + b"\n"


def decode_object(line: bytes) -> dict[str, Any]:
    """Decode a line as a JSON object.

    Raises:
        MalformedHistory: The line is not a JSON object. The message says what it is instead.
    """
    text = decode(line)
    try:
        fields = msgspec.json.decode(text)
    except RecursionError as error:
        raise MalformedHistory("a value is nested too deeply", hint=DEPTH_HINT) from error
    except msgspec.ValidationError as error:  # without a type to match, only a number can be invalid
        raise MalformedHistory("a number is too large", hint="Write it as a string") from error
    except (msgspec.DecodeError, ValueError) as error:
        raise MalformedHistory(f"not JSON: {error}", hint="Write one JSON object per line") from error
    if not isinstance(fields, dict):
        raise MalformedHistory(f"expected an object, got {abbreviate(fields)}", hint="Write one JSON object per line")
    return fields


def _with_extra(fields: dict[str, Any], extra: Map) -> dict[str, Any]:
    if not extra:
        return fields
    if reserved := sorted((FIELDS | {"upheld"}) & extra.keys()):
        raise UsageError(f"an extra field cannot be called {reserved[0]!r}: the name is reserved")
    return {**fields, **extra}


def _line(line: bytes, number: int, draft: PartialHistory) -> None:
    add_object(decode_object(line), number, draft)


def _line_with_position(line: bytes, number: int, draft: PartialHistory) -> None:
    add_object(with_position(decode_object(line), number, draft), number, draft)


def add_object(fields: dict[str, Any], line: int, draft: PartialHistory) -> None:
    """Add a header or event object to `draft`.

    Raises:
        MalformedHistory: The object is neither.
    """
    if "upheld" in fields and "type" not in fields:
        add_header(fields, draft)
    elif draft.record is not None and "process" not in fields:
        draft.node_notes.append(decode_note(fields, draft.limits.depth_max))
    else:
        add_fields(fields, line, draft)


def add_header(fields: dict[str, Any], draft: PartialHistory) -> None:
    """Set the header of `draft` from `fields`.

    Raises:
        MalformedHistory: A field is invalid, or an event or another header came first.
    """
    if draft.header is not EMPTY_HEADER or len(draft):
        raise MalformedHistory("found a second header", hint="Only the first line may be a header; split the file here")
    if as_integer(version := fields.get("upheld")) != VERSION or isinstance(version, bool):
        raise MalformedHistory(
            f"unsupported format version {abbreviate(version)}; this release reads version {VERSION}", field="upheld"
        )
    depth_max = draft.limits.depth_max
    standard: dict[str, Any] = {name: fields[name] for name in _HEADER_TYPES if fields.get(name) is not None}
    for name, value in standard.items():
        if type(value) is not _HEADER_TYPES[name]:
            raise MalformedHistory(f"{abbreviate(value)} is not of type {_HEADER_TYPES[name].__name__}", field=name)
    if not 0 <= (resolution := standard.get("resolution_ns", 0)) < TIME_MAX:
        hint = "Use a number of nanoseconds, or 0 if the times are exact"
        raise MalformedHistory(f"{abbreviate(resolution)} is out of range", field="resolution_ns", hint=hint)
    for name, choices in _CHOICES.items():
        if standard.get(name, choices[0]) not in choices:
            raise MalformedHistory(
                f"unknown value {abbreviate(standard[name])}", field=name, hint=f"Use {' or '.join(choices)}"
            )
    if "initial" in fields:
        standard["initial"] = frozen_field(fields, "initial", depth_max)
    if "initial_by_key" in fields:
        standard["initial_by_key"] = frozen_field(fields, "initial_by_key", depth_max)
        if not isinstance(standard["initial_by_key"], Map):
            raise MalformedHistory("not an object", field="initial_by_key", hint='Use a value such as {"x": 1, "y": 2}')
    extra = {
        name: frozen_field(fields, name, depth_max)
        for name in fields
        if name not in {*_HEADER_TYPES, "initial", "initial_by_key", "upheld", RECORD_FIELD}
    }
    if RECORD_FIELD in fields:
        draft.record = decode_record(fields[RECORD_FIELD])
        draft.lenient = False  # A claim cannot be decided on a part of the file.
    draft.header = Header(**standard, extra=Map(extra))
