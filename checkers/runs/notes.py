"""Notes of a trace as checkers read and quote them: their facts, their times, and the anomalies that they show."""

from __future__ import annotations

from typing import Final

from ...histories.errors import MalformedHistory
from ...histories.trace import FACTS, Note
from ...histories.values import Value
from ..verdict import Anomaly

PLACES: Final = {(kind, name): place for kind, names in FACTS.items() for place, name in enumerate(names)}
"""Where each fact of a kind of note stands."""


IN_ORDER: Final = "Note the facts in the order in which `histories.trace.FACTS` names them"


def malformed_note(note: Note, fact: str, problem: str, hint: str = IN_ORDER) -> MalformedHistory:
    """The error about a fact that is not what it has to be."""
    return MalformedHistory(f"in the note '{note}' the {fact} {problem}", field=fact, hint=hint)


def number(note: Note, name: str) -> int:
    """The fact of that name, which is an integer.

    Raises:
        MalformedHistory: it is none.
    """
    place = PLACES[note.kind, name]
    found = note.facts[place] if place < len(note.facts) else None
    if type(found) is not int:
        raise malformed_note(note, name, "is no integer")
    return found


def milliseconds(time_ns: int) -> str:
    """A time as stories give it, and as timelines draw it: `12.5 ms`, to the microsecond; what is shorter, `17 ns`."""
    if 0 < time_ns < 1_000:
        return f"{time_ns} ns"
    whole, rest = divmod(round(time_ns, -3), 1_000_000)
    return f"{whole}.{rest:06d}".rstrip("0").rstrip(".") + " ms"


def quote(note: Note) -> str:
    """A note as stories quote it, on a line of its own."""
    return f"  at {milliseconds(note.time)}: {note}"


def tell(kind: str, headline: str, *notes: Note, because: str) -> Anomaly:
    """The anomaly that these notes show: what happened, the notes by time, and the rule that they break."""
    facts = tuple(sorted(notes, key=lambda note: note.time))
    return Anomaly(kind, (headline, *map(quote, facts), because), facts=facts)


def merged_updates(note: Note) -> tuple[Value, ...]:
    """The updates that a note `merged` names.

    Raises:
        MalformedHistory: they are no array.
    """
    updates = note.fact("updates")
    if isinstance(updates, tuple):
        return updates
    hint = "Note the ids of all updates that the state has taken in, as an array"
    raise malformed_note(note, "updates", "are no array", hint)
