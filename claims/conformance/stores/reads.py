"""Checkers for what the reads of a key-value store return. They need no notes."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterator, Sequence
from itertools import groupby

from ....checkers.runs.timeline import FOREVER, Timeline
from ....checkers.verdict import Anomaly, Verdict, conclude
from ....histories.event import Kind, Operation
from ....histories.evidence import Evidence
from ....histories.values import to_json
from .operations import LOCAL_READ, READS, Writes, acknowledged_at, call, successful, written_value
lazy from ....checkers.grouping import group_by
lazy from ...cited_operations import anomaly_from_operations


def _result(read: Operation) -> str:
    return to_json(read.result)


def check_valid_reads(evidence: Evidence) -> Verdict:
    """Check that each value read comes from a write of that key that did not fail definitely."""
    writes = Writes(evidence.history)
    reads = [read for read in successful(evidence.history, READS) if read.result is not None]
    anomaly = next(filter(None, (_find_invalid(read, writes.sources(read)) for read in reads)), None)
    return conclude(
        anomaly, vacuous="" if reads else "no read returned a value", checker="valid-reads", operations=len(reads)
    )


def _find_invalid(read: Operation, sources: Sequence[Operation]) -> Anomaly | None:
    if any(source.outcome is not Kind.FAIL for source in sources):
        return None
    if not sources:
        headline = f"{call(read)} returned {_result(read)}, which no operation had written to that key."
        return anomaly_from_operations("unwritten-value", headline, [read])
    return anomaly_from_operations(
        "failed-write-visible",
        f"{call(sources[0])} failed with a definite error, but {call(read)} returned its value.",
        [sources[0], read],
        "If a write may still take effect, reply with an indefinite error such as Error.TIMEOUT, or do not reply.",
    )


def check_fresh_reads(evidence: Evidence) -> Verdict:
    """Check that no read returns a value that was overwritten before the read began.

    A write is overwritten by an acknowledged write that began after it was acknowledged. Concurrent writes may take
    effect in either order, and a write that was not acknowledged at any later time. This is the weakest regular
    register for several writers (Shao, Welch, Pierce and Lee, "Multiwriter Consistency Conditions for Shared Memory
    Registers", 2011). Takes O(n log n) time, plus the number of deletes of its key for each read of null.
    """
    return _check_fresh(evidence, successful(evidence.history, {"get"}), "stale-read")


def check_durable_writes(evidence: Evidence) -> Verdict:
    """Check that the reads of the final phase miss no acknowledged write, as `check_fresh_reads` defines it.

    A write is also lost if a final read returns a value that no write explains, such as a corrupted one.
    """
    final_ns = Timeline(evidence).begin_ns("final")
    gets = successful(evidence.history, {"get"})
    reads = [read for read in gets if final_ns is not None and (read.invoked_ns or 0) >= final_ns]
    return _check_fresh(evidence, reads, "lost-write", requires_source=True)


def _check_fresh(
    evidence: Evidence, reads: Sequence[Operation], kind: str, *, requires_source: bool = False
) -> Verdict:
    writes = Writes(evidence.history)
    pairs = [(read, write) for read in reads if (write := writes.latest_before(read.key, read.began))]
    anomaly = None
    for read, write in pairs:
        if writes.misses(read, write):
            result = f"the older {_result(read)}"
        elif requires_source and not writes.explains(read):
            result = f"{_result(read)}, which no write explains"
        else:
            continue
        headline = f"{call(write)} was acknowledged, but a later {call(read)} returned {result}."
        shown = [*writes.sources(read)[-1:], write, read]
        anomaly = anomaly_from_operations(kind, headline, shown, *_describe_restarts(write, read, evidence))
        break
    vacuous = "" if pairs else "no read followed an acknowledged write"
    return conclude(anomaly, vacuous=vacuous, checker=f"no-{kind}", operations=len(pairs))


def _describe_restarts(write: Operation, read: Operation, evidence: Evidence) -> list[str]:
    begin_ns, end_ns = write.completed_ns or 0, read.invoked_ns or 0
    nodes = sorted({note.node for note in evidence.trace.of_kind("restart") if begin_ns <= note.time <= end_ns})
    return [f"In between, {', '.join(nodes)} restarted."] if nodes else []


def check_prefix_reads(evidence: Evidence) -> Verdict:
    """Check that the local reads of each node show a growing prefix of one order of all writes.

    Once a node has shown an acknowledged write, it must not miss that write or any write that was acknowledged before
    that one began, on any key. Nor may it return to a value that it has replaced. A node may fall back when it restarts,
    and may roll back writes that were not acknowledged. Takes quadratic time in the reads of one incarnation.
    A read shows a write only if no other write of the key has its value.
    """
    writes, checked, anomaly = Writes(evidence.history), 0, None
    for reads in _by_incarnation(evidence):
        shown = [
            (read, sources[0])
            for read in reads
            if read.result is not None and (sources := writes.sources(read)) and acknowledged_at(sources[0]) < FOREVER
            if writes.is_unique(read.key, written_value(sources[0]))
        ]
        for read in reads:
            earlier = [pair for pair in shown if pair[0].precedes(read)]
            checked += bool(earlier)
            anomaly = anomaly or _find_gap(read, earlier, writes) or _find_return(read, earlier)
    vacuous = "" if checked else "no node served a local read after it had shown a write"
    return conclude(anomaly, vacuous=vacuous, checker="prefix-reads", operations=checked)


def _by_incarnation(evidence: Evidence) -> Iterator[list[Operation]]:
    """Yield the local reads that each incarnation of each node certainly served."""
    crashes = group_by(evidence.trace.of_kind("crash"), lambda note: note.node)
    for node, reads in group_by(successful(evidence.history, {LOCAL_READ}), lambda read: read.node).items():
        times = [note.time for note in crashes.get(node or "", ())]
        spans = [
            (bisect_left(times, read.invoked_ns or 0), bisect_left(times, (read.completed_ns or 0) + 1), read)
            for read in reads
        ]
        for _, group in groupby((span for span in spans if span[0] == span[1]), lambda span: span[0]):
            yield [span[2] for span in group]


def _find_gap(read: Operation, earlier: Sequence[tuple[Operation, Operation]], writes: Writes) -> Anomaly | None:
    for earlier_read, shown in earlier:
        required = shown if shown.key == read.key else writes.latest_before(read.key, shown.began)
        if required is not None and writes.misses(read, required):
            operations = [*writes.sources(read)[-1:], required, shown, earlier_read, read]
            if required is shown:
                headline = f"{read.node} showed {call(shown)}, and later the older value {_result(read)}."
                return anomaly_from_operations("goes-back", headline, operations)
            headline = f"{read.node} showed {call(shown)}, and later lacked {call(required)}, which came before it."
            return anomaly_from_operations("gap", headline, operations)
    return None


def _find_return(read: Operation, earlier: Sequence[tuple[Operation, Operation]]) -> Anomaly | None:
    """Find a value that the node showed, replaced and showed again. This needs no real-time order of the writes."""
    same_key = [each for each, _ in earlier if each.key == read.key]
    first = min((each for each in same_key if each.result == read.result), key=acknowledged_at, default=None)
    between = next((each for each in same_key if first and each.result != read.result and first.precedes(each)), None)
    if first is None or between is None:
        return None
    headline = f"{read.node} showed {_result(read)}, then {_result(between)}, and then {_result(read)} again."
    return anomaly_from_operations("goes-back", headline, [first, between, read])
