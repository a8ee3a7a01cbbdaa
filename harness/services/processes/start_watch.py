"""Keeps what the nodes print while a service starts for the first time, in case the command stops before it is up."""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from functools import partial
from typing import Final

from ....histories.text import escape
from ...plan_listeners import report_obstacle

STARTING: Final = "the service was still starting"

QUOTED_LINES: Final = 8
EXITS_MAX: Final = 2
LINE_MAX: Final = 160
"""Together, they leave room for the reason in the 2,000 bytes that a worker can report."""


class StartWatch:
    """Reports why a service is not up yet, with the latest output of the node that it waits for."""

    def __init__(self) -> None:
        self._reason = STARTING
        self._node = ""
        self._printed: defaultdict[str, deque[str]] = defaultdict(partial(deque, maxlen=QUOTED_LINES))
        self._last_printer = ""
        self._exits: dict[str, str] = {}

    def wait_for(self, node: str, reason: str) -> None:
        """Record the reason. If `node` is "", the node that printed last is quoted."""
        self._node = node
        self._reason = reason
        self._report()

    def add_line(self, node: str, line: str) -> None:
        self._printed[node].append(line[:LINE_MAX] + "…" * (len(line) > LINE_MAX))
        self._last_printer = node
        self._report()

    def add_exit(self, node: str, message: str) -> None:
        self._exits[node] = f"{node} has crashed: {message}"[:LINE_MAX]
        self._report()

    def _report(self) -> None:
        exits = list(self._exits.values())[:EXITS_MAX]
        lines = exits if exits and self._reason == STARTING else [self._reason, *exits]
        if node := self._node or self._last_printer:
            printed = self._printed[node]
            lines.append(f"{node} printed last:" if printed else f"{node} printed nothing")
            lines += [f"    {line.expandtabs(4)}" for line in printed]
        report_obstacle("\n".join(map(escape, lines)))


START_WATCH: Final[ContextVar[StartWatch | None]] = ContextVar("start_watch", default=None)


@contextmanager
def watching_start() -> Iterator[None]:
    """Let the nodes of the runs in the block report their output and their exits. The runs of a search spare that."""
    token = START_WATCH.set(StartWatch())
    try:
        yield
    finally:
        START_WATCH.reset(token)
    report_obstacle("")  # after an exception, such as that of a time limit, the obstacle is still needed


def report_wait(node: str, reason: str) -> None:
    """Tell the watch, if there is one, what the service waits for."""
    if watch := START_WATCH.get():
        watch.wait_for(node, reason)
