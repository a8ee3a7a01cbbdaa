"""Keys the way Jepsen writes them: tests of many independent objects say `[key value]` where others have only a value."""

from __future__ import annotations

from array import array
from collections.abc import Iterable, Sequence
from typing import Final

import msgspec
import numpy as np
import numpy.typing as npt

from ..columns import ABSENT, CODES, Columns, Table
from ..event import Kind
from ..native_table import NativeTable
from ..values import Value

TRANSACTION: Final = "txn"
"""The action whose value is a list of reads and writes, and never a key and a value."""

_INVOKE, _OK = CODES[Kind.INVOKE], CODES[Kind.OK]
_OTHER, _YES_OR_NO, _PAIR, _QUESTION = range(4)
"""The shapes of values; a question is a pair, too."""


def are_pairs(parts: Iterable[tuple[Columns, Sequence[Value] | NativeTable]]) -> bool:
    """Whether the values of clients can only be keys with values: every one is a pair, and some ask `[key nil]`.

    A mere yes or no, such as that of a cas which saw another value, says nothing about that.
    """
    asks = False
    for columns, values in parts:
        shapes = values.texts.shapes() if isinstance(values, NativeTable) else np.fromiter(map(_shape, values), np.int8)
        clients, shape = columns.is_client(), np.append(shapes, np.int8(_OTHER))[columns.value]  # ABSENT is the last
        asked, answered = clients & (columns.kind == _INVOKE), clients & (columns.kind == _OK) & (shape != _YES_OR_NO)
        if TRANSACTION in columns.actions or np.any((asked | answered) & (shape < _PAIR)):
            return False
        asks |= bool(np.any(asked & (shape == _QUESTION)))
    return asks


def split(columns: Columns, table: Table | NativeTable | None = None) -> Columns:
    """The same events, with the pairs of clients as keys and values; what is no pair is a value without a key.

    Their values are in the table, where one is given. Those that no event has any more are left out.
    """
    if table is None:
        table = Table()
        table.codes(columns.values)
    key, value = _halves(table).take(columns.value, axis=0).T
    others = np.flatnonzero(~columns.is_client() | (columns.value == ABSENT))
    key[others], value[others] = columns.key[others], columns.value[others]
    used = np.zeros(max(key.max(initial=0), value.max(initial=0)) + 2, dtype=np.bool_)
    used[key] = used[value] = True
    kept, codes = np.flatnonzero(used[:ABSENT]), np.cumsum(used, dtype=np.int32) - 1
    codes[ABSENT] = ABSENT
    held = table.take(kept) if isinstance(table, NativeTable) else [table.values[code] for code in kept.tolist()]
    return msgspec.structs.replace(columns, key=codes[key], value=codes[value], values=tuple(held))


def _halves(table: Table | NativeTable) -> npt.NDArray[np.int32]:
    """For each value, and last for ABSENT, the codes of its key and its value, which the table has afterwards."""
    codes = array("i")

    def add(code: int, value: Value) -> None:
        if isinstance(value, tuple) and len(value) == 2:
            codes.extend((ABSENT if value[0] is None else table.code(value[0]), table.code(value[1])))
        else:
            codes.extend((ABSENT, code))

    if isinstance(table, NativeTable):
        size = len(table.texts)
        for code, value in [*table.given.items()]:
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
        return _QUESTION if value[1] is None else _PAIR
    return _YES_OR_NO if isinstance(value, bool) else _OTHER
