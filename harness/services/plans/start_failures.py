"""Finds the nodes that have not started in a run without faults, and formats the error about them."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from textwrap import TextWrapper
from typing import Final

from ....histories.evidence import Evidence
from ....histories.text import escape
from ....impl.node import SECOND
from ..diagnostics import ISOLATED_EXIT, UNREADY

SETTLING_MAX_NS: Final = SECOND
"""A restarted node that has run for longer than this is up, however long its previous process ran."""

MESSAGE_WIDTH: Final = 72
"""With the name of the command before it, the first line fits in 80 columns."""


def latest_time_ns(evidence: Evidence) -> int:
    """Return the time of the latest event or crash."""
    crashes_ns = [note.time for note in evidence.trace.of_kind("crash")]
    events_ns = [evidence.history[-1].time or 0] if evidence.history else []
    return max(crashes_ns + events_ns, default=0)


def find_down(evidence: Evidence) -> list[str]:
    """Return the nodes that have crashed, unless their new process has outlived the previous one."""
    now_ns = latest_time_ns(evidence)
    started_ns: dict[str, int] = {}
    lifetime_ns: dict[str, int] = {}
    for note in evidence.trace.of_kind("start", "restart", "crash"):
        if note.kind == "crash":
            lifetime_ns[note.node] = note.time - started_ns.pop(note.node, note.time)
        else:
            started_ns[note.node] = note.time

    def is_down(node: str) -> bool:
        uptime_ns = now_ns - started_ns.get(node, now_ns)
        return node in lifetime_ns and uptime_ns <= min(lifetime_ns[node], SETTLING_MAX_NS)

    return list(filter(is_down, evidence.trace.nodes))


def find_isolated_down(evidence: Evidence) -> list[str]:
    """Return the nodes that are down, and whose processes all ended before they had used the network."""
    crashes = Counter(note.node for note in evidence.trace.of_kind("crash"))
    isolated = Counter(note.node for note in evidence.diagnostics if note.kind == ISOLATED_EXIT)
    return [node for node in find_down(evidence) if isolated[node] == crashes[node]]


def find_unready(evidence: Evidence) -> tuple[str, str]:
    """Return the node for which the cluster is still waiting, if that is known, and the reason. Each may be ""."""
    notes = [note for note in evidence.diagnostics if note.kind == UNREADY]
    node, reason = notes[-1].facts if notes else ("", "")
    return str(node), str(reason)


def format_failure(sentences: Sequence[str], output: Sequence[str], advice: str) -> str:
    """Return an error for a narrow terminal. The lines of a node's output stay as they are."""
    wrapper = TextWrapper(MESSAGE_WIDTH, subsequent_indent="  ", break_long_words=False, break_on_hyphens=False)
    *lines, last = (wrapper.fill(escape(each)) for each in (*sentences, advice))
    return "\n".join([*lines, *map(escape, output), last])
