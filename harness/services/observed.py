"""What the functions `always` and `eventually` of a service know about a run."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Any, Final, Literal, NamedTuple

from ..commands.server import Server

NUMBERED_WORD: Final = re.compile(r"(?<![\w{,])(?=[\w\\-]*\d)\w(?:[\w-]|\\-)*")
"""Matches a number or an ID in a pattern, which usually differs from call to call."""

LEADING_FLAGS: Final = re.compile(r"^\(\?[a-z]+\)")
"""Matches flags such as `(?i)`, which are invalid inside a group."""


class RecordedCall(NamedTuple):
    """A call that a client made.

    Attributes:
        action, key, argument: As the client function received them.
        outcome: "ok" if it returned, "fail" if it certainly had no effect, and "info" if it may have had one.
        result: What it returned, or None.
        start, end: The times of its invocation and its outcome, in seconds on the simulator's clock.
        client, node: The machine that made it, such as "c0", and the node that this machine was given.
    """

    action: str
    key: Any
    argument: Any
    outcome: Literal["ok", "fail", "info"]
    result: Any
    start: float
    end: float
    client: str
    node: str

    @property
    def ok(self) -> bool:
        """Whether it returned. A call that raised an exception or timed out may still have had an effect."""
        return self.outcome == "ok"


class PrintedLine(NamedTuple):
    """A line that a node printed, with the time in seconds on the simulator's clock, which no fault changes."""

    time: float
    node: str
    text: str

    def __contains__(self, part: Any) -> bool:
        """Search the text. As a tuple, the line would contain no word, so `"ERROR" not in line` would always hold."""
        return part in self.text

    def __eq__(self, other: object) -> bool:
        """Refuse a string. No line would equal it, so `"ERROR" not in run.output` would always hold."""
        if isinstance(other, str):
            raise TypeError("a printed line is not a string; compare its `text`, or use `run.printed`")
        return tuple.__eq__(self, other)

    def __ne__(self, other: object) -> bool:
        return not self == other

    def __hash__(self) -> int:
        return tuple.__hash__(self)


class ObservedRun:
    """The argument of a service's `always` and `eventually`. No crash or partition removes anything from it.

    Attributes:
        calls: The calls of all clients, in the order of their invocations.
        faults_ended: The time at which all faults ended, in seconds on the simulator's clock.
        servers: The servers of `Service.from_command` by name, for a function that queries them.
    """

    def __init__(
        self,
        calls: Sequence[RecordedCall],
        output: Sequence[PrintedLine],
        faults_ended: float,
        servers: Mapping[str, Server],
    ) -> None:
        self.calls = calls
        self.faults_ended = faults_ended
        self.servers = servers
        self._output = output
        self._patterns: dict[str, bool] = {}

    @property
    def output(self) -> Sequence[PrintedLine]:
        """The lines of standard output and standard error of all nodes, in order of time, up to now.

        Text without a newline counts as a line once it is one time scale old.
        """
        self._count_use(".*", is_matched=bool(self._output))
        return list(self._output)  # later functions must not see changes to it

    def printed(self, pattern: str) -> list[PrintedLine]:
        """Return the lines in which a regular expression matches, so that `job 1` is not found in `job 12`.

        A match must not begin or end in the middle of a word. The service is undecided if the pattern matches in no
        run. Patterns that differ only in their numbers count as one.
        """
        flags = re.compile(pattern).flags  # an error in the pattern must have the user's positions
        boundary = r"(?:(?<!\w)|(?!\w))"
        search = re.compile(f"{boundary}(?:{LEADING_FLAGS.sub('', pattern)}){boundary}", flags).search
        lines = [line for line in self._output if search(line.text)]
        self._count_use(NUMBERED_WORD.sub("N", pattern), is_matched=bool(lines))
        return lines

    def _count_use(self, pattern: str, *, is_matched: bool) -> None:
        self._patterns[pattern] = is_matched or self._patterns.get(pattern, False)
