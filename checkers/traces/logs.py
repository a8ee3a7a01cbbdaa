"""Reading events from the JSON Lines log of any program, or from an upheld trace.

See docs/reference/spec.md.
"""

from __future__ import annotations

import json
from collections.abc import Iterator
from re import Pattern

from ...histories.io.sources import DEFAULT_LIMITS, STANDARD_INPUT, Limits, open_source
from .layouts import objects_in, parse_object
from .lines import Event, Line, Lines
from .note_events import notes, saved_event
from .patterns import matches_in

__all__ = ["events_in", "notes", "text_events_in"]


def events_in(path: str, limits: Limits = DEFAULT_LIMITS) -> Lines:
    """Return the events of a file, which may be compressed; `-` is standard input. It is read while they are iterated.

    Raises:
        UsageError: The file cannot be read.
        MalformedHistory: A line is not a JSON object.
    """

    def decode(record: bytes) -> Event | None:
        return saved_event(parse_object(record))

    def read() -> Iterator[Line]:
        with open_source(path, limits) as source:
            yield from objects_in(source, decode)

    return Lines(STANDARD_INPUT if path == "-" else path, read(), decode)


def text_events_in(path: str, pattern: Pattern[str], unmatched: list[int], limits: Limits = DEFAULT_LIMITS) -> Lines:
    """Return the matches of `pattern` in a text file as events. Iterating them adds the other lines to `unmatched`."""

    def read() -> Iterator[Line]:
        with open_source(path, limits) as source:
            yield from matches_in(source, pattern, unmatched)

    return Lines(STANDARD_INPUT if path == "-" else path, read(), json.loads)
