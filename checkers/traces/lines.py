"""The lines of a log as they were written, and places in it."""

from __future__ import annotations

import json
from array import array
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any, Final, NamedTuple, TypeAlias

from ...histories.errors import MalformedHistory

Event: TypeAlias = Mapping[str, Any]
"""A line of a log."""

Line: TypeAlias = tuple[int, Event, Any]
"""A line's number, its event, and the record from which the event can be made again."""

QUOTED_MAX: Final = 200
"""The most characters of an event that are quoted."""


class Place(NamedTuple):
    """The origin of an event.

    Attributes:
        path: The name of the log.
        lines: The numbers of the lines from which the event was made, in ascending order.
        is_exact: False if it is only known that the event stems from no later line.
        unit: What the numbers count: `line`, or `record` for events that are not in a file.
    """

    path: str
    lines: tuple[int, ...]
    is_exact: bool = True
    unit: str = "line"

    def __str__(self) -> str:
        *others, last = self.lines
        if others:
            return f"{self.path}, {self.unit}s {', '.join(map(str, others))} and {last}"
        return f"{self.path}, {'' if self.is_exact else 'at or before '}{self.unit} {last}"

    def to_json(self) -> dict[str, Any]:
        return {"file": self.path, "line": self.lines[-1], "lines": list(self.lines), "is_exact": self.is_exact}


class Lines(Iterable[Event]):
    """The events of one log before the mapping has seen them. It can be iterated once, and remembers what it yielded.

    Attributes:
        path: The name of the log.
        source: The lines that have not been read yet.
        restore: Makes an event from its record. A mapping may have changed the first copy in place.
        unit: See `Place`.
        numbers: The line number of each event so far.
        records: The record of each event so far, or None if they are not needed.
        last: The last event so far.
    """

    def __init__(self, path: str, source: Iterable[Line], restore: Callable[[Any], Any], unit: str = "line") -> None:
        self.path, self.source, self.restore, self.unit = path, iter(source), restore, unit
        self.numbers = array("q")
        self.records: list[Any] | None = []
        self.last: Event | None = None

    def __iter__(self) -> Iterator[Event]:
        for number, event, record in self.source:
            self.numbers.append(number)
            if self.records is not None:
                self.records.append(record)
            self.last = event
            yield event

    def next_place(self) -> Place | None:
        """Consume one more line and return its place, or None at the end of the log."""
        try:
            line = next(self.source, None)
        except MalformedHistory as problem:
            return Place(self.path, (problem.line or self.numbers[-1] + 1,), unit=self.unit)
        return None if line is None else Place(self.path, line[:1], unit=self.unit)

    def read_again(self, start: int, end: int) -> Iterator[Event]:
        """Return new copies of the events with these indices."""
        return map(self.restore, (self.records or [])[start:end])

    def place(self, *indices: int, is_exact: bool = True) -> Place:
        """Return the place of the events with these indices."""
        return Place(self.path, tuple(sorted({self.numbers[index] for index in indices})), is_exact, self.unit)


def as_lines(events: Iterable[Event], path: str = "trace") -> Lines:
    """Return events as lines. Those that do not come from a file are numbered from 1."""
    if isinstance(events, Lines):
        return events
    return Lines(path, ((number, event, event) for number, event in enumerate(events, 1)), dict, "record")


def _as_json(value: Any) -> Any:
    return dict(value) if isinstance(value, Mapping) else str(value)


def format_event(event: Event) -> str:
    """Format an event as JSON, truncated to `QUOTED_MAX` characters."""
    try:
        text = json.dumps(event, ensure_ascii=False, default=_as_json)
    except TypeError, ValueError:  # a mapping's `read` may use any keys
        text = repr(event)
    return text if len(text) <= QUOTED_MAX else text[:QUOTED_MAX] + "…"
