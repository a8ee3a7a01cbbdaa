"""Logs as events: JSON Lines of any program, or the trace of a run of upheld, whose notes get names for what they say."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from ...histories.errors import MalformedHistory
from ...histories.formats.jsonl import decode_object
from ...histories.sources import open_source
from ...histories.trace import FACTS, Trace
from .mapping import Event


def events_in(path: str) -> Iterator[Event]:
    """The objects in a file, which may be compressed, in order; `-` is standard input.

    Raises:
        UsageError: it cannot be read.
        MalformedHistory: a line is no JSON object.
    """
    with open_source(path) as source:
        for line in source:
            if not line.strip():
                continue
            try:
                told = decode_object(line)
            except MalformedHistory as problem:
                raise problem.located(path=source.path, line=source.number) from problem
            yield _named(told)


def notes(trace: Trace) -> Iterator[Event]:
    """A trace as its file has it: a header that names the nodes, and the notes, each with its facts by name."""
    yield {"nodes": list(trace.nodes)}
    for note in trace:
        yield {"time": note.time, "node": note.node, "kind": note.kind, **_facts(note.kind, note.facts)}


def _named(told: dict[str, Any]) -> Event:
    """A note of a trace with its facts by name; any other event as it is."""
    return {**told, **_facts(told.get("kind"), told.get("facts"))}


def _facts(kind: Any, facts: Any) -> dict[str, Any]:
    return dict(zip(FACTS.get(kind, ()), facts, strict=False)) if isinstance(facts, list | tuple) else {}
