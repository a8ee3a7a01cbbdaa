"""Helpers that read facts from trace notes, format notes and times, and build anomalies from notes."""

from __future__ import annotations

from typing import Final

from ...histories.errors import MalformedHistory
from ...histories.event import Kind, Operation
from ...histories.trace import FACTS, Note
from ...histories.values import Value
from ..parts import Part
from ..verdict import Anomaly
lazy from ..abbreviation import abbreviate

FACT_INDEX: Final = {(kind, name): place for kind, names in FACTS.items() for place, name in enumerate(names)}
"""The index of each fact in a note, by (note kind, fact name)."""

ERROR_WIDTH_MAX: Final = 80
"""The length in characters up to which an error is printed in full. It ends its line, so it widens no column."""

FACT_ORDER_HINT: Final = "Record the facts in the order given by `histories.trace.FACTS`"


def malformed_note(note: Note, fact: str, problem: str, hint: str = FACT_ORDER_HINT) -> MalformedHistory:
    """Return the error for a note with an invalid fact. Its `fact_problem` describes the problem without the note."""
    error = MalformedHistory(f"in the note '{note}' the {fact} {problem}", field=fact, hint=hint)
    vars(error)["fact_problem"] = f"the {fact} {problem}"
    return error


def number(note: Note, name: str) -> int:
    """Return the integer fact called `name`.

    Raises:
        MalformedHistory: If the fact is missing or is not an integer.
    """
    place = FACT_INDEX[note.kind, name]
    value = note.facts[place] if place < len(note.facts) else None
    if type(value) is not int:
        raise malformed_note(note, name, "is not an integer")
    return value


def milliseconds(time_ns: int) -> str:
    """Format a time to the microsecond, as in `12.5 ms`. Times below one microsecond are formatted as `17 ns`."""
    if 0 < time_ns < 1_000:
        return f"{time_ns} ns"
    whole, rest = divmod(round(time_ns, -3), 1_000_000)
    return f"{whole}.{rest:06d}".rstrip("0").rstrip(".") + " ms"


def quote(note: Note) -> str:
    """Format a note as an indented line of an explanation."""
    return Part(f"  at {milliseconds(note.time)}: {note}", "note", note)


def format_with_error(operation: Operation) -> str:
    """Format an operation, followed by its error if it failed with one."""
    if operation.outcome is not Kind.FAIL or operation.error is None:
        return str(operation)
    return f"{operation} {abbreviate(operation.error, width_max=ERROR_WIDTH_MAX)}"


def anomaly_from_notes(kind: str, headline: str, *notes: Note, because: str) -> Anomaly:
    """Build an anomaly whose explanation is the headline, the notes in time order, and the violated rule."""
    facts = tuple(sorted(notes, key=lambda note: note.time))
    return Anomaly(kind, (headline, *map(quote, facts), because), facts=facts)


def merged_updates(note: Note) -> tuple[Value, ...]:
    """Return the update ids in a `merged` note.

    Raises:
        MalformedHistory: If they are not an array.
    """
    updates = note.fact("updates")
    if isinstance(updates, tuple):
        return updates
    hint = "Record the ids of all updates merged into the state as an array"
    raise malformed_note(note, "updates", "are not an array", hint)
