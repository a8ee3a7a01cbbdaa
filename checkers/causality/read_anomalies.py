"""Explanations of read anomalies: reads that are invalid in every order of the operations."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Any, Final

import numpy as np

from ...histories.event import Operation
from ...histories.values import identity
from ..abbreviation import abbreviate
from ..reads_from.explain import attach_history
from ..reads_from.explain_listing import Listing, format_request
from ..reads_from.relation import INITIAL, ReadAnomaly, ReadAnomalyKind, ReadsFrom
from ..verdict import Anomaly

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
    return attach_history(relation, _explain(relation, read))


def _explain(relation: ReadsFrom, read: ReadAnomaly) -> Anomaly:
    reader, writer = relation.operation(read.reader), read.writer
    opening = f"{format_request(reader)} read {_format_value(read)}"
    if read.kind == "thin-air":
        return _explain_thin_air(relation, read, f"{opening}, which no operation in this history wrote.")
    assert writer is not None, f"a read anomaly of kind {read.kind} has a writer"
    listing = Listing(relation, (writer, reader) if read.kind in {"aborted", "intermediate"} else (reader,))
    match read.kind:
        case "aborted":
            summary = f"{opening}, which only a failed operation wrote."
            why = f"{listing.name(writer.invocation)} failed, so it had no effect"
        case "intermediate":
            summary = f"{opening}, an intermediate value of another transaction."
            why = f"{listing.name(writer.invocation)} wrote that value and then overwrote it"
        case "future":
            summary = f"{opening} before it wrote that value."
            why = "The only write of that value comes later in the same transaction"
        case "internal" if _wrote_before(reader, read):
            summary = f"{opening}, which contradicts its own write."
            why = "It had written a different value to that key, and a transaction must read its own writes"
        case "internal":
            summary = f"{opening}, which contradicts its own earlier read."
            why = "It had read a different value of that key, and reads within a transaction must be repeatable"
    return listing.anomaly(KINDS[read.kind], summary, [why])


def _explain_thin_air(relation: ReadsFrom, read: ReadAnomaly, summary: str) -> Anomaly:
    reader, kind = relation.operation(read.reader), KINDS[read.kind]
    initial_values = [value for key, value in relation.initial_values if identity(key) == identity(read.key)]
    if not initial_values:
        why = f"It is not the initial value{'' if read.key is None else ' of that key'}"
        return Listing(relation, (reader,)).anomaly(kind, summary, [why])
    first = relation.operation(_first_initial_reader(relation, read))
    listing = Listing(relation, (first, reader))
    why = f"The initial value must be {abbreviate(initial_values[0])}, because {listing.name(first.invocation)} read it and no operation wrote it"
    return listing.anomaly(kind, summary, [why])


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
    value = abbreviate(read.value)
    return value if read.key is None else f"{value} of key {abbreviate(read.key)}"
