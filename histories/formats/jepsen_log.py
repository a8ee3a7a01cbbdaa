r"""What Jepsen prints for people: its log, in the file and on the terminal, and the `history.txt` of a stored test.

    INFO  jepsen.util - 0\t:invoke\t:cas\t[0 1]
    INFO [2017-03-30 22:38:59,289] jepsen worker 0 - jepsen.util 0\t:fail\t:cas\t[0 1]
    2021-02-26 23:39:01,300{GMT}\tINFO\t[jepsen worker 0] jepsen.util: 3\t:info\t:write\t:timed-out
    INFO\t[jepsen worker 0] jepsen.print: 0\t:invoke\t:read\tnil
    3\t:info\t:write\t7\t:timed-out

After the value may stand what went wrong; of a client that was not answered it may stand in its place, as a keyword. A
failed cas did not find the old value. Where tabs became spaces, the value ends where its form does.
"""

from __future__ import annotations

import re
from typing import Any, Final

from ..errors import MalformedHistory
from ..event import MISSING, Kind, Process
from ..sources import Source
from ..values import Value
from .codec import Draft
from .edn import parse_edn, split_edn
from .fields import decode, fault, kind_of
from .lines import read_lines
from .native_lines import NativeLines

NAME = "jepsen-log"

_LOGGER: Final = re.compile(r"(?:^|\s)jepsen\.(?:util|print)(?:\s*[:-])?\s+")
"""Who tells events in a log; what stands before is a time, a level and a thread, in an order that changed."""
_EVENT: Final = re.compile(
    r"""(?P<process>\d+|:[\w-]+)\s+:(?P<type>[\w-]+)\s+
        (?::(?P<f>[^\s,;()\[\]{}"]+)|(?=[\["(]|nil\b))\s*(?P<rest>.*)""",
    re.DOTALL | re.VERBOSE,
)
_UNANSWERED: Final = frozenset({Kind.FAIL, Kind.INFO})


def recognise(head: bytes) -> bool:
    """Whether one of the first lines is such a line."""
    return any(_event(line.decode(errors="replace")) for line in head.split(b"\n"))


def read(source: Source, draft: Draft) -> None:
    """Add the events; lines of other loggers are passed over, and counted in a note."""
    draft.pairs = None
    others = 0

    def line(text: bytes, number: int, draft: Draft) -> None:
        nonlocal others
        others += not _line(text, number, draft, may_be_torn=number == source.number and not source.complete)

    def count(lines: int, events: int) -> None:
        nonlocal others
        others += lines - events

    read_lines(source, draft, line, natively=NativeLines("log", count=count), closed=False)
    if others:
        draft.notes.append(f"passed over {others} lines of the log that are no events")


def _line(raw: bytes, number: int, draft: Draft, *, may_be_torn: bool) -> bool:
    """Add the event of this line; whether there was one."""
    match = _event(raw.decode(errors="replace"))
    if match is None:
        if may_be_torn:
            raise MalformedHistory("no event")
        return False
    if "\ufffd" in match.string:
        decode(raw)  # it says what is wrong
    kind, process, depth_max = kind_of(match["type"]), _process(match["process"]), draft.limits.depth_max
    action, rest = match["f"], match["rest"].strip()
    if action is None:  # a fault that is a list of words, or has no name
        told, rest = split_edn(rest)
        action, rest = fault(parse_edn(told, depth_max=depth_max)), rest.strip()
    value: Any
    value, error = _value_and_error(rest, depth_max)
    if error is None and kind in _UNANSWERED and type(process) is int and rest.startswith(":"):
        value, error = MISSING, value
    draft.add(number, process, kind, action, value=value, error=error)
    return True


def _event(text: str) -> re.Match[str] | None:
    """The event in a line: all that it is, or what stands behind the name of its logger."""
    if found := _EVENT.match(text):
        return found
    logger = _LOGGER.search(text)
    return _EVENT.match(text, logger.end()) if logger else None


def _process(text: str) -> Process:
    if text.startswith(":"):
        return text[1:]
    if len(text) > 18:
        raise MalformedHistory(f"a process of {len(text)} digits", field="process")
    return int(text)


def _value_and_error(rest: str, depth_max: int) -> tuple[Any, Value]:
    """What stands after the action: a value, and perhaps what went wrong, which is EDN or any text."""
    told, _, wrong = rest.partition("\t")
    if not told:
        return MISSING, None
    try:
        value = parse_edn(told, depth_max=depth_max)
    except MalformedHistory:
        told, more = split_edn(told)
        if wrong or not more.strip():
            raise
        value, wrong = parse_edn(told, depth_max=depth_max), more
    wrong = wrong.strip()
    if not wrong:
        return value, None
    try:
        return value, parse_edn(wrong, depth_max=depth_max)
    except MalformedHistory:
        return value, wrong
