"""Explanations and dependency graphs for stale reads."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from itertools import permutations
from typing import Final, Literal, TypeAlias

import numpy as np

from ...histories.event import Operation
from ..abbreviation import abbreviate
from ..graphs import Edge
from ..reads_from.explain_listing import Listing, format_request
from ..reads_from.relation import INITIAL, Numbers, ReadsFrom
from ..runs.notes import milliseconds
from ..verdict import Anomaly
from .measure import LowerBoundProof, external_value
from .registers import Clusters, Spans
from .witness import access_of

BoundKind: TypeAlias = Literal["k", "delta", "t"]

EXPLAIN_WRITES_MAX: Final = 5
"""Maximum number of writes for which an explanation lists every order."""


@dataclass
class ExplanationBuilder:
    """Collects the sentences, edges and operations of an explanation. The operations are numbered at the end."""

    relation: ReadsFrom
    sentences: list[tuple[str | Operation, ...]] = field(default_factory=list)
    edges: list[Edge] = field(default_factory=list)
    operations: list[Operation] = field(default_factory=list)

    def add(self, *parts: str | Operation) -> None:
        """Add a sentence. Each operation in it is listed, and named by its number."""
        self.sentences.append(parts)
        self.operations += [part for part in parts if isinstance(part, Operation)]

    def anomaly(self, kind: str, summary: str) -> Anomaly:
        listing = Listing(self.relation, self.operations)
        lines = [
            "".join(part if isinstance(part, str) else listing.name(part.invocation) for part in parts)
            for parts in self.sentences
        ]
        return listing.anomaly(kind, summary, lines, self.edges)


def _explain_promotion(builder: ExplanationBuilder, relation: ReadsFrom, transaction: int) -> None:
    """Explain why an indeterminate transaction took effect: a completed one read from it, directly or transitively."""
    source_of: dict[int, int] = {transaction: transaction}
    reached = [transaction]
    for each in reached:
        if relation.is_definite[each]:
            while each != transaction:
                read, source = relation.operation(each), relation.operation(source_of[each])
                builder.add(source, " took effect, because ", read, " read its value")
                each = source_of[each]  # noqa: PLW2901  # walk the path backward
            return
        for reader in relation.reads[relation.reads[:, 2] == each, 0].tolist():
            if reader not in source_of:
                source_of[reader] = each
                reached.append(reader)


def explain_future_read(relation: ReadsFrom, reader: int, writer: int) -> Anomaly:
    """Explain a read that completed before its write was invoked."""
    builder, read, write = ExplanationBuilder(relation), relation.operation(reader), relation.operation(writer)
    builder.add(read, " returned the value that ", write, " wrote, but completed before ", write, " was invoked")
    _explain_promotion(builder, relation, reader)
    builder.edges += [
        Edge(write.invocation, read.invocation, "wr", "was read"),
        Edge(read.invocation, write.invocation, "rb", "completed before the other was invoked"),
    ]
    return builder.anomaly(
        "future-read", f"{format_request(read)} returned a value from the future: {format_request(write)} began later."
    )


def explain_stale_read(relation: ReadsFrom, reader: int, source: int, overwriter: int) -> Anomaly:
    """Explain a read of a value that was overwritten before the read was invoked."""
    builder, read, later = ExplanationBuilder(relation), relation.operation(reader), relation.operation(overwriter)
    if source == INITIAL:
        builder.add(read, " returned the initial value")
        first = INITIAL
    else:
        write = relation.operation(source)
        builder.add(read, " returned the value that ", write, " wrote")
        builder.add(write, " completed before ", later, " was invoked")
        first = write.invocation
        builder.edges.append(Edge(first, later.invocation, "rb", "completed before the other was invoked"))
    builder.add(later, " completed before ", read, " was invoked")
    _explain_promotion(builder, relation, reader)
    builder.edges += [
        Edge(later.invocation, read.invocation, "rb", "completed before the other was invoked"),
        Edge(read.invocation, later.invocation, "rw", "returned the value that the other overwrote"),
        Edge(first, read.invocation, "wr", "was read"),
    ]
    value = "the initial value" if source == INITIAL else "an overwritten value"
    return builder.anomaly(
        "stale-read", f"{format_request(read)} returned {value} after {format_request(later)} had completed."
    )


@dataclass(frozen=True, eq=False)
class ZoneOverlap:
    """Explains two clusters that must each precede the other, despite the bound.

    Attributes:
        relation: The reads-from relation of the history.
        spans: The transactions' intervals.
        proof: The two clusters.
        measure: The kind of bound.
        bound: How much earlier reads may start, in nanoseconds; 0 for k.
    """

    relation: ReadsFrom
    spans: Spans
    proof: LowerBoundProof
    measure: BoundKind
    bound: int

    def anomaly(self) -> Anomaly:
        """Return the anomaly, which explains both constraints and their contradiction."""
        one, other = self.proof.clusters
        builder = ExplanationBuilder(self.relation)
        kinds = {self._before(builder, one, other), self._before(builder, other, one)}
        builder.add("These two orders contradict each other")
        values = " and ".join(_name(self.relation, int(self.proof.register.write[each])) for each in (one, other))
        tolerance = "" if self.measure == "k" else f", even if reads may be {milliseconds(self.bound)} out of date"
        summary = f"Neither order of {values} explains the reads{tolerance}."
        if self.measure != "t":
            return builder.anomaly("zone-overlap", summary)
        order = ("overwritten-initial-read", "overwritten-read", "cyclic-arbitration")
        return builder.anomaly(next(kind for kind in order if kind in kinds), summary)

    def _before(self, builder: ExplanationBuilder, one: int, other: int) -> str:
        """Explain why cluster `one` precedes `other`, and return the anomaly kind for t-visibility."""
        register = self.proof.register
        first, second = int(register.write[one]), int(register.write[other])
        conclusion = (*self._value(first), " comes before ", *self._value(second))
        if first == INITIAL:
            builder.add(*conclusion)
            builder.edges.append(Edge(INITIAL, self._node(second), "conflict", "is the initial value"))
            return "overwritten-initial-read"
        end = int((register.ended if self.measure == "t" else register.first_end)[one])
        is_write = end < int(register.began[other])
        earlier = first if register.ended[one] == end else self._read(one, self.spans.ended, end)
        later = second if is_write else self._read(other, self.spans.began, int(register.last_read[other]))
        how = "completed before"
        if self.measure != "k" and not is_write:
            how = f"completed {milliseconds(int(self.spans.began[later]) - end)} (more than {milliseconds(self.bound)}) before"
        before, after = self.relation.operation(earlier), self.relation.operation(later)
        builder.add(before, f" {how} ", after, " was invoked, so ", *conclusion)
        builder.edges.append(Edge(before.invocation, after.invocation, "rb", f"{how} the other was invoked"))
        if earlier != first:
            builder.edges.append(Edge(self._node(first), before.invocation, "wr", "was read"))
        if later != second:
            builder.edges.append(Edge(after.invocation, self._node(second), "conflict", "returned this write's value"))
        return "overwritten-read" if is_write else "cyclic-arbitration"

    def _read(self, cluster: int, moments: Numbers, moment: int) -> int:
        """Return the read in a cluster whose entry in `moments` equals `moment`."""
        register, (reader, key, source) = self.proof.register, self.relation.reads.T
        is_match = (key == register.key[cluster]) & (source == register.write[cluster]) & (moments[reader] == moment)
        return int(reader[is_match][0])

    def _node(self, transaction: int) -> int:
        """Return a transaction's graph vertex: its invocation index, or a negative number if it has none."""
        is_recorded = transaction != INITIAL and self.relation.numbers[transaction] >= 0
        return self.relation.operation(transaction).invocation if is_recorded else min(INITIAL, -1 - transaction)

    def _value(self, transaction: int) -> tuple[str | Operation, ...]:
        if transaction == INITIAL or self.relation.numbers[transaction] < 0:
            return (_name(self.relation, transaction),)
        return "the value of ", self.relation.operation(transaction)


