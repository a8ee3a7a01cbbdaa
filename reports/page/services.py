"""The part of the HTML report that only a run of a service has: its nodes, and the names of its clients."""

from __future__ import annotations

from collections import defaultdict
from typing import NamedTuple

from ...harness.services.diagnostics import machine_of
from ...histories.event import Process
from ...histories.text import counted
from ..inputs import ReportInput


class NodePage(NamedTuple):
    """A node of a service.

    Attributes:
        command: What it runs, or "" if that is unknown.
        output: What it printed, with the time of each line, and with its crashes and restarts.
        size: The number of printed lines in words, or "" if there are none.
    """

    name: str
    command: str
    output: str
    size: str


def nodes_of(item: ReportInput) -> list[NodePage]:
    """Return the nodes of a service, and nothing for any other history."""
    if not item.account:
        return []
    commands = {entry.machine: entry.text for entry in item.account if entry.kind == "command"}
    lines: defaultdict[str, list[str]] = defaultdict(list)
    printed: defaultdict[str, int] = defaultdict(int)
    for entry in item.account:
        if entry.kind == "output":
            printed[entry.machine] += 1
            lines[entry.machine].append(f"{entry.time} | {entry.text}")
        elif entry.is_crash or entry.is_restart:
            lines[entry.machine].append(f"{entry.time} {entry.text}")
    return [
        NodePage(
            name=node,
            command=commands.get(node, ""),
            output="\n".join(lines[node]),
            size=counted(printed[node], "line") if printed[node] else "",
        )
        for node in item.trace.nodes
    ]


def client_names(item: ReportInput) -> dict[Process, str]:
    """Return the machine of each process of a service, such as `c1`. Its events and its diagram use that name."""
    if not item.is_service:
        return {}
    return {each.process: machine_of(each) for each in item.history.operations}
