"""The parts of the HTML report that only a run of a Maelstrom program has: its messages, figures and node logs."""

from __future__ import annotations

import os
from dataclasses import replace
from pathlib import Path
from typing import Final, NamedTuple

import msgspec

from ...harness.maelstrom.runs import TRACED_MESSAGES_MAX, log_name
from ...histories.errors import MalformedHistory
from ...histories.text import counted
from ...histories.trace import Note, Trace
from ...histories.values import Map, Value, freeze
from ..inputs import ReportInput
from ..programs import format_figures
from ..text import truncate

LOG_BYTES_MAX: Final = 100_000
BODY_WIDTH_MAX: Final = 1_000


class NodeLog(NamedTuple):
    """The end of a node's standard error, and a description of its size."""

    node: str
    text: str
    size: str


class ProgramPage(NamedTuple):
    """The input with only the messages to draw, a sentence that says which they are, the figures and the logs."""

    drawn: ReportInput
    caption: str = ""
    figures: tuple[str, ...] = ()
    logs: tuple[NodeLog, ...] = ()


def program_page(item: ReportInput) -> ProgramPage:
    """Return the parts of the page. They are empty unless `item` is a run of a program."""
    if item.plan is None or item.plan.program is None:
        return ProgramPage(item)
    saved = item.verdicts[0] if item.verdicts else {}
    sends = [note for note in item.trace if note.is_transport and note.kind == "send"]
    first = _first_drawn(item, sends)
    drawn = {note.facts[0] for note in sends[first : first + TRACED_MESSAGES_MAX]}
    notes = [_readable(note) for note in item.trace if not note.is_transport or note.facts[0] in drawn]
    total, caption = saved.get("messages", len(sends)), ""
    if len(drawn) < total:
        caption = (
            f"The diagram has messages {first + 1:,} to {first + len(drawn):,} of {total:,}, which were sent by "
            f"{sends[first + len(drawn) - 1].time / 1e6:,.0f} ms. It has all operations and faults."
            if drawn
            else "No messages were saved with this run."
        )
    paths = {node: Path(item.path).with_name(log_name(node)) for node in item.plan.node_ids}
    return ProgramPage(
        replace(item, trace=Trace(notes, nodes=item.trace.nodes)),
        caption,
        tuple(format_figures(saved)),
        tuple(_read_log(node, path) for node, path in paths.items() if path.is_file()),
    )


def _first_drawn(item: ReportInput, sends: list[Note]) -> int:
    """Return the position of the first message to draw: at the start of the anomaly, or earlier if there is room."""
    marked = item.marked
    times = [each.invoked_ns or 0 for each in item.history.operations if each.invocation in marked] if marked else []
    start_ns = min([*times, *(note.time for note in item.facts)], default=0)
    return max(0, min(sum(note.time < start_ns for note in sends), len(sends) - TRACED_MESSAGES_MAX))


def _readable(note: Note) -> Note:
    """Return the note of a send with the body that the program wrote, which the trace holds as text."""
    match note.facts:
        case (number, to, kind, Map() as body) if note.kind == "send" and isinstance(text := body.get("json"), str):
            return msgspec.structs.replace(note, facts=(number, to, kind, _decode_body(text)))
    return note


def _decode_body(text: str) -> Value:
    if len(text) > BODY_WIDTH_MAX:
        return truncate(text, BODY_WIDTH_MAX)
    try:
        return freeze(msgspec.json.decode(text))
    except msgspec.DecodeError, MalformedHistory:
        return text


def _read_log(node: str, path: Path) -> NodeLog:
    with path.open("rb") as file:
        size = file.seek(0, os.SEEK_END)
        file.seek(max(0, size - LOG_BYTES_MAX))
        text = file.read().decode(errors="replace")
    whole = counted(size, "byte") if size else "empty"
    return NodeLog(
        node, text, f"the last {LOG_BYTES_MAX:,} of {whole} in {path.name}" if size > LOG_BYTES_MAX else whole
    )