def explain_no_order(relation: ReadsFrom, register: Clusters, k: int) -> Anomaly:
    """Explain a set of clusters that has no k-atomic order."""
    builder = ExplanationBuilder(relation)
    recorded = [relation.operation(number) for number in np.flatnonzero(relation.numbers >= 0).tolist()]
    builder.operations += recorded
    names = [_name(relation, int(write)) for write in register.write]
    orders = list(_orders(register)) if len(register) <= EXPLAIN_WRITES_MAX else []
    for order in orders:
        stale, newer = _find_stale_cluster(register, order, k)
        values = ", ".join(names[each] for each in order)
        newer_values = " and ".join(names[each] for each in newer)
        builder.add(
            f"In the order {values}: a read of {names[stale]} was invoked after operations on the newer {newer_values} completed"
        )
    if orders:
        builder.add(f"So in every order of the values that real time allows, some read returns none of the last {k}")
    for reader, _, source in relation.reads.tolist():
        if source != INITIAL and relation.numbers[source] >= 0:
            ends = relation.operation(source).invocation, relation.operation(reader).invocation
            builder.edges.append(Edge(*ends, "wr", "was read"))
    builder.edges += [
        Edge(before.invocation, after.invocation, "rb", "completed before the other was invoked")
        for before in recorded
        for after in recorded
        if before.precedes(after)
    ]
    return builder.anomaly(
        "zone-overlap", f"No order of these {len(names)} values lets every read return one of the last {k}."
    )


def _name(relation: ReadsFrom, write: int) -> str:
    """Format the value that a transaction wrote."""
    if write == INITIAL:
        return "the initial value"
    if relation.numbers[write] < 0:
        return abbreviate(external_value(relation, write))
    return abbreviate(access_of(relation.operation(write)).written[0])


def _orders(register: Clusters) -> Iterator[tuple[int, ...]]:
    """Yield all orders of the clusters that respect real time. Only practical for a few clusters."""
    for order in permutations(range(len(register))):
        if all(
            register.first_end[after] >= register.began[before]
            for at, before in enumerate(order)
            for after in order[at + 1 :]
        ):
            yield order


def _find_stale_cluster(register: Clusters, order: Sequence[int], k: int) -> tuple[int, tuple[int, ...]]:
    """Return a cluster whose last read is too stale in this order, and the newer clusters that make it so."""
    for at, cluster in enumerate(order):
        newer = tuple(each for each in order[at + k :] if register.first_end[each] < register.last_read[cluster])
        if newer:
            return cluster, newer
    raise AssertionError("this order is k-atomic")
