"""The short text notation for histories, used in tests, golden files and reports. `event_notation` has the syntax."""

from __future__ import annotations

from .errors import MalformedHistory
from .event_notation import parse_event, render_event
from .header import EMPTY_HEADER, Header
from .history import History


def parse(text: str, *, header: Header = EMPTY_HEADER) -> History:
    """Parse a history written in the short notation, with one event per line, such as `0 invoke write 7`.

    Raises:
        MalformedHistory: A line is not a valid event. The message gives the line number.
    """
    events = []
    for number, line in enumerate(text.split("\n"), start=1):
        try:
            event = parse_event(line)
        except MalformedHistory as problem:
            raise problem.located(line=number) from problem
        if event is not None:
            events.append(event)
    return History.of_events(events, header=header)


def render(history: History) -> str:
    """Return `history` in the short notation, with one event per line. The header, notes and indices are omitted."""
    return "".join(f"{render_event(event)}\n" for event in history)
