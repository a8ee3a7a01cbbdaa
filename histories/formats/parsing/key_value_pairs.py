"""Jepsen's convention for keys: tests of independent objects write `[key value]` in place of the value."""

from __future__ import annotations

from array import array
from collections.abc import Iterable, Sequence
from typing import Final

import msgspec
import numpy as np
import numpy.typing as npt

from ...columnar.columns import ABSENT, CODES, Columns, RecordedTable, Table
from ...columnar.native_table import NativeTable
from ...event import Kind
from ...values import Value

TRANSACTION: Final = "txn"
"""The action whose value is a list of micro-operations, and never a key-value pair."""

_INVOKE, _OK = CODES[Kind.INVOKE], CODES[Kind.OK]
_OTHER, _BOOLEAN, _PAIR, _NIL_PAIR = range(4)
"""The shapes of values. `_NIL_PAIR` is `[key nil]`, and also counts as a pair."""


def are_pairs(parts: Iterable[tuple[Columns, Sequence[Value] | NativeTable]]) -> bool:
    """Return whether client values must be key-value pairs: all are pairs, and some invocation has `[key nil]`.

    Boolean results, such as that of a cas that saw another value, are ignored. If only completions have a first item,
    it is not a key, and may be a version.
    """
    has_nil_pair = invokes_key = returns_key = False
    for columns, values in parts:
        if TRANSACTION in columns.actions:
            return False
        shapes = values.texts.shapes() if isinstance(values, NativeTable) else np.fromiter(map(_shape, values), np.int8)
        clients, shape = columns.is_client(), np.append(shapes, np.int8(_OTHER))[columns.value]  # ABSENT (-1) is last
        invoked, completed = (
            clients & (columns.kind == _INVOKE),
            clients & (columns.kind == _OK) & (shape != _BOOLEAN),
        )
        if np.any((invoked | completed) & (shape < _PAIR)):
            return False
        has_nil_pair |= bool(np.any(invoked & (shape == _NIL_PAIR)))
        invokes_key = invokes_key or _has_key(values, columns.value[invoked])
        returns_key = returns_key or invokes_key or _has_key(values, columns.value[completed])
    return has_nil_pair and (invokes_key or not returns_key)


def _has_key(values: Sequence[Value] | NativeTable, codes: npt.NDArray[np.int32]) -> bool:
    """Return whether one of these pairs has a first item. The first pair usually does, so it is decoded by itself."""
    for part in (codes[:1], codes[1:]):
        pairs = values.take(part.astype(np.int64)) if isinstance(values, NativeTable) else map(values.__getitem__, part)
        if any(isinstance(pair, tuple) and pair[0] is not None for pair in pairs):
            return True
    return False


def split_pairs(columns: Columns, table: Table | NativeTable | None = None) -> Columns:
    """Return the events with each client pair split into a key and a value. Any other value has no key.

    If `table` is given, it holds the values. Values that no event uses any longer are dropped.
    """
    if table is None:
        table = RecordedTable()
        table.codes(columns.values)
    key, value = _split_codes(table).take(columns.value, axis=0).T
    others = np.flatnonzero(~columns.is_client() | (columns.value == ABSENT))
    key[others], value[others] = columns.key[others], columns.value[others]
    used = np.zeros(max(key.max(initial=0), value.max(initial=0)) + 2, dtype=np.bool_)
    used[key] = used[value] = True
    used_codes, codes = np.flatnonzero(used[:ABSENT]), np.cumsum(used, dtype=np.int32) - 1
    codes[ABSENT] = ABSENT
    values = (
        table.take(used_codes)
        if isinstance(table, NativeTable)
        else [table.values[code] for code in used_codes.tolist()]
    )
    return msgspec.structs.replace(columns, key=codes[key], value=codes[value], values=tuple(values))


def _split_codes(table: Table | NativeTable) -> npt.NDArray[np.int32]:
    """Return the key code and value code for each value of `table`, and finally for ABSENT. New ones are interned."""
    codes = array("i")

    def add(code: int, value: Value) -> None:
        if isinstance(value, tuple) and len(value) == 2:
            codes.extend((ABSENT if value[0] is None else table.code(value[0]), table.code(value[1])))
        else:
            codes.extend((ABSENT, code))

    if isinstance(table, NativeTable):
        size = len(table.texts)
        for code, value in [*table.python_values.items()]:
            codes.frombytes(table.texts.split(len(codes) // 2, code))
            add(code, value)
        codes.frombytes(table.texts.split(len(codes) // 2, size))
    else:
        for code, value in enumerate([*table.values]):
            add(code, value)
    add(ABSENT, None)
    return np.frombuffer(codes, dtype=np.int32).reshape(-1, 2)


def _shape(value: Value) -> int:
    if isinstance(value, tuple) and len(value) == 2:
        return _NIL_PAIR if value[1] is None else _PAIR
    return _BOOLEAN if isinstance(value, bool) else _OTHER
