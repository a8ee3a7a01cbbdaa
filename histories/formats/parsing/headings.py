"""Inference of each column's role from its name: `client`, `Worker` and `thread_id` all mean the process."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Final

from ....platforms import shell
from ...errors import MalformedHistory, UsageError
from ...field_names import (
    MESSAGES,
    SignalRole,
    field_role,
    is_container,
    is_scope,
    is_transaction_id,
    may_hold_data,
    signal_role,
)
from ...field_names import plain_name as _normalize
from ...field_names import split_words as _words

_NAMES_BY_ROLE: Final[Mapping[str, tuple[str, ...]]] = {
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

_FALLBACK_NAMES: Final[Mapping[str, tuple[str, ...]]] = {
    "value": ("request body", "body", "content", "contents", "data", "document", "blob", "text"),
    "result": ("response body", "response data", "response value"),
}
"""Names that give a column a role only if no column has a common name for it."""

_EVENT_ROLES: Final = (
    "process",
    "type",
    "action",
    "key",
    "value",
    "expected",
    "result",
    "status",
    "error",
    "time",
    "session",
    "node",
)
_OPERATION_ROLES: Final = (
    "start", "end", "duration", "process", "action", "key", "value", "expected", "result", "status", "error", "session", "node",
)  # fmt: skip
_ROLE_DESCRIPTIONS: Final = {
    "process": "the client",
    "type": "the event type (invoke, ok, fail or info)",
    "action": "the operation's name",
    "start": "the start time",
    "end": "the end time",
}
_ROW_LABELS: Final = frozenset({"index", "unnamed0", "", "traceid", "spanid", "parentspanid"})
"""Columns that can have no role, even under another name: row numbers and span IDs."""

SIGNALS: Final = "upheld/signals"
"""The name and role of a column in which another reader hands over the outcome fields that it decoded."""
EXTRA: Final = "extra"
"""The name of a column whose cells are the `Event.extra` of their rows, as in `History.to_pandas`."""
_KEPT: Final = frozenset({EXTRA, "final", "isfinal", "finalread", "isfinalread", "phase"})
"""Columns that are kept although their names suggest no effect on a verdict. They may mark final reads."""

_UNITS: Final = {
    "s": ("s", "sec", "secs", "second", "seconds"),
    "ms": ("ms", "msec", "millis", "milli", "milliseconds", "millisecond"),
    "us": ("us", "µs", "μs", "usec", "micros", "micro", "microseconds", "microsecond"),
    "ns": ("ns", "nsec", "nanos", "nano", "nanoseconds", "nanosecond"),
}
_UNIT_OF: Final = {word: unit for unit, words in _UNITS.items() for word in words}
_UNIT_QUALIFIERS: Final = frozenset({"unix", "epoch", "in", "utc"})
TIME_ROLES: Final = frozenset({"start", "end", "duration", "time"})
"""The roles whose columns hold times."""


class Headings:
    """The roles of a table's columns.

    Attributes:
        names: All column names, as written in the table.
        indices: The column index for each role.
        units: For each time role, the unit given in the column's name.
        key_parts: The roles in `indices` of the columns that together are the key, as in `key=bucket+key`.
        candidates: The name of each ignored column that may hold what no column was found for, by its role in `indices`.
        signals: The kind of report and the name of each column that reports the outcome, by its role in `indices`.
        extras: The name of each other column that is kept since it may matter, by its role in `indices`.
        ignored: The names of the remaining columns.
        has_operation_rows: Whether each row is an operation with a start and an end, as opposed to an event.
        end_role: The role whose cell is empty if an operation has no end. A duration only replaces a missing column.
        process_id: The name of the client's column, if it holds a process ID and the user did not choose it.
        other_clients: The unused columns that also have a common name for the client, if the user chose none.
    """

    def __init__(self, names: Sequence[str], requested: Mapping[str, str]) -> None:
        self.names = names
        self._words = [_words(name) for name in names]
        self._by_name = _first_places("".join(words) for words in self._words)
        self._by_name_without_unit = _first_places("".join(_without_unit(words)) for words in self._words)
        self._by_last_component = _first_places(
            _normalize(name.rpartition(".")[2]) if "." in name else "" for name in names
        )
        self.units: dict[str, str] = {}
        chosen = by_role(requested)
        parts = self._places_of_key(chosen.pop("key")) if "key" in chosen else []
        self.key_parts = [*(f"key {number}" for number in range(1, len(parts))), "key"]
        self.indices = {role: self._index_of(name) for role, name in chosen.items()}
        self.indices.update(zip(self.key_parts, parts, strict=False))
        given = dict(self.indices)
        has_type, *has_times = (
            role in given or self._find(role, given.values()) is not None
            for role in ("type", "start", "end", "duration")
        )
        self.has_operation_rows = sum(has_times) > 1 or (any(has_times) and not has_type)
        roles = _OPERATION_ROLES if self.has_operation_rows else _EVENT_ROLES
        self.indices = {role: place for role, place in given.items() if role in {*roles, *self.key_parts}}
        for role in roles:
            if role == "status" and not self.has_operation_rows:
                continue  # events have a type, so a column such as `state` is probably about something else
            if role not in self.indices and (index := self._find(role, self.indices.values())) is not None:
                self.indices[role] = index
        for role, fallbacks in _FALLBACK_NAMES.items():
            if role not in self.indices and (index := self._find(role, self.indices.values(), fallbacks)) is not None:
                self.indices[role] = index
        for role in TIME_ROLES & self.indices.keys():
            if unit := _unit(self._words[self.indices[role]]):
                self.units[role] = unit
        self.end_role = "end" if self.indices.keys() >= {"start", "end"} else "duration"
        self.process_id = None if "process" in given else self._find_process_id(self.indices.get("process"))
        self.other_clients = [] if "process" in given else self._find_other_clients()
        self.signals: dict[str, tuple[SignalRole, str]] = {}
        self.extras: dict[str, str] = {}
        self.ignored: list[str] = []
        self.candidates: dict[str, str] = {}
        self._assign_other_columns()

    def _find_other_clients(self) -> list[str]:
        places: list[int] = []
        while (place := self._find("process", [*self.indices.values(), *places])) is not None:
            places.append(place)
        return [self.names[place].strip() for place in places if self._find_process_id(place) is None]

    def _find_process_id(self, place: int | None) -> str | None:
        if place is None:
            return None
        id_names = {"pid", "processid"}
        if "levelname" in self._by_name or "asctime" in self._by_name:
            id_names.add("process")  # as Python's `logging` calls it
        name = self.names[place].strip()
        last_component = name.rpartition(".")[2]
        return name if _normalize(name) in id_names or _normalize(last_component) in id_names else None

    def _places_of_key(self, name: str) -> list[int]:
        """Return the columns that the user named as the key. In `bucket+key`, `key` is the one that would be found."""
        if "+" not in name or name in map(str.strip, self.names):
            return [self._index_of(name)]
        found = self._find("key", ())
        return [found if part == "key" and found is not None else self._index_of(part) for part in name.split("+")]

    def _assign_other_columns(self) -> None:
        """Find the columns that report outcomes, and sort those without a standard role into extra and ignored ones."""
        names = [name.strip() for name in self.names]
        for role in ("status", "error"):
            if role in self.indices:
                name = names[self.indices[role]]
                self.signals[role] = signal_role(name) or role, name
        used = {*self.indices.values()}
        inside_used = tuple(f"{names[place]}." for place in used)
        parents = {name.rpartition(".")[0] for name in names} & {*MESSAGES}
        for place, name in enumerate(names):
            if (
                place in used
                or not name
                or name in parents
                or (name.startswith(inside_used) and name.startswith(MESSAGES))
            ):
                continue
            role = name if name == SIGNALS else f"column {place}"
            if (kind := signal_role(name)) and not name.startswith("request."):
                self.signals[role] = kind, name
            elif _may_matter(name):
                self.extras[role] = name
                if is_transaction_id(name) and may_hold_data(name) and self.has_operation_rows:
                    self.candidates[role] = name  # a column `txn` may also hold the steps
            elif name != SIGNALS:
                self.ignored.append(name)
                if not (may_hold_data(name) and self.has_operation_rows and _normalize(name) not in _ROW_LABELS):
                    continue
                self.candidates[role] = name
            self.indices[role] = place

    @property
    def missing(self) -> str | None:
        """A required role that has no column, or None. The process is optional for operations if no column is unused."""
        needed: tuple[str, ...] = (
            ("action", "start", "end") if self.has_operation_rows else ("process", "type", "action")
        )
        if "duration" in self.indices and "end" not in self.indices:
            needed = ("action", "start")
        elif "duration" in self.indices:
            needed = ("action", "end")
        if lacking := [role for role in needed if role not in self.indices]:
            return lacking[0]
        return "process" if "process" not in self.indices and self.unused else None

    @property
    def unused(self) -> list[str]:
        """The names of the ignored columns that the user could give a role."""
        return [name for name in self.ignored if _normalize(name) not in _ROW_LABELS]

    def missing_column_error(self) -> MalformedHistory:
        """Return the error for the missing column, with suggested names."""
        missing = self.missing or "action"
        if missing == "start" and "duration" in self.indices and (place := self._find("time", ())) is not None:
            name = shell.quote(self.names[place].strip())
            return MalformedHistory(
                f"the column {name} may hold the start or the end of each operation",
                hint=f"Pass --columns start={name} or --columns end={name}",
            )
        common = ", ".join(_NAMES_BY_ROLE[missing][:4])
        return MalformedHistory(
            f"no column found for {_ROLE_DESCRIPTIONS[missing]}",
            hint=f"Name it one of {common}, or pass --columns {missing}=NAME; "
            f"the columns are {', '.join(name.strip() for name in self.names if name.strip())}",
        )

    def _find(self, role: str, taken: Collection[int], names: Sequence[str] = ()) -> int | None:
        """Return the first column not in `taken` that has a common name for the role, or one of `names`."""
        lookups = [self._by_name, self._by_last_component]
        if role in TIME_ROLES:
            lookups.insert(1, self._by_name_without_unit)
        for lookup in lookups:
            for common in names or _NAMES_BY_ROLE[role]:
                place = lookup.get(common.replace(" ", ""))
                if place is not None and place not in taken:
                    return place
        return None

    def _index_of(self, name: str) -> int:
        matches = [place for place, each in enumerate(self.names) if each.strip() == name]
        if not matches and _normalize(name) in self._by_name:
            matches = [self._by_name[_normalize(name)]]
        if not matches and name.startswith("attributes."):  # the attributes of a span are columns of their own
            matches = [place for place, each in enumerate(self.names) if f"attributes.{each}" == name]
        if not matches and name.isdecimal() and 0 < int(name) <= len(self.names):
            matches = [int(name) - 1]
        if not matches:
            available = ", ".join(each.strip() for each in self.names if each.strip())
            raise MalformedHistory(f"there is no column {name!r}", hint=f"The columns are {available}")
        return matches[0]


def _may_matter(name: str) -> bool:
    """Return whether a column without a standard role is kept."""
    is_in_message = name.partition(".")[0] in MESSAGES
    is_kept = is_container(name) or is_scope(name) or is_transaction_id(name) or _normalize(name) in _KEPT
    return is_in_message or field_role(name) is not None or is_kept


def by_role(requested: Mapping[str, str]) -> dict[str, str]:
    """Return the user's column names by canonical role. A role may be given by a synonym (`client` for `process`).

    Raises:
        UsageError: A role is unknown.
    """
    result = {}
    for given_role, name in requested.items():
        matching_roles = [
            role
            for role, names in _NAMES_BY_ROLE.items()
            if _normalize(given_role) in {each.replace(" ", "") for each in names}
        ]
        if _normalize(given_role) not in _NAMES_BY_ROLE and not matching_roles:
            raise UsageError(f"unknown column role {given_role!r}; use one of {', '.join(_NAMES_BY_ROLE)}")
        result[_normalize(given_role) if _normalize(given_role) in _NAMES_BY_ROLE else matching_roles[0]] = name
    return result


def name_of(role: str, names: Iterable[str]) -> str | None:
    """Return the best of `names` for a role, or None if none is a common name for it."""
    normalized = {_normalize(name): name for name in names}
    return next(
        (normalized[common] for each in _NAMES_BY_ROLE[role] if (common := each.replace(" ", "")) in normalized), None
    )


def _first_places(normalized: Iterable[str]) -> dict[str, int]:
    indices: dict[str, int] = {}
    for place, name in enumerate(normalized):
        indices.setdefault(name, place)
    return indices


def _without_unit(words: Sequence[str]) -> Sequence[str]:
    remaining = list(words)
    while len(remaining) > 1 and (remaining[-1] in _UNIT_OF or remaining[-1] in _UNIT_QUALIFIERS):
        remaining.pop()
    return remaining


def _unit(words: Sequence[str]) -> str | None:
    suffix = words[len(_without_unit(words)) :]
    return next((_UNIT_OF[word] for word in suffix if word in _UNIT_OF), None)
