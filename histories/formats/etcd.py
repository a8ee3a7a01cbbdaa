"""What the robustness tests of etcd record of each client (`operations.json`), one request after the other.

    {"ClientId":1,"Input":{"Type":"range","Range":{"Start":"x","End":"","Limit":0,"Revision":0}},"Call":100,
     "Output":{"Range":{"KVs":[{"Key":"x","Value":{"Value":"7"},"ModRevision":2}],"Count":1},"Revision":2,"Error":""},"Return":200}

A request that reads or writes several keys is taken for an operation on each of them at that time: what holds for all of them
at once is not judged. Reads of old revisions are passed over, and keys with a lease may go when it is revoked.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterator, Mapping, Sequence
from itertools import chain
from pathlib import Path
from typing import Any, Final, NamedTuple

from ..errors import MalformedHistory
from ..sources import Source
from .codec import Draft
from .fields import brief
from .objects import first_object, objects
from .record_parts import Records
from .row_parts import PART_ROWS

NAME = "etcd"

_TYPES: Final = frozenset({"range", "txn", "leaseGrant", "leaseRevoke", "defragment", "compact"})
_ALL_KEYS: Final = "\0"
"""As the end of a range: every key from its start on."""


def recognise(head: bytes) -> bool:
    """Whether the first object is a request of etcd with its times."""
    first = first_object(head)
    asked = first.get("Input")
    return isinstance(asked, Mapping) and "Call" in first and "Txn" in asked and str(asked.get("Type")) in _TYPES


def read(source: Source, draft: Draft) -> None:
    """Add what the requests did to each key.

    Raises:
        MalformedHistory: it is no such request, or the requests of other clients lie beside these.
    """
    _must_be_all(source.path)
    requests = _Requests(draft)
    for line, told in objects(source, draft):
        try:
            requests.add(_Request(line, told))
        except MalformedHistory as problem:
            draft.leave_out(problem.located(line=line))
    requests.end()


def _must_be_all(path: str) -> None:
    """One client reads what others wrote, so that its requests alone say nothing."""
    folder, name = Path(path).parent, Path(path).name
    beside = sorted(folder.parent.glob(f"client-*/{name}")) if folder.name.startswith("client-") else []
    if len(beside) > 1:
        raise MalformedHistory(
            f"one of {len(beside)} clients, who read what the others wrote",
            hint=f"Judge them together: cat {folder.parent}/client-*/{name} | upheld check -",
        )


class _Requests:
    """All requests, which wait until one knows which keys there are."""

    def __init__(self, draft: Draft) -> None:
        self._draft, self._shelf, self._part = draft, draft.shelf(), list[_Request]()
        self._keys, self._leased = set[str](), dict[str, dict[str, None]]()

    def add(self, request: _Request) -> None:
        """Take one."""
        self._keys.update(request.named())
        for lease, key in request.leases():
            self._leased.setdefault(lease, {})[key] = None
        self._part.append(request)
        if len(self._part) >= PART_ROWS:
            self._shelf.put(self._part)
            self._part = []

    def end(self) -> None:
        """Add what they did to each key to the draft."""
        self._shelf.put(self._part)
        keys, records = sorted(self._keys), Records(self._draft)
        stale, has_several = 0, False
        for request in chain.from_iterable(self._shelf):
            rows = list(request.rows(keys, self._leased))
            for row in rows:
                records.add(request.line, row)
            stale += request.is_stale
            has_several |= len(rows) > 1
        if stale:
            self._draft.notes.append(f"passed over {stale} reads of old revisions")
        if has_several:
            self._draft.notes.append(
                "requests about several keys are taken for one on each: whether they were atomic is not judged"
            )
        records.end()


class _Step(NamedTuple):
    """A part of a request.

    Attributes:
        action: range, put or delete.
        key: of which it is, or with which a range begins.
        asked: the rest of what was asked for.
        found: the values that were answered, by key.
        total: how many there were to answer.
    """

    action: str
    key: str
    asked: Mapping[str, Any]
    found: Mapping[str, str]
    total: int


class _Request:
    """A request, and what was answered."""

    def __init__(self, line: int, told: Mapping[str, Any]) -> None:
        self.line, self._told = line, told
        self._asked, self._answered = _part(told, "Input"), _part(told, "Output")
        self._type = str(self._asked.get("Type"))
        if self._type not in _TYPES or "Call" not in told:
            raise MalformedHistory("no request of etcd", hint=f"Its Type is one of {', '.join(sorted(_TYPES))}")
        self._is_known = not any(self._answered.get(name) for name in ("Error", "PartialResponse", "Persisted"))
        self.is_stale = self._type == "range" and bool(_part(self._asked, "Range").get("Revision"))
        self._steps = list(self._read_steps())

    def named(self) -> Iterator[str]:
        """Every key that it names, or was told about."""
        for step in self._steps:
            if step.action != "range" or not step.asked.get("End"):
                yield step.key
            yield from step.found

    def leases(self) -> Iterator[tuple[str, str]]:
        """The leases that it gave to keys."""
        for step in self._steps:
            if step.action == "put" and step.asked.get("LeaseID"):
                yield str(step.asked["LeaseID"]), step.key

    def rows(self, keys: Sequence[str], leased: Mapping[str, Mapping[str, None]]) -> Iterator[dict[str, Any]]:
        """What it did to each key, as rows of a table. Nobody knows which keys went with a lease."""
        if self._type == "leaseRevoke":
            for key in leased.get(str(_part(self._asked, "LeaseRevoke").get("LeaseID")), ()):
                yield {**self._row("delete", key), "status": "unknown"}
        if self.is_stale:
            return
        changes: dict[str, dict[str, Any]] = {}
        for step in self._steps:
            if step.action == "put":
                changes[step.key] = {**self._row("put", step.key), "value": _value(step.asked)}
            elif step.action == "delete":
                changes[step.key] = self._row("delete", step.key)
            elif self._is_known and not step.asked.get("KeysOnly"):
                for key in _looked_at(step, keys):
                    if key not in changes:  # otherwise it saw its own write
                        yield {**self._row("get", key), "result": step.found.get(key)}
        yield from changes.values()

    def _row(self, action: str, key: str) -> dict[str, Any]:
        whose = {
            "client": self._told.get("ClientId", 0),
            "start_ns": self._told["Call"],
            "end_ns": self._told.get("Return"),
        }
        return {**whose, "op": action, "key": key, "status": "ok" if self._is_known else "unknown"}

    def _read_steps(self) -> Iterator[_Step]:
        """What it did one after the other; of a request without an answer, all that it may have done."""
        if self._type == "range":
            yield _step("range", _part(self._asked, "Range"), _part(self._answered, "Range"))
        if self._type != "txn" or self._answered.get("ClientError"):
            return
        asked, answered = _part(self._asked, "Txn"), _part(self._answered, "Txn")
        sides = ["OperationsOnSuccess", "OperationsOnFailure"]
        if self._is_known:
            sides = sides[1:] if answered.get("Failure") else sides[:1]
        steps = [step for side in sides for step in _each(asked, side)]
        results = _each(answered, "Results") if self._is_known else []
        results += [{}] * (len(steps) - len(results))
        for step, result in zip(steps, results, strict=False):
            action = str(step.get("Type")).removesuffix("-operation")
            yield _step(action, _part(step, action.capitalize()), result)


def _step(action: str, asked: Mapping[str, Any], answered: Mapping[str, Any]) -> _Step:
    key = asked.get("Start" if action == "range" else "Key")
    if (
        action not in {"range", "put", "delete"}
        or not isinstance(key, str)
        or not isinstance(asked.get("End", ""), str)
    ):
        raise MalformedHistory(
            f"{brief(asked)} is no {brief(action)}", field="Input", hint="Record it as etcd's robustness tests do now"
        )
    found = {str(each.get("Key")): _value(each) for each in _each(answered, "KVs")}
    count = answered.get("Count")
    return _Step(action, key, asked, found, count if isinstance(count, int) else len(found))


def _looked_at(step: _Step, keys: Sequence[str]) -> Sequence[str]:
    """The keys of which a range says what they hold, or that they hold nothing."""
    end = step.asked.get("End")
    if not end:
        return [step.key]
    last = len(keys) if end == _ALL_KEYS else bisect_left(keys, end)
    if step.total > len(step.found):  # those behind the limit were not looked at
        last = min(last, bisect_right(keys, max(step.found, default="")))
    return keys[bisect_left(keys, step.key) : last]


def _value(told: Mapping[str, Any]) -> str:
    """A value, of which only a hash is recorded where it is long."""
    value = _part(told, "Value")
    return f"hash {value['Hash']}" if value.get("Hash") else str(value.get("Value", ""))


def _part(told: Mapping[str, Any], name: str) -> Mapping[str, Any]:
    found = told.get(name)
    return found if isinstance(found, Mapping) else {}


def _each(told: Mapping[str, Any], name: str) -> list[Mapping[str, Any]]:
    found = told.get(name)
    return [each for each in found if isinstance(each, Mapping)] if isinstance(found, list) else []
