"""Events as arrays of numbers and tables of what the numbers mean: small in memory, and readable by native code."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from itertools import count, filterfalse
from typing import Any, Final, TypeAlias
from unicodedata import normalize

import msgspec
import numpy as np
import numpy.typing as npt

from .event import MISSING, NOTHING, Event, Kind, Missing, Process
from .values import PLAIN, Map, Value, identity

Codes: TypeAlias = npt.NDArray[np.signedinteger[Any]]

KINDS: Final = (Kind.INVOKE, Kind.OK, Kind.FAIL, Kind.INFO)
"""The kinds in the order of their codes in the column `kind`."""

CODES: Final = {kind: code for code, kind in enumerate(KINDS)}
NO_TIME: Final = -(2**63)
ABSENT: Final = -1
"""The code of a MISSING value, of a None key, session or node."""

ARRAYS: Final = ("index", "process", "kind", "action", "key", "value", "time", "session", "node")
"""The members that have one element to each event."""


class Columns(msgspec.Struct, frozen=True, kw_only=True):
    """Events as arrays of one length, and the tables that their codes point into.

    `process`, `action`, `key`, `value`, `session` and `node` are codes (int32) into the tables; ABSENT (-1) in `value` is
    MISSING, in `key`, `session` and `node` it is None. `kind` is a code (int8) into KINDS. `time` is int64 nanoseconds,
    NO_TIME where the event has none. `index` is the place in the recorded history. Sparse members are dicts by index.
    Values are interned by `identity`: two codes are equal exactly when the values are the same as JSON.
    """

    index: npt.NDArray[np.int64]
    process: npt.NDArray[np.int32]
    kind: npt.NDArray[np.int8]
    action: npt.NDArray[np.int32]
    key: npt.NDArray[np.int32]
    value: npt.NDArray[np.int32]
    time: npt.NDArray[np.int64]
    session: npt.NDArray[np.int32]
    node: npt.NDArray[np.int32]
    processes: Sequence[Process]
    clients: npt.NDArray[np.bool_]
    """Which processes are clients."""
    actions: Sequence[str]
    values: Sequence[Value]
    """Keys and values share one table."""
    sessions: Sequence[Process]
    nodes: Sequence[str]
    errors: dict[int, Value]
    extras: dict[int, Map]

    def __post_init__(self) -> None:
        for name in ARRAYS:
            getattr(self, name).flags.writeable = False

    def take(self, chosen: Any) -> Columns:
        """The chosen rows (a slice, a mask or places), with the same tables."""
        return msgspec.structs.replace(self, **{name: getattr(self, name)[chosen] for name in ARRAYS})

    def event(self, row: int) -> Event:
        """The event in this row."""
        index = int(self.index[row])
        value, key, time = int(self.value[row]), int(self.key[row]), int(self.time[row])
        session, node = int(self.session[row]), int(self.node[row])
        return Event(
            index=index,
            process=self.processes[self.process[row]],
            kind=KINDS[self.kind[row]],
            action=self.actions[self.action[row]],
            key=None if key == ABSENT else self.values[key],
            value=MISSING if value == ABSENT else self.values[value],
            time=None if time == NO_TIME else time,
            session=None if session == ABSENT else self.sessions[session],
            node=None if node == ABSENT else self.nodes[node],
            error=self.errors.get(index),
            extra=self.extras.get(index, NOTHING),
        )

    def is_client(self) -> npt.NDArray[np.bool_]:
        """Which rows are events of clients."""
        return self.clients[self.process]

    def does(self, actions: Collection[str]) -> npt.NDArray[np.bool_]:
        """Which rows are events of one of these actions."""
        return np.array([action in actions for action in self.actions], dtype=np.bool_)[self.action]


_ITSELF: Final = PLAIN | {Missing}


class Table:
    """Distinct values, each with a code; values meet under one code exactly when they are the same as JSON.

    What stands for the absence of a value has the code ABSENT, and is none of the values.
    """

    __slots__ = ("_absent", "_codes", "values")

    def __init__(self, *, absent: Missing | None = MISSING) -> None:
        self.values: list[Any] = []
        self._absent = absent
        self._codes: dict[Any, int] = {absent: ABSENT}

    def code(self, value: Any) -> int:
        """The code of this value, a new one if it was never seen."""
        key = value if type(value) in _ITSELF else identity(value)
        code = self._codes.get(key)
        return self._new(key, value) if code is None else code

    def codes(self, values: Sequence[Any]) -> npt.NDArray[np.int32]:
        """The codes of many."""
        types = {*map(type, values)}
        if types <= {type(self._absent)}:
            return np.full(len(values), ABSENT, dtype=np.int32)
        keys = values if types <= _ITSELF else [identity(value) for value in values]
        try:
            return self._known(keys)
        except KeyError:  # some are new
            if keys is values and type(self) is Table:  # each is its own key: all at once
                new = [*filterfalse(self._codes.__contains__, dict.fromkeys(keys))]
                self._codes.update(zip(new, count(len(self.values))))
                self.values += new
                return self._known(keys)
            for key, value in zip(keys, values, strict=True):
                if key not in self._codes:
                    self._new(key, value)
            return self._known(keys)

    def _new(self, key: Any, value: Any) -> int:
        code = self._codes[key] = len(self.values)
        self.values.append(value)
        return code

    def _known(self, keys: Sequence[Any]) -> npt.NDArray[np.int32]:
        return np.fromiter(map(self._codes.__getitem__, keys), dtype=np.int32, count=len(keys))


class Words(Table):
    """Distinct words. One is the same in each of Unicode's forms: an accent may be a character of its own, as macOS has it."""

    __slots__ = ()

    def _new(self, key: Any, value: Any) -> int:
        usual = normalize("NFC", value)
        code = self._codes.get(usual)
        if code is None:
            code = self._codes[usual] = super()._new(key, value)
        self._codes[key] = code
        return code


