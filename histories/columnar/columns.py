"""Columnar storage of events: arrays of integer codes and their lookup tables, compact and readable by the Rust core."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from itertools import count, filterfalse, repeat
from typing import Any, Final, TypeAlias
from unicodedata import normalize

import msgspec
import numpy as np
import numpy.typing as npt

from ..event import MISSING, NOTHING, Event, Kind, Missing, Process
from ..values import PLAIN, Map, Value, float_as_written, identity

Codes: TypeAlias = npt.NDArray[np.signedinteger[Any]]

KINDS: Final = (Kind.INVOKE, Kind.OK, Kind.FAIL, Kind.INFO)
"""The event kinds, indexed by their code in the `kind` column."""

CODES: Final = {kind: code for code, kind in enumerate(KINDS)}
NO_TIME: Final = -(2**63)
ABSENT: Final = -1
"""The code for a MISSING value, and for a key, session or node of None."""

SHORT_COLUMN_MAX: Final = 400
"""The length up to which hashing each element of a column costs less than the overhead of a dozen NumPy calls."""

ARRAYS: Final = ("index", "process", "kind", "action", "key", "value", "time", "session", "node")
"""The fields of `Columns` that have one element per event."""


class Columns(msgspec.Struct, frozen=True, kw_only=True):
    """Events as arrays of equal length, with the tables that their codes index.

    `process`, `action`, `key`, `value`, `session` and `node` are int32 codes into the tables. ABSENT (-1) means MISSING
    in `value`, and None in `key`, `session` and `node`. `kind` is an int8 code into KINDS. `time` is int64 nanoseconds,
    or NO_TIME. `index` is the position in the recorded history. The sparse fields are dicts keyed by index. Values are
    interned by `identity`, so two codes are equal if and only if the values are the same, unless `has_whole_floats`.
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
    """For each process, whether it is a client."""
    actions: Sequence[str]
    values: Sequence[Value]
    """The table shared by keys and values."""
    sessions: Sequence[Process]
    nodes: Sequence[str]
    errors: dict[int, Value]
    extras: dict[int, Map]
    spellings: dict[str, str] = {}
    """The recorded name of each action that interpretation has renamed."""
    has_whole_floats: bool = False
    """Whether `values` may have numbers such as 1.0, with other codes than 1. It is false for `History.columns`."""

    def __post_init__(self) -> None:
        for name in ARRAYS:
            getattr(self, name).flags.writeable = False

    def take(self, selection: Any) -> Columns:
        """Return the rows selected by a slice, mask or index array. The tables are shared."""
        return msgspec.structs.replace(self, **{name: getattr(self, name)[selection] for name in ARRAYS})

    def event(self, row: int) -> Event:
        """Return the event in `row`."""
        return self._decode([getattr(self, name).item(row) for name in ARRAYS])

    def events(self) -> list[Event]:
        """Return all events, several times faster than row by row."""
        return [*map(self._decode, zip(*(getattr(self, name).tolist() for name in ARRAYS), strict=True))]

    def _decode(self, codes: Sequence[int]) -> Event:
        index, process, kind, action, key, value, time, session, node = codes
        return Event(
            index=index,
            process=self.processes[process],
            kind=KINDS[kind],
            action=self.actions[action],
            key=None if key == ABSENT else self.values[key],
            value=MISSING if value == ABSENT else self.values[value],
            time=None if time == NO_TIME else time,
            session=None if session == ABSENT else self.sessions[session],
            node=None if node == ABSENT else self.nodes[node],
            error=self.errors.get(index),
            extra=self.extras.get(index, NOTHING),
        )

    def is_client(self) -> npt.NDArray[np.bool_]:
        """Return a mask of the rows that are client events."""
        return self.clients[self.process]

    def has_action(self, actions: Collection[str]) -> npt.NDArray[np.bool_]:
        """Return a mask of the rows whose action is in `actions`."""
        return np.array([action in actions for action in self.actions], dtype=np.bool_)[self.action]


_SELF_KEYED: Final = PLAIN | {Missing}


class Table:
    """An interning table that gives two values the same code if and only if they are equal as JSON.

    The `absent` marker has the code ABSENT and is not stored in `values`.
    """

    __slots__ = ("_absent", "_codes", "values")

    def __init__(self, *, absent: Missing | None = MISSING) -> None:
        self.values: list[Any] = []
        self._absent = absent
        self._codes: dict[Any, int] = {absent: ABSENT}

    def code(self, value: Any) -> int:
        """Return the code of `value`, assigning one if it is new."""
        key = value if type(value) in _SELF_KEYED else identity(value, self._float_key)
        code = self._codes.get(key)
        return self._intern(key, value) if code is None else code

    def codes(self, values: Sequence[Any]) -> npt.NDArray[np.int32]:
        """Return the codes of `values`, assigning codes to new ones."""
        types = {*map(type, values)}
        if types <= {type(self._absent)}:
            return np.full(len(values), ABSENT, dtype=np.int32)
        keys = values if types <= _SELF_KEYED else [*map(identity, values, repeat(self._float_key))]
        try:
            return self._look_up(keys)
        except KeyError:  # some are new
            if keys is values and type(self) is not StringTable:  # each value is its own key, so add them in bulk
                new = [*filterfalse(self._codes.__contains__, dict.fromkeys(keys))]
                self._codes.update(zip(new, count(len(self.values))))
                self.values += new
                return self._look_up(keys)
            for key, value in zip(keys, values, strict=True):
                if key not in self._codes:
                    self._intern(key, value)
            return self._look_up(keys)

    def _intern(self, key: Any, value: Any) -> int:
        code = self._codes[key] = len(self.values)
        self.values.append(value)
        return code

    def _float_key(self, number: float) -> Any:
        return identity(number)

    def _look_up(self, keys: Sequence[Any]) -> npt.NDArray[np.int32]:
        return np.fromiter(map(self._codes.__getitem__, keys), dtype=np.int32, count=len(keys))


