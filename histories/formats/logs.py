r"""Lines of a log without what the logger put around an event: a time, a level, a name, or a message that is quoted.

2026-03-01T10:00:00.100Z INFO {"process":0,"type":"invoke","f":"write","value":7}
client-1  | 0 invoke write 7
{"level":"info","msg":"{\"process\":0,\"type\":\"ok\",\"f\":\"write\"}"}
INFO:root:{'process': 0, 'type': 'invoke', 'f': 'read', 'value': None}
"""

from __future__ import annotations

import re
from ast import literal_eval
from collections.abc import Callable, Iterator
from typing import Any, Final, TypeAlias

import msgspec

from ..event import Kind
from ..values import to_json
from .records import may_be_row

Finder: TypeAlias = Callable[[str], str | None]
"""Finds what counts in a line."""

_KINDS: Final = "|".join(Kind)
_PROCESS: Final = r"""(?:["']process\\?["']\s*:|:process\s)"""
_NEAREST: Final = re.compile(rf"\{{(?=[^{{}}]*{_PROCESS})")
_FIRST: Final = re.compile(r"""\{(?=\s*(?:\\?["']|:))""")
"""Where an event begins that is JSON, EDN or a dict, and perhaps quoted as a whole; there may be others in it before its process."""
_WORDS: Final = re.compile(
    rf"""(?:^|(?<=[\s|>\]])|(?<=[A-Za-z_]:))(?::?[A-Za-z][\w.-]*|\d+)\s+
        :?(?:{_KINDS})\s+(?!:?(?:{_KINDS})\s):?[A-Za-z][^\s,()\[\]{{}}]*(?=\s|$)""",
    re.VERBOSE,
)
"""Where one begins that is told in words, such as `0 invoke write 7`."""
_LOGGED: Final = re.compile(r"\d:\d\d|\b(?:TRACE|DEBUG|INFO|NOTICE|WARN|ERROR)|\s\|\s|\bmsg=", re.IGNORECASE)
"""What stands before an event in a log, and not in a document that quotes one."""
_EVENT: Final = frozenset({"process", "type", "f"})
_LOGGERS: Final = frozenset({"level", "severity", "msg", "message", "logger", "log"})
"""What the objects of a log that is JSON have, whatever else they tell."""
_DEPTH: Final = 4
"""How many wrappings are taken off: a container's log may hold a program's, whose message holds the event."""


def event_in(line: bytes) -> bytes:
    """The text of the event that a line of a log holds, with the end of the line; only that end where it holds none.

    The last line may be torn, so that one which has no end is given as it is where it holds none.
    """
    return _only(_event, line)


def row_in(line: bytes) -> bytes:
    """The same for an operation, or an event in other words than ours, that is a JSON object."""
    return _only(_row, line)


def _only(found_in: Finder, line: bytes) -> bytes:
    found = found_in(line.decode(errors="surrogateescape").rstrip("\r\n"))
    if not line.endswith(b"\n"):
        return line if found is None else found.encode(errors="surrogateescape")
    return (found or "").encode(errors="surrogateescape") + b"\n"


def is_log(head: bytes) -> bool:
    """Whether the first event in lines that begin so stands behind something that a logger writes, or in its message."""
    return _is_log(_event, head)


def is_log_of_rows(head: bytes) -> bool:
    """The same for what `row_in` finds."""
    return _is_log(_row, head)


def _is_log(found_in: Finder, head: bytes) -> bool:
    others = False
    for line in head.decode(errors="replace").split("\n"):
        if found := found_in(line.rstrip("\r")):
            before = line.partition(found[:9])[0]
            is_inside = not line.strip().startswith(found)
            return others or (is_inside and (line.startswith("{") or _LOGGED.search(before) is not None))
        told = _decoded(line) if line.startswith("{") else None
        others = others or (isinstance(told, dict) and not _LOGGERS.isdisjoint(told))
    return False


def _event(text: str) -> str | None:
    return _unwrapped(text, _DEPTH)


def _row(text: str) -> str | None:
    """The object in this text that tells an operation or an event."""
    found = text[text.find("{") : text.rfind("}") + 1]
    told = _decoded(found) if found else None
    return found if isinstance(told, dict) and may_be_row(told) else None


def _unwrapped(text: str, depth: int) -> str | None:
    """The event in this text, None where there is none."""
    if text.lstrip().startswith("{") and (told := _decoded(text)) is not None:
        return text.strip() if told.keys() >= _EVENT else next(_events(told, depth), None)
    if "process" in text and (match := _NEAREST.search(text) or _FIRST.search(text)):
        return _as_it_was(text[match.start() :])
    if match := _WORDS.search(text):
        return text[match.start() :]
    return None


def _as_it_was(text: str) -> str:
    """The event that stands at the beginning of this text, before it was quoted or printed by Python."""
    if text.startswith('{\\"') and (end := text.rfind('"')) > 0:
        unquoted = _decoded(f'"{text[:end]}"')
        return unquoted if isinstance(unquoted, str) else text
    text = text[: text.rfind("}") + 1] or text
    if text.startswith("{'"):
        try:
            return msgspec.json.encode(literal_eval(text)).decode()
        except (ValueError, TypeError, SyntaxError, MemoryError, RecursionError):
            return text
    return text


def _events(told: Any, depth: int) -> Iterator[str]:
    """The events in the fields of an object."""
    if depth == 0:
        return
    if isinstance(told, str):
        if found := _unwrapped(told.rstrip("\r\n"), depth - 1):
            yield found.replace("\n", " ")
    elif isinstance(told, dict):
        if told.keys() >= _EVENT:
            yield to_json(told)
        else:
            for inner in told.values():
                yield from _events(inner, depth - 1)


def _decoded(text: str) -> Any:
    try:
        return msgspec.json.decode(text)
    except (msgspec.DecodeError, ValueError, RecursionError):
        return None
