r"""Extraction of events from log lines, by removing the logger's timestamp, level, name and quoting.

2026-03-01T10:00:00.100Z INFO {"process":0,"type":"invoke","f":"write","value":7}
client-1  | 0 invoke write 7
{"level":"info","msg":"{\"process\":0,\"type\":\"ok\",\"f\":\"write\"}"}
INFO:root:{'process': 0, 'type': 'invoke', 'f': 'read', 'value': None}
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any, Final

from ..event import Kind
from ..kept import RECORD_FIELD
from ..values import to_json
from .log_lines import LOG_PREFIX, has_broken_object, is_log_line, repr_to_json, try_decode
from .transactions import is_transaction_event

_KINDS: Final = "|".join(Kind)
_PROCESS: Final = r"""(?:["']process\\?["']\s*:|:process\s)"""
_NEAREST: Final = re.compile(rf"\{{(?=[^{{}}]*{_PROCESS})")
_FIRST: Final = re.compile(r"""\{(?=\s*(?:\\?["']|:))""")
"""The start of an event in JSON, EDN or Python syntax, possibly quoted. Nested maps may precede its process field."""
_KEPT_HEADER: Final = re.compile(rf'\{{"upheld":\d+,"{RECORD_FIELD}":')
"""The start of a kept file. Without its header, the events would pass for a plain history."""
_SHORT_EVENT: Final = re.compile(
    rf"""(?:^|(?<=[\s|>\]])|(?<=[A-Za-z_]:))(?::?[A-Za-z][\w.-]*|\d+)\s+
        :?(?:{_KINDS})\s+(?!:?(?:{_KINDS})\s):?[A-Za-z][^\s,()\[\]{{}}]*(?=\s|$)""",
    re.VERBOSE,
)
"""The start of an event in the short notation, such as `0 invoke write 7`."""
_NAMES: Final = ("process", "type", "f")
_EVENT: Final = frozenset(_NAMES)
_TYPE: Final = re.compile(r"""type(?:["']|(?<=:type)\s)""")
_ACTION_OR_STEPS: Final = re.compile(r"""["':](?:f["'\s]|value["':\s]+\[\s*\[)""")
"""An event has an action, except that a transaction may have only its type and value."""
_WRAPPERS_MAX: Final = 4
"""The maximum number of wrappers removed. A container's log may wrap a program's log, whose message holds the event."""


def extract_event(line: bytes, *, is_short: bool = False) -> bytes:
    """Return the event in a log line with its newline, or only the newline if there is no event.

    The events of a log are all maps, or all in the short notation, which prose can resemble. A line without a newline
    is returned unchanged if it may hold the beginning of an event. A broken map with the fields of an event is
    returned too, so that the reader rejects it.
    """
    text = line.decode(errors="surrogateescape").rstrip("\r\n")
    extracted = _unwrap(text, _WRAPPERS_MAX, is_short=is_short)
    if extracted is None and "process" in text and has_broken_object(text, _NAMES):
        start = text.find("{")
        extracted = text[start:] if try_decode(text[start : text.rfind("}") + 1]) is None else None
    if extracted and text.count("{") > text.count("}"):  # the event may follow one that was cut off
        before = text[: max(text.find(extracted), 0)]
        if sum(bool(re.search(rf"[\"':]{name}\b", before)) for name in _NAMES) > 1:
            extracted = before
    if not line.endswith(b"\n") and (is_short or "{" in text):
        return line if extracted is None else extracted.encode(errors="surrogateescape")
    return (extracted or "").encode(errors="surrogateescape") + b"\n"


def is_log(head: bytes, *, is_short: bool) -> bool:
    """Return whether the first event in `head` follows a logger's prefix, is inside a record, or is among log lines."""
    lines = head.decode(errors="replace").split("\n")
    for line in lines:
        if extracted := _unwrap(line.rstrip("\r"), _WRAPPERS_MAX, is_short=is_short):
            if line.strip().startswith(extracted):
                return any(is_log_line(each) for each in lines if not is_short or each.startswith("{"))
            return line.startswith("{") or LOG_PREFIX.search(line.partition(extracted[:9])[0]) is not None
    return False


def _unwrap(text: str, depth: int, *, is_short: bool) -> str | None:
    """Return the event or the header in `text`, or None."""
    if text.lstrip().startswith("{") and (decoded := try_decode(text)) is not None:
        if decoded.keys() >= _EVENT or "upheld" in decoded or is_transaction_event(decoded):
            return text.strip()
        return next(_events(decoded, depth, is_short=is_short), None)
    if match := _KEPT_HEADER.search(text):
        return text[match.start() :]
    if "process" in text and (match := _NEAREST.search(text) or _FIRST.search(text)):
        event = _unquote(text[match.start() :])
        if _TYPE.search(event) and _ACTION_OR_STEPS.search(event):
            return event
    if is_short and (match := _SHORT_EVENT.search(text)):
        return text[match.start() :]
    return None


def _unquote(text: str) -> str:
    """Return the event at the start of `text`, undoing string quoting or Python's `repr`."""
    if text.startswith('{\\"') and (end := text.rfind('"')) > 0:
        unquoted = try_decode(f'"{text[:end]}"')
        return unquoted if isinstance(unquoted, str) else text
    text = text[: text.rfind("}") + 1] or text
    return repr_to_json(text) if text.startswith("{'") else text


def _events(decoded: Any, depth: int, *, is_short: bool) -> Iterator[str]:
    """Yield the events found in the fields of a decoded object."""
    if depth == 0:
        return
    if isinstance(decoded, str):
        if extracted := _unwrap(decoded.rstrip("\r\n"), depth - 1, is_short=is_short):
            yield extracted.replace("\n", " ")
    elif isinstance(decoded, dict):
        if decoded.keys() >= _EVENT:
            yield to_json(decoded)
        else:
            for inner in decoded.values():
                yield from _events(inner, depth - 1, is_short=is_short)
