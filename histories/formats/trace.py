"""Traces as JSON Lines: a header line with `"upheld_trace": 1` and the node names, then one note per line.

A note has `time`, `node`, `kind` and `facts`. It has `fields` and `own` only if they are not empty or false.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final

from ..errors import MalformedHistory
from ..io.sources import Source
from ..trace import NO_FIELDS, Note, Trace
from ..values import DEPTH_MAX, Map, freeze, to_json
from .json.jsonl import decode_object

VERSION: Final = 1


def write(trace: Trace) -> Iterator[bytes]:
    """Yield the header, then one line per note."""
    yield to_json({"upheld_trace": VERSION, "nodes": trace.nodes}).encode() + b"\n"
    for note in trace:
        yield encode_note(note)


def encode_note(note: Note) -> bytes:
    """Encode `note` as a line with its newline."""
    fields: dict[str, Any] = {"time": note.time, "node": note.node, "kind": note.kind, "facts": note.facts}
    if note.fields:
        fields["fields"] = note.fields
    if note.is_own:
        fields["own"] = True
    return to_json(fields).encode() + b"\n"


def read(source: Source) -> Trace:
    """Read a trace.

    Raises:
        MalformedHistory: The first line is not a header, or another line is not a note.
    """
    nodes: tuple[str, ...] | None = None
    notes = []
    for line in source:
        try:
            fields = decode_object(line)
            if nodes is None:
                nodes = _nodes(fields)
            else:
                notes.append(decode_note(fields, source.limits.depth_max))
        except MalformedHistory as problem:
            raise problem.located(line=source.number) from problem
    if nodes is None:
        raise MalformedHistory("the file is empty", hint="A trace begins with a header line")
    return Trace(notes, nodes=nodes)


def _nodes(fields: dict[str, Any]) -> tuple[str, ...]:
    nodes = fields.get("nodes")
    if fields.get("upheld_trace") != VERSION or not isinstance(nodes, list) or not all(type(n) is str for n in nodes):
        raise MalformedHistory(
            "not a trace header", hint=f'A trace starts with {{"upheld_trace":{VERSION},"nodes":["n1","n2"]}}'
        )
    return tuple(nodes)


def decode_note(fields: dict[str, Any], depth_max: int = DEPTH_MAX) -> Note:
    """Return the note in the JSON object of a line.

    Raises:
        MalformedHistory: It is not a note.
    """
    for name, kind in (("time", int), ("node", str), ("kind", str), ("facts", list)):
        if type(fields.get(name)) is not kind:
            raise MalformedHistory(f"missing, or not of type {kind.__name__}", field=name)
    facts = tuple(freeze(fact, depth_max=depth_max) for fact in fields["facts"])
    named = freeze(fields["fields"], depth_max=depth_max + 1) if "fields" in fields else NO_FIELDS
    if not isinstance(named, Map):
        raise MalformedHistory("not an object", field="fields")
    return Note(fields["time"], fields["node"], fields["kind"], facts, named, fields.get("own") is True)
