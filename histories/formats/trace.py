"""Traces as JSON Lines: a header line with `"upheld_trace": 1` and the node names, then one note per line."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final

from ..errors import MalformedHistory
from ..trace import Trace
from ..values import to_json
from .json.jsonl import decode_object
from .json.notes import decode_note, encode_note
lazy from ..io.sources import Source

VERSION: Final = 1


def write(trace: Trace) -> Iterator[bytes]:
    """Yield the header, then one line per note."""
    yield to_json({"upheld_trace": VERSION, "nodes": trace.nodes}).encode() + b"\n"
    for note in trace:
        yield encode_note(note)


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
