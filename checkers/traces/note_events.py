"""The events that a trace mapping receives for the trace of a simulated run, in memory or saved.

The first event is the header. Each further one is a note: `time`, `node` and `kind`, its fields by name, and `facts`.
The simulator's notes about messages and timers are omitted. Only a full trace has them, and the verdict on a run must
not depend on whether it was recorded in full.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from itertools import chain
from typing import Any, Final

from ...histories.formats.json.notes import decode_note
from ...histories.trace import FACTS, NO_FIELDS, Note, Trace
from .lines import Event, Lines

HEADER: Final = "header"
"""The kind of the first event."""

RESERVED: Final = frozenset({"time", "node", "kind", "facts", "own"})
"""The names that an event has for itself. A note's field of such a name gets a trailing underscore."""

_SAVED_ALWAYS: Final = frozenset({"time", "node", "kind", "facts"})
_SAVED_AT_MOST: Final = _SAVED_ALWAYS | {"fields", "own"}


def notes(trace: Trace) -> Iterator[Event]:
    """Yield a trace as events: a header with the nodes, then each note with its values as named fields."""
    yield header_event(trace.nodes)
    for note in trace:
        if not note.is_transport:
            yield note_event(note)


def note_lines(trace: Trace) -> Lines:
    """Return `notes(trace)`, numbered like the lines of the saved trace."""
    numbers = chain([1], (number for number, note in enumerate(trace, 2) if not note.is_transport))
    return Lines(
        "trace", ((number, event, event) for number, event in zip(numbers, notes(trace), strict=True)), dict, "line"
    )


def header_event(nodes: Iterable[str]) -> Event:
    """Return the first event of a trace. It has the fields that every event has, so that a mapping can rely on them."""
    return {"time": 0, "node": "", "kind": HEADER, "nodes": list(nodes), "facts": ()}


def note_event(note: Note) -> Event:
    """Return the event for a note."""
    event: dict[str, Any] = {"time": note.time, "node": note.node, "kind": note.kind}
    event.update(zip(note.fact_names, note.facts, strict=False))
    if note.fields is not NO_FIELDS:
        event.update((_free_name(name, note.fields), value) for name, value in note.fields.items())
    event["facts"] = note.facts
    if note.is_own:
        event["own"] = True
    return event


def _free_name(name: str, fields: Mapping[str, Any]) -> str:
    """Return `name`, or if it is reserved, `name` with as many underscores as make it unique."""
    if name in RESERVED:
        while name in fields:
            name += "_"
    return name


def saved_event(record: dict[str, Any]) -> Event | None:
    """Return the event for a line of a log, or None to omit the line. Only the lines of a saved trace are changed.

    Raises:
        MalformedHistory: The line has the keys of a note, but invalid `fields`.
    """
    if "facts" not in record:
        is_header = "upheld_trace" in record and isinstance(record.get("nodes"), list)
        return {**record, **header_event(record["nodes"])} if is_header else record
    kind, facts = record.get("kind"), record["facts"]
    if not (isinstance(kind, str) and isinstance(facts, list)):
        return record
    if _SAVED_ALWAYS <= record.keys() <= _SAVED_AT_MOST and type(record["time"]) is int and type(record["node"]) is str:
        note = decode_note(record)
        return None if note.is_transport else note_event(note)
    return {**record, **dict(zip(FACTS.get(kind, ()), facts, strict=False))}
