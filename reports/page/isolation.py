"""The template fields for an isolation anomaly: a box for each transaction, and the edges of the cycle between them."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import partial
from typing import Any, Final

from ...checkers.abbreviation import abbreviate, scalars_in
from ...checkers.operation_table import format_places
from ...histories.event import Kind, Operation
from ...histories.history import History
from ...histories.queries import single_key_steps
from ...histories.values import to_json
from ..saved_text import cites_key, read_edge
from ..transactions import format_micro_operation, micro_operations, written_values

BOXES_MAX: Final = 100
"""A larger counterexample is shown as text."""
STEPS_SHOWN_MAX: Final = 8
"""Of a longer transaction, a box shows only the micro-operations on the keys that the explanation cites."""
VALUE_WIDTH_MAX: Final = 40

EDGE_MEANINGS: Final = {
    "ww": "write dependency",
    "wr": "read dependency",
    "rw": "anti-dependency",
    "session": "session order",
    "realtime": "real-time order",
}
_OUTCOMES: Final = {Kind.FAIL: "failed", Kind.INFO: "indeterminate"}


def isolation_figure(anomaly: Mapping[str, Any], history: History) -> dict[str, Any] | None:
    """Return the figure of an anomaly, or None if its operations are too many or are not transactions of `history`.

    `cycle` has each edge with the box at its start, `others` the remaining boxes, and `story` the lines of the
    explanation that the figure does not replace.
    """
    story, invocations = anomaly["story"], set(anomaly["operations"])
    found = {each.invocation: each for each in history.operations if each.invocation in invocations}
    operations = [
        found[each] for each in anomaly["operations"] if each in found and micro_operations(found[each].argument)
    ]
    reasons = [reason for _, _, reason in anomaly.get("graph", [])]
    edges = _in_cycle_order(reasons, story)
    if not 0 < len(operations) <= BOXES_MAX or len(operations) < len(invocations) or edges is None:
        return None
    remaining = _remaining_lines(story, reasons)
    sentences, written = " ".join([*remaining, *(edge["reason"] for edge in edges)]), written_values(operations)
    places = format_places([(each.invocation, each.completion) for each in operations], history)
    boxes = {
        f"T{number}": {"name": f"T{number}", **_box(each, place, written, sentences)}
        for number, (each, place) in enumerate(zip(operations, places, strict=True), 1)
    }
    in_cycle = {edge["before"] for edge in edges}
    return {
        "cycle": [{**edge, "meaning": EDGE_MEANINGS[edge["kind"]], "box": boxes[edge["before"]]} for edge in edges],
        "others": [box for name, box in boxes.items() if name not in in_cycle],
        "story": remaining,
    }


def _in_cycle_order(reasons: Sequence[str], story: Sequence[str]) -> list[dict[str, str]] | None:
    """Return the edges so that each ends where the next begins, or None if they are not one cycle."""
    listed = {line.strip(): at for at, line in enumerate(story)}
    edges = {reason: edge for reason in reasons if (edge := read_edge(reason))}
    order = sorted(edges, key=lambda reason: (listed.get(reason, len(story)), int(edges[reason]["before"][1:])))
    cycle = [edges[reason] for reason in order]
    is_cycle = all(cycle[at - 1]["after"] == edge["before"] for at, edge in enumerate(cycle))
    return cycle if is_cycle and len(cycle) == len(reasons) else None


def _remaining_lines(story: Sequence[str], edge_reasons: Sequence[str]) -> list[str]:
    """Return the explanation without the table after its first line, and without the section that lists the edges."""
    sections: list[list[str]] = []
    for line in story:
        if sections and line.startswith(" "):
            sections[-1].append(line)
        else:
            sections.append([line])
    kept = (each for each in sections[1:] if not any(line.strip() in edge_reasons for line in each[1:2]))
    return [*story[:1], *(line for section in kept for line in section)]


def _box(operation: Operation, place: str, written: Mapping[str, Sequence[str]], sentences: str) -> dict[str, Any]:
    results = micro_operations(operation.result)
    steps, format_step = (
        results or micro_operations(operation.argument),
        partial(format_micro_operation, has_result=bool(results)),
    )
    shown: list[dict[str, Any]] = []
    for step in steps:
        is_cited = any(cites_key(sentences, abbreviate(key)) for _, key, _ in single_key_steps([step]))
        focus = written.get(to_json(step[1])) or (scalars_in(sentences)[::-1] if is_cited else ())
        text = format_step(step, format_value=partial(abbreviate, focus=focus, width_max=VALUE_WIDTH_MAX))
        shown.append({"text": text, "is_cited": is_cited})
    if len(steps) > STEPS_SHOWN_MAX:
        shown = [each for each in shown if each["is_cited"]] or shown[:STEPS_SHOWN_MAX]
    whole = [*map(format_step, steps)]
    about = (
        f"process {operation.process}",
        operation.session != operation.process and f"session {operation.session}",
        operation.node and f"node {operation.node}",
        operation.key is not None and f"key {abbreviate(operation.key)}",
        place,
    )
    return {
        "event": operation.invocation,
        "about": ", ".join(each for each in about if each),
        "outcome": _OUTCOMES.get(operation.outcome, ""),
        "steps": shown,
        "whole": [] if whole == [each["text"] for each in shown] else whole,
    }
