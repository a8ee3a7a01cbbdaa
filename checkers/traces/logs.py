"""Reading events from the JSON Lines log of any program, or from an upheld trace."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from ...histories.io.sources import DEFAULT_LIMITS, STANDARD_INPUT, Limits, open_source
from ...histories.trace import FACTS, Trace
from .layouts import objects_in, parse_object
from .lines import Event, Line, Lines


def events_in(path: str, limits: Limits = DEFAULT_LIMITS) -> Lines:
    """Return the events of a file, which may be compressed; `-` is standard input. It is read while they are iterated.

    Raises:
        UsageError: The file cannot be read.
        MalformedHistory: A line is not a JSON object.
    """

    def decode(record: bytes) -> Event | None:
        return _with_named_facts(parse_object(record))

    def read() -> Iterator[Line]:
        with open_source(path, limits) as source:
            yield from objects_in(source, decode)

    return Lines(STANDARD_INPUT if path == "-" else path, read(), decode)


def notes(trace: Trace) -> Iterator[Event]:
    """Yield a trace as events: a header with the nodes, then each note with its facts as named fields."""
    yield {"nodes": list(trace.nodes)}
    for note in trace:
        yield {"time": note.time, "node": note.node, "kind": note.kind, **_facts(note.kind, note.facts)}


def _with_named_facts(record: dict[str, Any]) -> Event:
    """Add the facts of a trace note as named fields. Other events are unchanged."""
    return {**record, **_facts(record.get("kind"), record.get("facts"))}


def _facts(kind: Any, facts: Any) -> dict[str, Any]:
    return dict(zip(FACTS.get(kind, ()), facts, strict=False)) if isinstance(facts, list | tuple) else {}
