"""Splitting a log file into JSON objects, each with its line number.

JSON Lines is streamed. From the first line that is not one object, the rest of the file is read at once as a sequence
of objects in any layout, as `jq` and JSON arrays have them, or as the pairs of lines that GoVector writes.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterator
from contextlib import suppress
from typing import Any, Final, TypeAlias

from ...histories.errors import MalformedHistory
from ...histories.formats.json.jsonl import decode_object
from ...histories.formats.line_based.fields import decode_lines
from ...histories.io.sources import Source
from .lines import Event, Line

Decode: TypeAlias = Callable[[bytes], Event | None]
"""Returns the event for the text of an object, or None to omit it."""

TEXT_HINT: Final = "Write one JSON object per line, or read a text log with --pattern"

_BETWEEN: Final = re.compile(r"(?:[\s,\0\x1a\x1e\ufeff]|(?:#|//)[^\n]*)*")
"""What may separate objects: white space, commas, comments, padding and the marks of concatenated files."""

_ARRAY: Final = re.compile(r"\[(?=\s*[{\]])")
_GOVECTOR: Final = re.compile(r'(?:(?P<time>\d+) )?(?P<host>\S+) (?P<clock>\{.*"(?P=host)" ?: ?\d+.*\})\s*')
_SHIVIZ_PATTERN: Final = re.compile(r"\(\?<(?:timestamp|host)>.*\(\?<clock>.*\(\?<event>.*")
_JSON: Final = json.JSONDecoder()


def parse_object(record: bytes) -> dict[str, Any]:
    """Parse a JSON object, in which NaN and Infinity are allowed, because Python's `json` writes them.

    Raises:
        MalformedHistory: It is not one.
    """
    try:
        return decode_object(record)
    except MalformedHistory:
        if b"NaN" in record or b"Infinity" in record:
            with suppress(ValueError, RecursionError):
                if isinstance(fields := json.loads(record), dict):
                    return fields
        raise


def objects_in(source: Source, decode: Decode) -> Iterator[Line]:
    """Yield the line number, the decoded event and the text of each object.

    Raises:
        MalformedHistory: Something else than a JSON object was found.
    """
    for line in source:
        if not line.strip():
            continue
        try:
            event = decode(line)
        except MalformedHistory:
            yield from _remaining_objects(source, line, decode)
            return
        if event is not None:
            yield source.number, event, line


def _remaining_objects(source: Source, line: bytes, decode: Decode) -> Iterator[Line]:
    first = number = source.number
    record = b"{"
    try:
        text = re.sub(r"\r\n?", "\n", decode_lines([line, *source], first))
        opening = text.partition("\n")[0]
        is_govector = _GOVECTOR.fullmatch(opening) or _SHIVIZ_PATTERN.fullmatch(opening)
        for number, record in (_govector_records if is_govector else _json_records)(text, first):
            if (event := decode(record)) is not None:
                yield number, event, record
    except MalformedHistory as problem:
        if not record.startswith(b"{"):
            raise MalformedHistory(problem.problem, path=source.path, line=number, hint=TEXT_HINT) from problem
        raise problem.located(path=source.path, line=number) from problem


def _json_records(text: str, number: int) -> Iterator[tuple[int, bytes]]:
    """Yield the line number and the text of each object."""
    at, array_line = 0, None
    while True:
        between = _BETWEEN.match(text, at)
        assert between is not None
        number, at = number + between[0].count("\n"), between.end()
        if at == len(text):
            break
        if array_line is None and _ARRAY.match(text, at):
            array_line, at = number, at + 1
        elif array_line is not None and text[at] == "]":
            array_line, at = None, at + 1
        else:
            end = _end_of_object(text, at)
            yield number, text[at:end].encode()
            number, at = number + text.count("\n", at, end), end
    if array_line is not None:
        raise MalformedHistory("the array is not closed", line=array_line, hint="The writer was probably interrupted")


def _end_of_object(text: str, at: int) -> int:
    """Return the end of the object at `at`, or else of the line, so that decoding that text reports the problem."""
    if text[at] == "{":
        with suppress(ValueError, RecursionError):
            return _JSON.raw_decode(text, at)[1]
    return at + len(text[at:].partition("\n")[0])


def _govector_records(text: str, first: int) -> Iterator[tuple[int, bytes]]:
    """Yield `HOST CLOCK` and the next line as an object with `host`, `clock`, `event` and possibly `timestamp`."""
    lines = enumerate(text.split("\n"), first)
    for number, line in lines:
        if not line.strip() or _SHIVIZ_PATTERN.fullmatch(line):
            continue
        match = _GOVECTOR.fullmatch(line)
        if match is None:
            raise MalformedHistory("expected a host and its vector clock, as GoVector writes them", line=number)
        try:
            clock = json.loads(match["clock"])
        except (ValueError, RecursionError) as error:
            raise MalformedHistory(f"the vector clock is not JSON: {match['clock']:.80}", line=number) from error
        time = {"timestamp": int(match["time"])} if match["time"] else {}
        event = {"host": match["host"], "clock": clock, "event": next(lines, (0, ""))[1], **time}
        yield number, json.dumps(event).encode()
