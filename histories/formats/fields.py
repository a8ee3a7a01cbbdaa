"""An event as named fields, the way JSON and EDN spell them: checked, and added to a draft."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Any, Final

from ..columns import NO_TIME
from ..encodings import CODE_PAGE, NAME_IT
from ..errors import MalformedHistory
from ..event import MISSING, NOTHING, Kind, Process
from ..values import Map, Value, freeze, to_json
from .clocks import TableClock
from .codec import Draft

FIELDS: Final = frozenset({"index", "process", "type", "f", "key", "value", "time", "session", "node", "error"})
"""The names of an event's fields in files."""

_DATES: Final = TableClock(["2026-03-01T10:00:00Z"], None)
_MARK: Final = "\ufeff"
"""A byte-order mark: files that were joined have one in the middle."""

_NUMBER: Final = re.compile(r"-?\d{1,20}", re.ASCII)
_KINDS: Final = {str(kind): kind for kind in Kind}


def add_fields(told: Mapping[str, Any], line: int, draft: Draft) -> None:
    """Add the event that these fields tell; those with other names become its `extra`.

    Raises:
        MalformedHistory: a field is missing, or is not what it should be.
    """
    depth_max = draft.limits.depth_max
    kind = kind_of(told.get("type", MISSING))
    draft.add(
        line,
        _process(told, "process"),
        kind,
        fault(told.get("f")) if kind is Kind.INFO else _text(told, "f", "what was asked for, such as 'read'"),
        key=frozen(told, "key", depth_max),
        value=frozen(told, "value", depth_max) if "value" in told else MISSING,
        time=_time(told),
        session=_process(told, "session") if told.get("session") is not None else None,
        node=_text(told, "node", "the name of a node") if told.get("node") is not None else None,
        error=frozen(told, "error", depth_max),
        extra=NOTHING if told.keys() <= FIELDS else _extra(told, depth_max),
        index=_index(told),
    )


def fault(told: Any) -> str:
    """What an event calls itself that is no answer; a nemesis may have a list of words for a fault, or none."""
    if isinstance(told, list | tuple):
        return "-".join(map(fault, told))
    return told if isinstance(told, str) else "unnamed" if told is None else to_json(told)


def kind_of(told: Any) -> Kind:
    """The kind of event of this name.

    Raises:
        MalformedHistory: there is no such kind.
    """
    found = _KINDS.get(told) or _KINDS.get(told.strip().lower()) if isinstance(told, str) else None
    if found is None:
        raise MalformedHistory(
            "missing" if told is MISSING else f"unknown type {brief(told)}",
            field="type",
            hint="It is one of invoke, ok, fail, info",
        )
    return found


def decode(line: bytes) -> str:
    """The text of a line.

    Raises:
        MalformedHistory: it is not UTF-8.
    """
    try:
        return line.decode().removeprefix(_MARK)
    except UnicodeDecodeError as error:
        raise MalformedHistory(_not_utf8(line, error.start), hint=NAME_IT) from error


def _not_utf8(line: bytes, at: int) -> str:
    """What is wrong with a line of which that byte is none of UTF-8."""
    told = f"not UTF-8 at byte {at + 1} of the line"
    if b"\0" in line:
        return f"{told}, and no text"
    begin = max(at - 10, 0)
    near = line[begin : at + 10].decode(CODE_PAGE, errors="replace")
    return f"{told}; perhaps {CODE_PAGE}, an old code page of Windows, which reads {near!r} there"


def decode_lines(lines: Sequence[bytes], first: int) -> str:
    """The text of lines, of which the first has that number.

    Raises:
        MalformedHistory: one is not UTF-8; it is named.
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


def _extra(told: Mapping[str, Any], depth_max: int) -> Map:
    return Map({name: frozen(told, name, depth_max) for name in told if name not in FIELDS})


def _process(told: Mapping[str, Any], name: str) -> Process:
    process: Any = told.get(name)
    process = process if isinstance(process, str) else whole(process)
    if type(process) is not int and type(process) is not str:
        raise MalformedHistory(
            f"{brief(process)} is no process" if name in told else "missing",
            field=name,
            hint="It is the number or the name of a client, or of whoever did harm",
        )
    return process


def whole(number: Any) -> Any:
    """A number that is whole as an integer: a frame with gaps has fractions everywhere, and others have text."""
    if isinstance(number, str) and _NUMBER.fullmatch(number):
        return int(number)
    return int(number) if type(number) is float and number.is_integer() else number


def _text(told: Mapping[str, Any], name: str, meaning: str) -> str:
    text = told.get(name)
    if not isinstance(text, str):
        raise MalformedHistory(
            f"{brief(text)} is no string" if name in told else "missing", field=name, hint=f"It says {meaning}"
        )
    return text


def _index(told: Mapping[str, Any]) -> int | None:
    """The place that an event says it has; what is no such number says nothing."""
    index = whole(told.get("index"))
    return index if type(index) is int and NO_TIME < index < -NO_TIME else None


def _time(told: Mapping[str, Any]) -> int | None:
    time = whole(told.get("time"))
    if isinstance(time, str):  # a logger's
        try:
            return _DATES(time)
        except MalformedHistory as problem:
            raise MalformedHistory(problem.problem, field="time", hint=problem.hint) from problem
    if time is not None and type(time) is not int:
        raise MalformedHistory(f"{brief(time)} is no time", field="time", hint="Use nanoseconds, as an integer")
    return time


def frozen(told: Mapping[str, Any], name: str, depth_max: int) -> Value:
    """The value of that field, None where it is absent.

    Raises:
        MalformedHistory: it is nested too deeply.
    """
    try:
        return freeze(told.get(name), depth_max=depth_max)
    except MalformedHistory as problem:
        raise MalformedHistory(problem.problem, field=name, hint=problem.hint) from problem


def brief(value: Any) -> str:
    """A value as an error message quotes it."""
    try:
        told = to_json(value)
    except RecursionError:
        told = type(value).__name__
    return told if len(told) <= 60 else told[:57] + "..."
