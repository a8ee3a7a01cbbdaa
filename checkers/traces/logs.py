"""Reading events from the JSON Lines log of any program, or from an upheld trace."""

from __future__ import annotations

from collections.abc import Iterator

from ...histories.errors import MalformedHistory
from ...histories.formats.json.jsonl import decode_object
from ...histories.io.sources import DEFAULT_LIMITS, Limits, open_source
from .mapping import Event
from .note_events import notes, saved_event

__all__ = ["events_in", "notes"]


def events_in(path: str, limits: Limits = DEFAULT_LIMITS) -> Iterator[Event]:
    """Yield the events of a file, which may be compressed; `-` is standard input.

    Raises:
        UsageError: The file cannot be read.
        MalformedHistory: A line is not a JSON object.
    """
    with open_source(path, limits) as source:
        for line in source:
            if not line.strip():
                continue
            try:
                event = saved_event(decode_object(line))
            except MalformedHistory as problem:
                raise problem.located(path=source.path, line=source.number) from problem
            if event is not None:
                yield event
