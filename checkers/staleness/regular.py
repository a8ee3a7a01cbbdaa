"""Interval checks for multi-writer regular and safe registers.

A read may return write w unless it completed before w was invoked, or another write lies entirely between w and the
read. Equivalently, each read has its own order of itself and the writes that respects real time and in which it returns
the last write. In axioms: return-value, rb|w->r in vis and rb|w->w in ar, with a separate ar for each read.

Source: condition MWR-weak of Shao, Pierce and Welch, "Multi-writer Consistency Conditions for Shared Memory Objects"
(2003). With one writer it is Lamport's regular register ("On Interprocess Communication", 1986).

A safe register guarantees the same only for reads that overlap no write. An indeterminate write that was never read may
stay pending forever, so it exempts all reads that complete after its invocation. An indeterminate cas exempts none,
because it may not have written at all.

Precondition: the reads-from relation is known. Cost: O(n log n).
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, Final

import numpy as np
import numpy.typing as npt

from ...histories.columnar.columns import ABSENT, CODES
from ...histories.columnar.pairing import operations
from ...histories.event import Kind
from ...histories.values import Value, identity
from ..reads_from.relation import INITIAL, READS, Numbers, ReadsFrom
from .registers import END, START, Spans

NO_WRITE: Final = -1


@dataclass(frozen=True, eq=False)
class Reads:
    """The real-time classification of each read, in the order of `ReadsFrom.reads`.

    Attributes:
        is_future: Whether the read completed before its write was invoked.
        overwriter: The earliest-completing write that lies entirely between the read's write and the read, or NO_WRITE.
    """

    is_future: npt.NDArray[np.bool_]
    overwriter: Numbers


def classify_reads(relation: ReadsFrom, spans: Spans) -> Reads:
    """Find the future reads and the stale reads. O(n log n)."""
    reader, key, source = relation.reads.T
    is_initial = source == INITIAL
    writers, keys = relation.writes.T
    order = np.argsort(spans.on_axis(keys, spans.began[writers]), kind="stable")
    writers, keys = writers[order], keys[order]
    invoked = spans.on_axis(keys, spans.began[writers])
    ended = np.append(spans.on_axis(keys, spans.ended[writers]), [END])
    earliest = np.minimum.accumulate(ended[::-1])[::-1]
    first_later = np.searchsorted(
        invoked, spans.on_axis(key, np.where(is_initial, START, spans.ended[source])), side="right"
    )
    is_stale = earliest[first_later] < spans.on_axis(key, spans.began[reader])
    earliest_writer = np.minimum.accumulate(np.where(ended == earliest, np.arange(len(ended)), len(ended))[::-1])[::-1]
    return Reads(
        is_future=~is_initial & (spans.ended[reader] < spans.began[source]),
        overwriter=np.append(writers, [NO_WRITE])[np.where(is_stale, earliest_writer[first_later], len(writers))],
    )


def overlaps_a_write(
    relation: ReadsFrom, spans: Spans, names: Sequence[Value], keys: Numbers, readers: Numbers
) -> npt.NDArray[np.bool_]:
    """Return whether each read overlaps a write of another operation. O(n log n).

    The overlapping writes are those invoked before the read completes, minus those completed before it is invoked.

    Args:
        relation: The reads-from relation of the history.
        spans: The transactions' intervals.
        names: The registers of `relation`, optionally followed by others.
        keys: The register index of each read.
        readers: The transaction of each read.
    """
    all_readers = np.append(
        relation.reads[:, 0], np.array([read.reader for read in relation.read_anomalies], dtype=np.int64)
    )
    certain = relation.is_definite[relation.writes[:, 0]] | ~np.isin(relation.writes[:, 0], all_readers)
    writers, written = relation.writes[certain].T
    invoked = np.sort(spans.on_axis(written, spans.began[writers]))
    ended = np.sort(spans.on_axis(written, spans.ended[writers]))
    invoked_count = np.searchsorted(invoked, spans.on_axis(keys, spans.ended[readers]), side="right")
    completed_count = np.searchsorted(ended, spans.on_axis(keys, spans.began[readers]))
    is_own_write = np.isin(readers * len(names) + keys, writers * len(names) + written)
    pending_since = np.append(_pending_since(relation, names), [END])
    overlaps: npt.NDArray[np.bool_] = (invoked_count - completed_count - is_own_write > 0) | (
        pending_since[keys] < spans.ended[readers]
    )
    return overlaps


def _pending_since(relation: ReadsFrom, names: Sequence[Value]) -> Numbers:
    """Return, for each register, the invocation of its first indeterminate write that was never read, or END."""
    pairing, columns = relation.history.pairing, relation.history.columns
    ends = pairing.completion
    unknown = (ends == ABSENT) | (columns.kind[ends] == CODES[Kind.INFO])
    unknown[relation.numbers[relation.numbers >= 0]] = False
    numbers = {identity(name): number for number, name in enumerate(names)}
    since = np.full(len(names), END)
    for operation in operations(columns, pairing.take(unknown)):
        for key in _written(operation.action, operation.key, operation.argument):
            number = numbers.get(identity(key))
            if number is not None:
                since[number] = min(since[number], operation.began)
    return since


def _written(action: str, key: Value, argument: Any) -> list[Value]:
    """Return the keys that an operation writes unconditionally."""
    if action != "txn":
        return [] if action in READS or action == "cas" else [key]
    return [step[1] for step in argument if step[0] in {"w", ":w"}] if isinstance(argument, tuple) else []
