r"""Extraction of events from log lines, by removing the logger's timestamp, level, name and quoting.

2026-03-01T10:00:00.100Z INFO {"process":0,"type":"invoke","f":"write","value":7}
client-1  | 0 invoke write 7
{"level":"info","msg":"{\"process\":0,\"type\":\"ok\",\"f\":\"write\"}"}
INFO:root:{'process': 0, 'type': 'invoke', 'f': 'read', 'value': None}
"""

from __future__ import annotations

import re
from ast import literal_eval
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any, Final, TypeAlias

import msgspec

from ..event import Kind
from ..values import to_json
from .line_based.fields import unspace
from .tables.records import identifying_names, may_be_row

Finder: TypeAlias = Callable[[str], str | None]
"""Returns the relevant part of a line, or None."""

_KINDS: Final = "|".join(Kind)
_PROCESS: Final = r"""(?:["']process\\?["']\s*:|:process\s)"""
_NEAREST: Final = re.compile(rf"\{{(?=[^{{}}]*{_PROCESS})")
_FIRST: Final = re.compile(r"""\{(?=\s*(?:\\?["']|:))""")
"""The start of an event in JSON, EDN or Python syntax, possibly quoted. Nested maps may precede its process field."""
_SHORT_EVENT: Final = re.compile(
    rf"""(?:^|(?<=[\s|>\]])|(?<=[A-Za-z_]:))(?::?[A-Za-z][\w.-]*|\d+)\s+
        :?(?:{_KINDS})\s+(?!:?(?:{_KINDS})\s):?[A-Za-z][^\s,()\[\]{{}}]*(?=\s|$)""",
    re.VERBOSE,
)
"""The start of an event in the short notation, such as `0 invoke write 7`."""
_LOG_PREFIX: Final = re.compile(r"\d:\d\d|\b(?:TRACE|DEBUG|INFO|NOTICE|WARN|ERROR)|\s\|\s|\bmsg=", re.IGNORECASE)
"""Text that precedes an event in a log, but not in a document that merely quotes one."""
_FIELD_NAME: Final = re.compile(r"[{,]\W{0,4}(\w{1,40})\W{0,4}?:")
"""The name of a field, with any kind of quotes or none."""
EVENT_NAMES: Final = ("process", "type", "f")
_EVENT: Final = frozenset(EVENT_NAMES)
_LOG_FIELDS: Final = frozenset({"level", "severity", "msg", "message", "logger", "log"})
"""Field names that identify an object as a JSON log record."""
_WRAPPERS_MAX: Final = 4
"""The maximum number of wrappers removed. A container's log may wrap a program's log, whose message holds the event."""


def extract_event(line: bytes, names: Sequence[str] = ()) -> bytes:
    """Return the event in a log line with its newline, or only the newline if there is no event.

    A line with neither an event nor a newline is returned unchanged, because it may be truncated. A damaged object with
    fields of these `names` is returned too, so that the reader rejects it, and so is an event with spaced characters.
    """
    return _extract(_event, line, names)


def extract_row(line: bytes, names: Sequence[str] = ()) -> bytes:
    """Like `extract_event`, but for a JSON object that is a table row (see `tables.records`)."""
    return _extract(_row, line, names)


def find_row_names(lines: Iterable[bytes]) -> list[str]:
    """Return the names of the fields that make the first row in `lines` a row."""
    row = next(filter(None, (_row(line.decode(errors="replace")) for line in lines)), "{}")
    return identifying_names(tuple(_try_decode(row)))


def _extract(find: Finder, line: bytes, names: Sequence[str]) -> bytes:
    text = line.decode(errors="surrogateescape").rstrip("\r\n")
    extracted = find(text) or _damaged(text, names) or (text if names and find(unspace(text)) else None)
    if extracted and text.count("{") > text.count("}"):  # the event may follow one that was cut off
        before = text[: max(text.find(extracted), 0)]
        if sum(bool(re.search(rf"[\"':]{re.escape(name)}\b", before)) for name in names) > 1:
            extracted = before
    if not line.endswith(b"\n"):
        return line if extracted is None else extracted.encode(errors="surrogateescape")
    return (extracted or "").encode(errors="surrogateescape") + b"\n"


def _damaged(text: str, names: Sequence[str]) -> str | None:
    """Return the object in `text` if it is not JSON but has these fields, or the first two if it was cut off."""
    start, end = text.find("{"), text.rfind("}") + 1
    if start < 0 or not names or not set(names if end else names[:2]) <= set(_FIELD_NAME.findall(text, start)):
        return None
    return text[start:] if _try_decode(text[start:end]) is None else None


def is_log(head: bytes) -> bool:
    """Return whether the first event in `head` follows a logger's prefix or is inside a log message."""
    return _is_log(_event, head)


def is_log_of_rows(head: bytes) -> bool:
    """Like `is_log`, but for the rows that `extract_row` finds."""
    return _is_log(_row, head)


def _is_log(find: Finder, head: bytes) -> bool:
    has_log_record = False
    for line in head.decode(errors="replace").split("\n"):
        if extracted := find(line.rstrip("\r")):
            before = line.partition(extracted[:9])[0]
            is_inside = not line.strip().startswith(extracted)
            return has_log_record or (is_inside and (line.startswith("{") or _LOG_PREFIX.search(before) is not None))
        decoded = _try_decode(line) if line.startswith("{") else None
        has_log_record = has_log_record or (isinstance(decoded, dict) and not _LOG_FIELDS.isdisjoint(decoded))
    return False


def _event(text: str) -> str | None:
    return _unwrap(text, _WRAPPERS_MAX)


def _row(text: str) -> str | None:
    """Return the JSON object in `text` if it describes an operation or event."""
    extracted = text[text.find("{") : text.rfind("}") + 1]
    decoded = _try_decode(extracted) if extracted else None
    return extracted if isinstance(decoded, dict) and may_be_row(decoded) else None


def _unwrap(text: str, depth: int) -> str | None:
    """Return the event in `text`, or None."""
    if text.lstrip().startswith("{") and (decoded := _try_decode(text)) is not None:
        return text.strip() if decoded.keys() >= _EVENT else next(_events(decoded, depth), None)
    if "process" in text and (match := _NEAREST.search(text) or _FIRST.search(text)):
        return _unquote(text[match.start() :])
    if match := _SHORT_EVENT.search(text):
        return text[match.start() :]
    return None


def _unquote(text: str) -> str:
    """Return the event at the start of `text`, undoing string quoting or Python's `repr`."""
    if text.startswith('{\\"') and (end := text.rfind('"')) > 0:
        unquoted = _try_decode(f'"{text[:end]}"')
        return unquoted if isinstance(unquoted, str) else text
    text = text[: text.rfind("}") + 1] or text
    if text.startswith("{'"):
        try:
            return msgspec.json.encode(literal_eval(text)).decode()
        except (ValueError, TypeError, SyntaxError, MemoryError, RecursionError):
            return text
    return text


def _events(decoded: Any, depth: int) -> Iterator[str]:
    """Yield the events found in the fields of a decoded object."""
    if depth == 0:
        return
    if isinstance(decoded, str):
        if extracted := _unwrap(decoded.rstrip("\r\n"), depth - 1):
            yield extracted.replace("\n", " ")
    elif isinstance(decoded, dict):
        if decoded.keys() >= _EVENT:
            yield to_json(decoded)
        else:
            for inner in decoded.values():
                yield from _events(inner, depth - 1)


def _try_decode(text: str) -> Any:
    try:
        return msgspec.json.decode(text)
    except (msgspec.DecodeError, ValueError, RecursionError):
        return None
