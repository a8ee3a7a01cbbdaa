"""Reading events from the JSON Lines log of any program, or from an upheld trace."""

from __future__ import annotations

from collections.abc import Iterator

from ...histories.io.sources import DEFAULT_LIMITS, STANDARD_INPUT, Limits, open_source
from .layouts import objects_in, parse_object
from .lines import Event, Line, Lines
from .note_events import notes, saved_event

__all__ = ["events_in", "notes"]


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
