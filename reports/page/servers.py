"""The part of the HTML report that only a run on real servers has: the faults, each with what the servers logged."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final, NamedTuple

from ..inputs import ReportInput

PERIOD_BYTES_MAX: Final = 20_000
"""The most of one node's log that is shown for one period. Its start and its end are kept."""


class Period(NamedTuple):
    """The time from one fault to the next.

    Attributes:
        heading: The fault with its times and its effect.
        logs: What each node logged, without those that logged nothing.
    """

    heading: str
    logs: Mapping[str, str]


def periods_of(item: ReportInput) -> list[Period]:
    """Return the periods of a run on real servers, and nothing for any other history."""
    if item.plan is None or not item.is_live:
        return []
    faults = item.verdicts[0]["evidence"].get("injected", []) if item.verdicts else []
    headings = ["Before the first fault" if faults else "The whole run", *map(_format_fault, faults)]
    starts: list[dict[str, int]] = [{}, *(fault["log_sizes"] for fault in faults)]
    paths = {node: Path(item.path).with_name(f"{node}.log") for node in item.plan.node_ids}
    periods = []
    for heading, start, end in zip(headings, starts, [*starts[1:], {}], strict=True):
        logs = {node: _read(path, start.get(node, 0), end.get(node)) for node, path in paths.items() if path.is_file()}
        periods.append(Period(heading, {node: text for node, text in logs.items() if text}))
    return periods


def _format_fault(fault: Mapping[str, Any]) -> str:
    effect = "; ".join(filter(None, ["" if fault["fired"] else "no effect", fault["detail"]]))
    times = f"{fault['begin_ns'] / 1e9:.3f} s to {fault['end_ns'] / 1e9:.3f} s"
    return f"{times}: {fault['fault']}{effect and f' ({effect})'}"


def _read(path: Path, start: int, end: int | None) -> str:
    size, half = (path.stat().st_size if end is None else end) - start, PERIOD_BYTES_MAX // 2
    with path.open("rb") as file:
        file.seek(start)
        if size <= PERIOD_BYTES_MAX:
            return file.read(max(0, size)).decode(errors="replace")
        head = file.read(half)
        file.seek(start + size - half)
        omission = f"\n[{size - 2 * half:,} more bytes are in {path.name}]\n".encode()
        return (head + omission + file.read(half)).decode(errors="replace")
