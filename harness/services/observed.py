"""What the functions `always` and `eventually` of a service know about a run, and a stand-in about a request."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping, Sequence
from typing import Any, Final, Literal, NamedTuple
from urllib.parse import parse_qsl, unquote
from wsgiref.headers import Headers

from ...histories.errors import no_such
from ..commands.addresses import is_numeric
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
        shared: The value that the service's `shared` has made for the key, or None if there is no such function.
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
    shared: Any = None

    @property
    def ok(self) -> bool:
        """Whether it returned. A call that raised an exception or timed out may still have had an effect."""
        return self.outcome == "ok"


class PrintedLine(NamedTuple):
    """A line that a node printed, with the time in seconds on the simulator's clock. It includes long stalls."""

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


class Request:
    """An HTTP request, which is the argument of a function that stands in for an outside service.

    Attributes:
        method, path: Such as "POST" and "/v1/charges".
        query: The last value of each parameter in the URL.
        headers: Its headers, whose names ignore case. A missing one is None.
        body: Its bytes, which `json` and `form` decode.
    """

    def __init__(self, method: str, target: str, headers: list[tuple[str, str]], body: bytes) -> None:
        path, _, query = target.partition("?")
        self.method = method
        self.path = unquote(path)
        self.query = dict(parse_qsl(query, keep_blank_values=True))
        self.headers = Headers(headers)
        self.body = body

    @property
    def json(self) -> Any:
        """The JSON value in the body, or None if the body is empty."""
        return json.loads(self.body) if self.body else None

    @property
    def form(self) -> dict[str, str]:
        """The last value of each field in a URL-encoded body."""
        return dict(parse_qsl(self.body.decode(), keep_blank_values=True))

    def __repr__(self) -> str:
        return f"<{self.method} {self.path} {self.body!r:.200}>"


class RecordedRequest(Request):
    """A request that a stand-in has answered, whether or not the reply arrived.

    Attributes:
        time: The time of the answer, in seconds on the simulator's clock.
        node: The name of the stand-in.
        status, reply: The status and the bytes that it returned.
    """

    def __init__(self, time: float, node: str, status: int, reply: bytes, *request: Any) -> None:
        super().__init__(*request)
        self.time = time
        self.node = node
        self.status = status
        self.reply = reply


class OutputSearch:
    """Searches output that grows. A function is called many times, but each pattern reads a finished line only once.

    Attributes:
        finished_count: The number of lines that can no longer change.
    """

    def __init__(self) -> None:
        self.finished_count = 0
        self._earlier: dict[str, tuple[int, list[PrintedLine]]] = {}

    def find(self, pattern: str, output: Sequence[PrintedLine]) -> list[PrintedLine]:
        searched_count, found = self._earlier.get(pattern, (0, []))
        found += _search(pattern, output[searched_count : self.finished_count])
        self._earlier[pattern] = self.finished_count, found
        return found + _search(pattern, output[self.finished_count :])


def _search(pattern: str, lines: Sequence[PrintedLine]) -> list[PrintedLine]:
    plain = re.compile(pattern)  # an error in the pattern must have the user's positions
    # This is far faster than the search with boundaries, for which `re` cannot skip to the pattern's literal prefix.
    candidates = [line for line in lines if plain.search(line.text)]
    boundary = r"(?:(?<!\w)|(?!\w))"
    bounded = re.compile(f"{boundary}(?:{LEADING_FLAGS.sub('', pattern)}){boundary}", plain.flags)
    return [line for line in candidates if bounded.search(line.text)]


class ObservedRun:
    """The argument of a service's `always` and `eventually`. No crash or partition removes anything from it.

    Attributes:
        calls: The calls of all clients, in the order of their invocations. With `shared`, only those that got a value.
        faults_ended: The time at which all faults ended, in seconds on the simulator's clock.
        servers: The servers of `Service.from_command` by name, for a function that queries them.
    """

    def __init__(
        self,
        calls: Sequence[RecordedCall],
        output: Sequence[PrintedLine],
        faults_ended: float,
        servers: Mapping[str, Server],
        requests: Sequence[RecordedRequest] = (),
        stand_ins: Mapping[str, str] | None = None,
        search: OutputSearch | None = None,
    ) -> None:
        self.calls = calls
        self.faults_ended = faults_ended
        self.servers = servers
        self._output = output
        self._search = search or OutputSearch()
        self._patterns: dict[str, bool] = {}
        self._requests = requests
        self._stand_ins = stand_ins or {}
        self._stand_ins_read: dict[str, bool] = {}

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
        lines = self._search.find(pattern, self._output)
        self._count_use(NUMBERED_WORD.sub("N", pattern), is_matched=bool(lines))
        return lines

    def requests(self, host: str) -> list[RecordedRequest]:
        """Return the requests that the stand-in with this name or host name has answered, in order, up to now.

        The service is undecided if there are none in any run.
        """
        node = self._stand_ins.get(host.lower())
        if node is None:
            names = [name for name in self._stand_ins if not is_numeric(name)]
            raise no_such("stand-in", host, names)
        requests = [each for each in self._requests if each.node == node]
        self._stand_ins_read[node] = bool(requests)
        return requests

    def _count_use(self, pattern: str, *, is_matched: bool) -> None:
        self._patterns[pattern] = is_matched or self._patterns.get(pattern, False)
