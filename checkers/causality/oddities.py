"""Explanations of read anomalies: reads that are invalid in every order of the operations."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Any, Final, TypeAlias

import numpy as np

from ...histories.event import Operation
from ...histories.values import identity, to_json
from ..reads_from.reading import with_its_history
from ..reads_from.traced import INITIAL, Oddity, OddKind, ReadsFrom
from ..verdict import Anomaly

_Told: TypeAlias = tuple[tuple[Operation, ...], tuple[str, ...]]

KINDS: Final[Mapping[OddKind, str]] = {
    "thin-air": "thin-air-read",
    "aborted": "G1a",
    "intermediate": "G1b",
    "internal": "internal-read",
    "future": "own-future-read",
}
"""The reported anomaly kind for each kind of read anomaly."""


def odd(traced: ReadsFrom, *, but: Collection[OddKind] = ()) -> Anomaly | None:
    """Return the first read anomaly whose kind is not in `but`, or None.

    A read anomaly refutes every model that constrains what reads return. It involves no cycle and so has no graph. Its
    history contains the operations of the explanation and the writes that they read from.
    """
    candidates = [read for read in traced.oddities if read.kind not in but]
    if not candidates:
        return None
    read = min(candidates, key=lambda each: (int(traced.numbers[each.reader]), tuple(KINDS).index(each.kind)))
    operations, lines = _told(traced, read)
    return with_its_history(traced, Anomaly(KINDS[read.kind], lines, operations))


def _told(traced: ReadsFrom, read: Oddity) -> _Told:
    reader, writer, what = traced.operation(read.reader), read.writer, _what(read)
    if read.kind == "thin-air":
        return _thin_air(traced, read)
    assert writer is not None, f"a read anomaly of kind {read.kind} has a writer"
    match read.kind:
        case "aborted":
            failed = f"{writer} failed, so it had no effect"
            return (writer, reader), (failed, f"{reader} read {what}, which only the failed operation wrote")
        case "intermediate":
            overwrote = f"{writer} wrote {what} and then overwrote it"
            return (writer, reader), (overwrote, f"{reader} read that intermediate value")
        case "future":
            why = "The only write of that value comes later in the same transaction"
        case "internal" if _wrote_before(reader, read):
            why = "It had written a different value to that key, and a transaction must read its own writes"
        case "internal":
            why = "It had read a different value of that key, and reads within a transaction must be repeatable"
    return (reader,), (f"{reader} read {what}", why)


def _thin_air(traced: ReadsFrom, read: Oddity) -> _Told:
    reader = traced.operation(read.reader)
    began = [value for key, value in traced.started_as if identity(key) == identity(read.key)]
    lines = (f"{reader} read {_what(read)}", "No operation in this history wrote that value")
    if not began:
        initial = () if read.key is None else (" of that key",)
        return (reader,), (*lines, "".join(("It is not the initial value", *initial)))
    first = traced.operation(_first_of_initial(traced, read))
    return (first, reader), (
        *lines,
        f"The initial value must be {to_json(began[0])}, because {first} read it and no operation wrote it",
    )


def _first_of_initial(traced: ReadsFrom, read: Oddity) -> int:
    """Return the first transaction that read the assumed initial value of the key."""
    keys = [number for number, key in enumerate(traced.keys) if identity(key) == identity(read.key)]
    is_such = (traced.reads[:, 2] == INITIAL) & np.isin(traced.reads[:, 1], keys)
    return int(traced.reads[is_such, 0].min())


def _wrote_before(reader: Operation, read: Oddity) -> bool:
    """Return whether the transaction had written a different value to the key before the anomalous read."""
    steps: Any = reader.result
    written = identity(read.value)
    for kind, key, value in steps:
        if identity(key) == identity(read.key):
            if kind in {"w", ":w"}:
                written = identity(value)
            elif identity(value) == identity(read.value) != written:
                return True
    return False


def _what(read: Oddity) -> str:
    value = to_json(read.value)
    return value if read.key is None else f"{value} of key {to_json(read.key)}"