def sorted_by(codes: Codes) -> npt.NDArray[np.int64]:
    """Their places by code, and those of one code in their order. O(n) for up to 65,536 codes that are not below 0."""
    return np.argsort(narrow(codes), kind="stable")


def narrow(codes: Codes) -> npt.NDArray[np.unsignedinteger[Any]]:
    """Codes that are not below 0, in the shortest numbers that hold them: those of 16 bits are sorted in linear time."""
    return codes.astype(np.min_scalar_type(int(codes.max(initial=0))))


def occurring(codes: Codes) -> list[int]:
    """The distinct codes in ascending order; none is below 0. O(n + codes), and `np.unique` would import `np.ma`."""
    return [*np.flatnonzero(np.bincount(codes)).tolist()]


def numbered(codes: Codes) -> tuple[npt.NDArray[np.int64], npt.NDArray[np.int64]]:
    """The distinct codes in the order in which they appear first, and for each code its place among them. O(n + codes)."""
    least = int(codes.min(initial=0))
    place = codes - least
    first = np.full(int(codes.max(initial=0)) - least + 1, len(codes))
    first[place[::-1]] = np.arange(len(codes))[::-1]  # the last one written stays
    occur = np.flatnonzero(first < len(codes))
    distinct = occur[np.argsort(first[occur])]
    rank = np.empty(len(first), dtype=np.int64)
    rank[distinct] = np.arange(len(distinct))
    return distinct + least, rank[place]


def order_of(indices: npt.NDArray[np.int64]) -> npt.NDArray[np.int64] | None:
    """The places of events in the order of their indices; None where they stand so, or where two have the same index."""
    if np.all(indices[1:] > indices[:-1]):
        return None
    order = np.argsort(indices, kind="stable")
    return None if np.any(np.diff(indices[order]) == 0) else order


def reordered(columns: Columns, order: npt.NDArray[np.int64]) -> Columns:
    """All events in this order of their places, numbered anew."""
    place = np.empty(len(order), dtype=np.int64)
    place[order] = np.arange(len(order))
    return msgspec.structs.replace(
        columns.take(order),
        index=np.arange(len(order)),
        errors={int(place[index]): error for index, error in columns.errors.items()},
        extras={int(place[index]): extra for index, extra in columns.extras.items()},
    )
