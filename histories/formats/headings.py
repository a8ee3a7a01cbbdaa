"""Inference of each column's role from its name: `client`, `Worker` and `thread_id` all mean the process.

Matching ignores case and word separators (`startTime`, `Start Time`, `start_time`). A time column may end in its unit
(`start_ms`). The user can assign other names with `--columns process=machine,action=verb`.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Final

from ..errors import MalformedHistory, UsageError

_SAID_BY: Final[Mapping[str, tuple[str, ...]]] = {
    "start": (
        "start", "begin", "began", "begun", "started", "invoked", "invocation", "invoke", "call", "called", "start time",
        "begin time", "call time", "invoke time", "invocation time", "started at", "invoked at", "called at", "begun at",
    ),
    "end": (
        "end", "finish", "finished", "ended", "return", "returned", "completed", "completion", "complete", "stop", "end time",
        "finish time", "return time", "completion time", "ended at", "finished at", "returned at",
        "completed at",
    ),
    "duration": ("duration", "latency", "elapsed", "took", "response time", "elapsed time"),
    "process": (
        "process", "client", "worker", "thread", "process id", "client id", "worker id", "thread id", "thread name", "pid",
        "client name", "worker name", "goroutine", "session", "session id", "connection", "user",
    ),
    "type": ("type", "kind", "event", "event type", "phase"),
    "action": (
        "f", "action", "op", "operation", "method", "verb", "command", "function", "cmd", "op type", "operation type",
        "operation name", "db operation name", "db operation", "rpc method", "request", "type", "kind", "name",
    ),
    "key": ("key", "k", "object", "register", "item", "cell"),
    "value": (
        "value", "argument", "arg", "args", "arguments", "input", "val", "v", "written", "new value", "write value", "payload", "new",
    ),
    "expected": ("expected", "expected value", "old", "old value", "compare", "compare value", "current", "current value"),
    "result": ("result", "response", "output", "answer", "reply", "returned value", "return value", "read value", "ret"),
    "status": ("status", "outcome", "state", "success", "ok", "succeeded", "status code", "code"),
    "error": ("error", "err", "exception", "error message", "error type", "reason", "failure"),
    "time": ("time", "timestamp", "ts", "at", "date", "datetime", "when", "date time", "t"),
    "session": ("session", "session id"),
    "node": ("node", "server", "replica", "host", "endpoint", "server address"),
}  # fmt: skip
"""The common column names for each role, most specific first. `type` is the event type, or else the action."""

_EVENTS: Final = ("process", "type", "action", "key", "value", "expected", "result", "error", "time", "session", "node")
_OPERATIONS: Final = (
    "start", "end", "duration", "process", "action", "key", "value", "expected", "result", "status", "error", "session", "node",
)  # fmt: skip
_ASKS: Final = {
    "process": "the client",
    "type": "the event type (invoke, ok, fail or info)",
    "action": "the operation's name",
    "start": "the start time",
    "end": "the end time",
}
_SILENT: Final = frozenset({"index", "extra", "unnamed0", "", "traceid", "spanid", "parentspanid"})
"""Columns that are ignored without a note: row numbers, span IDs, and the additional columns of `History.to_pandas`."""

_UNITS: Final = {
    "s": ("s", "sec", "secs", "second", "seconds"),
    "ms": ("ms", "msec", "millis", "milli", "milliseconds", "millisecond"),
    "us": ("us", "µs", "μs", "usec", "micros", "micro", "microseconds", "microsecond"),
    "ns": ("ns", "nsec", "nanos", "nano", "nanoseconds", "nanosecond"),
}
_UNIT_OF: Final = {word: unit for unit, words in _UNITS.items() for word in words}
_BESIDE_UNITS: Final = frozenset({"unix", "epoch", "in", "utc"})
TIMES: Final = frozenset({"start", "end", "duration", "time"})
"""The roles whose columns hold times."""


class Headings:
    """The roles of a table's columns.

    Attributes:
        names: All column names, as written in the table.
        places: The column index for each role.
        units: For each time role, the unit given in the column's name.
        has_operation_rows: Whether each row is an operation with a start and an end, as opposed to an event.
    """

    def __init__(self, names: Sequence[str], requested: Mapping[str, str]) -> None:
        self.names = names
        self._words = [_words(name) for name in names]
        self._spelt = _first_places("".join(words) for words in self._words)
        self._timed = _first_places("".join(_without_unit(words)) for words in self._words)
        self._parts = _first_places(_plain(name.rpartition(".")[2]) if "." in name else "" for name in names)
        self.units: dict[str, str] = {}
        self.places = {meaning: self._named(name) for meaning, name in by_meaning(requested).items()}
        given = dict(self.places)
        has_type, *has_times = (
            meaning in given or self._found(meaning, given.values()) is not None
            for meaning in ("type", "start", "end", "duration")
        )
        self.tells_operations = sum(has_times) > 1 or (any(has_times) and not has_type)
        wanted = _OPERATIONS if self.tells_operations else _EVENTS
        self.places = {meaning: place for meaning, place in given.items() if meaning in wanted}
        for meaning in wanted:
            if meaning not in self.places and (found := self._found(meaning, self.places.values())) is not None:
                self.places[meaning] = found
        for meaning in TIMES & self.places.keys():
            if unit := _unit(self._words[self.places[meaning]]):
                self.units[meaning] = unit

    @property
    def missing(self) -> str | None:
        """A required role that has no column, or None. The process is optional for operations if no column is unused."""
        needed: tuple[str, ...] = ("action", "start", "end") if self.tells_operations else ("process", "type", "action")
        if "duration" in self.places and "end" not in self.places:
            needed = ("action", "start")
        elif "duration" in self.places:
            needed = ("action", "end")
        if lacking := [meaning for meaning in needed if meaning not in self.places]:
            return lacking[0]
        return "process" if "process" not in self.places and self.unused else None

    @property
    def unused(self) -> list[str]:
        """The names of the columns without a role."""
        used = {*self.places.values()}
        return [name for place, name in enumerate(self.names) if place not in used and _plain(name) not in _SILENT]

    def complaint(self) -> MalformedHistory:
        """Return the error for the missing column, with suggested names."""
        missing = self.missing or "action"
        usual = ", ".join(_SAID_BY[missing][:4])
        return MalformedHistory(
            f"no column found for {_ASKS[missing]}",
            hint=f"Name it one of {usual}, or pass --columns {missing}=NAME; "
            f"the columns are {', '.join(name.strip() for name in self.names if name.strip())}",
        )

    def _found(self, meaning: str, taken: Collection[int]) -> int | None:
        """Return the first column not in `taken` that has a common name for the role."""
        spellings = [self._spelt, self._parts]
        if meaning in TIMES:
            spellings.insert(1, self._timed)
        for normalized in spellings:
            for usual in _SAID_BY[meaning]:
                place = normalized.get(usual.replace(" ", ""))
                if place is not None and place not in taken:
                    return place
        return None

    def _named(self, name: str) -> int:
        same = [place for place, each in enumerate(self.names) if each.strip() == name]
        if not same and _plain(name) in self._spelt:
            same = [self._spelt[_plain(name)]]
        if not same and name.isdecimal() and 0 < int(name) <= len(self.names):
            same = [int(name) - 1]
        if not same:
            known = ", ".join(each.strip() for each in self.names if each.strip())
            raise MalformedHistory(f"there is no column {name!r}", hint=f"The columns are {known}")
        return same[0]


def by_meaning(requested: Mapping[str, str]) -> dict[str, str]:
    """Return the user's column names by canonical role. A role may be given by a synonym (`client` for `process`).

    Raises:
        UsageError: A role is unknown.
    """
    found = {}
    for called, name in requested.items():
        usual = [
            meaning
            for meaning, names in _SAID_BY.items()
            if _plain(called) in {each.replace(" ", "") for each in names}
        ]
        if _plain(called) not in _SAID_BY and not usual:
            raise UsageError(f"unknown column role {called!r}; use one of {', '.join(_SAID_BY)}")
        found[_plain(called) if _plain(called) in _SAID_BY else usual[0]] = name
    return found


def name_of(meaning: str, names: Iterable[str]) -> str | None:
    """Return the best of `names` for a role, or None if none is a common name for it."""
    normalized = {_plain(name): name for name in names}
    return next(
        (normalized[usual] for each in _SAID_BY[meaning] if (usual := each.replace(" ", "")) in normalized), None
    )


def _first_places(normalized: Iterable[str]) -> dict[str, int]:
    found: dict[str, int] = {}
    for place, name in enumerate(normalized):
        found.setdefault(name, place)
    return found


def _plain(name: str) -> str:
    return "".join(_words(name))


def _words(name: str) -> list[str]:
    """Split a name into lowercase words: `startTime (ms)` becomes start, time, ms."""
    apart = re.sub(r"(?<=[a-z0-9])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])", " ", name)
    return re.findall(r"[^\W_]+", apart.lower())


def _without_unit(words: Sequence[str]) -> Sequence[str]:
    remaining = list(words)
    while len(remaining) > 1 and (remaining[-1] in _UNIT_OF or remaining[-1] in _BESIDE_UNITS):
        remaining.pop()
    return remaining


def _unit(words: Sequence[str]) -> str | None:
    suffix = words[len(_without_unit(words)) :]
    return next((_UNIT_OF[word] for word in suffix if word in _UNIT_OF), None)
