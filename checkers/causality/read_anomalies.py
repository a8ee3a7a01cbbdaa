"""Explanations of read anomalies: reads that are invalid in every order of the operations."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Any, Final, TypeAlias

import numpy as np

from ...histories.event import Operation
from ...histories.values import identity, to_json
from ..reads_from.explain import attach_history
from ..reads_from.relation import INITIAL, ReadAnomaly, ReadAnomalyKind, ReadsFrom
from ..verdict import Anomaly

_Explanation: TypeAlias = tuple[tuple[Operation, ...], tuple[str, ...]]

KINDS: Final[Mapping[ReadAnomalyKind, str]] = {
    "thin-air": "thin-air-read",
    "aborted": "G1a",
    "intermediate": "G1b",
    "internal": "internal-read",
    "future": "own-future-read",
}
"""The reported anomaly kind for each kind of read anomaly."""


def find_read_anomaly(relation: ReadsFrom, *, ignore: Collection[ReadAnomalyKind] = ()) -> Anomaly | None:
    """Return the first read anomaly whose kind is not in `ignore`, or None.

    A read anomaly refutes every model that constrains what reads return. It involves no cycle and so has no graph. Its
    history contains the operations of the explanation and the writes that they read from.
    """
    candidates = [read for read in relation.read_anomalies if read.kind not in ignore]
    if not candidates:
        return None
    read = min(candidates, key=lambda each: (int(relation.numbers[each.reader]), tuple(KINDS).index(each.kind)))
    operations, lines = _explain(relation, read)
    return attach_history(relation, Anomaly(KINDS[read.kind], lines, operations))


def _explain(relation: ReadsFrom, read: ReadAnomaly) -> _Explanation:
    reader, writer, what = relation.operation(read.reader), read.writer, _format_value(read)
    if read.kind == "thin-air":
        return _explain_thin_air(relation, read)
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


def _explain_thin_air(relation: ReadsFrom, read: ReadAnomaly) -> _Explanation:
    reader = relation.operation(read.reader)
    initial_values = [value for key, value in relation.initial_values if identity(key) == identity(read.key)]
    lines = (f"{reader} read {_format_value(read)}", "No operation in this history wrote that value")
    if not initial_values:
        initial = () if read.key is None else (" of that key",)
        return (reader,), (*lines, "".join(("It is not the initial value", *initial)))
    first = relation.operation(_first_initial_reader(relation, read))
    return (first, reader), (
        *lines,
        f"The initial value must be {to_json(initial_values[0])}, because {first} read it and no operation wrote it",
    )


def _first_initial_reader(relation: ReadsFrom, read: ReadAnomaly) -> int:
    """Return the first transaction that read the assumed initial value of the key."""
    keys = [number for number, key in enumerate(relation.keys) if identity(key) == identity(read.key)]
    is_initial_read = (relation.reads[:, 2] == INITIAL) & np.isin(relation.reads[:, 1], keys)
    return int(relation.reads[is_initial_read, 0].min())


def _wrote_before(reader: Operation, read: ReadAnomaly) -> bool:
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


def _format_value(read: ReadAnomaly) -> str:
    value = to_json(read.value)
    return value if read.key is None else f"{value} of key {to_json(read.key)}"