class RecordedTable(Table):
    """An interning table that keeps 1.0 apart from 1, and notes whether it has seen such a number."""

    has_whole_floats = False

    def _float_key(self, number: float) -> Any:
        self.has_whole_floats = self.has_whole_floats or number.is_integer()
        return float_as_written(number)


class StringTable(Table):
    """An interning table for strings that ignores Unicode normalization (macOS writes accents as separate characters)."""

    __slots__ = ()

    def _intern(self, key: Any, value: Any) -> int:
        normalized = normalize("NFC", value)
        code = self._codes.get(normalized)
        if code is None:
            code = self._codes[normalized] = super()._intern(key, value)
        self._codes[key] = code
        return code


def stable_argsort(codes: Codes) -> npt.NDArray[np.int64]:
    """Return the indices that stably sort non-negative `codes`. O(n) for up to 65,536 distinct codes."""
    return np.argsort(narrow(codes), kind="stable")


def narrow(codes: Codes) -> npt.NDArray[np.unsignedinteger[Any]]:
    """Cast non-negative `codes` to the smallest type that holds them; NumPy sorts 16-bit integers in linear time."""
    return codes.astype(np.min_scalar_type(int(codes.max(initial=0))))


def distinct_codes(codes: Codes) -> list[int]:
    """Return the distinct non-negative `codes` in ascending order, in O(n + codes). `np.unique` would import `np.ma`."""
    return [*np.flatnonzero(np.bincount(codes)).tolist()]


def distinct_numbers(numbers: npt.NDArray[Any]) -> npt.NDArray[Any]:
    """Return the distinct `numbers` in ascending order. `np.unique` and `np.intersect1d` would import `np.ma`."""
    ordered = np.sort(numbers)
    return np.concatenate((ordered[:1], ordered[1:][ordered[1:] != ordered[:-1]]))


def common_numbers(first: npt.NDArray[Any], second: npt.NDArray[Any]) -> npt.NDArray[Any]:
    """Return the distinct numbers that are in both arrays, in ascending order."""
    return np.intersect1d(distinct_numbers(first), distinct_numbers(second), assume_unique=True)


def number_items(items: Sequence[Any]) -> tuple[list[Any], npt.NDArray[np.int64]]:
    """Return the distinct items in order of first appearance, and each item's position among them."""
    numbers = dict(zip(dict.fromkeys(items), count()))
    return [*numbers], np.fromiter(map(numbers.__getitem__, items), dtype=np.int64, count=len(items))


def is_among(numbers: Codes, wanted: Collection[int]) -> npt.NDArray[np.bool_]:
    """Return a mask of the numbers that are in `wanted`, a set or a dict."""
    if not wanted:
        return np.zeros(len(numbers), dtype=np.bool_)
    if len(numbers) <= SHORT_COLUMN_MAX:
        return np.fromiter(map(wanted.__contains__, numbers.tolist()), dtype=np.bool_, count=len(numbers))
    return np.isin(numbers, [*wanted])


def renumber_codes(codes: Codes) -> tuple[npt.NDArray[np.int64], npt.NDArray[np.int64]]:
    """Return the distinct codes in order of first appearance, and each code's position among them. O(n + codes)."""
    if len(codes) <= SHORT_COLUMN_MAX:
        items, positions = number_items(codes.tolist())
        return np.array(items, dtype=np.int64), positions
    minimum = int(codes.min(initial=0))
    offsets = codes - minimum
    first = np.full(int(codes.max(initial=0)) - minimum + 1, len(codes))
    first[offsets[::-1]] = np.arange(len(codes))[::-1]  # the last assignment wins
    present = np.flatnonzero(first < len(codes))
    distinct = present[np.argsort(first[present])]
    rank = np.empty(len(first), dtype=np.int64)
    rank[distinct] = np.arange(len(distinct))
    return distinct + minimum, rank[offsets]


def sort_order(indices: npt.NDArray[np.int64]) -> npt.NDArray[np.int64] | None:
    """Return the permutation that sorts `indices`, or None if they are already sorted or contain a duplicate."""
    if np.all(indices[1:] > indices[:-1]):
        return None
    order = np.argsort(indices, kind="stable")
    return None if np.any(np.diff(indices[order]) == 0) else order


def reorder(columns: Columns, order: npt.NDArray[np.int64]) -> Columns:
    """Return the events permuted by `order` and renumbered from 0."""
    new_index = np.empty(len(order), dtype=np.int64)
    new_index[order] = np.arange(len(order))
    return msgspec.structs.replace(
        columns.take(order),
        index=np.arange(len(order)),
        errors={int(new_index[index]): error for index, error in columns.errors.items()},
        extras={int(new_index[index]): extra for index, extra in columns.extras.items()},
    )
