"""A note as a line of JSON, in a trace or among the events of a history.

It has `time`, `node`, `kind` and `facts`. It has `fields` and `own` only if they are not empty or false.
"""

from __future__ import annotations

from typing import Any

from ...errors import MalformedHistory
from ...trace import NO_FIELDS, Note
from ...values import DEPTH_MAX, Map, freeze, to_json
lazy from ..parsing.timestamps import TIME_MAX


def encode_note(note: Note) -> bytes:
    """Encode `note` as a line with its newline."""
    fields: dict[str, Any] = {"time": note.time, "node": note.node, "kind": note.kind, "facts": note.facts}
    if note.fields:
        fields["fields"] = note.fields
    if note.is_own:
        fields["own"] = True
    return to_json(fields).encode() + b"\n"


def decode_note(fields: dict[str, Any], depth_max: int = DEPTH_MAX) -> Note:
    """Return the note in the JSON object of a line.

    Raises:
        MalformedHistory: It is not a note.
    """
    for name, kind in (("time", int), ("node", str), ("kind", str), ("facts", list)):
        if type(fields.get(name)) is not kind:
            raise MalformedHistory(f"missing, or not of type {kind.__name__}", field=name)
    if abs(fields["time"]) >= TIME_MAX:
        raise MalformedHistory("out of range", field="time")
    facts = tuple(freeze(fact, depth_max=depth_max) for fact in fields["facts"])
    named = freeze(fields["fields"], depth_max=depth_max + 1) if "fields" in fields else NO_FIELDS
    if not isinstance(named, Map):
        raise MalformedHistory("not an object", field="fields")
    return Note(fields["time"], fields["node"], fields["kind"], facts, named, fields.get("own") is True)
