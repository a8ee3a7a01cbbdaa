"""Shared helpers of the reads-from checkers: verdict metadata, counterexample shrinking and explanations."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from dataclasses import replace
from typing import Any, NamedTuple, TypeAlias

import numpy as np

from ...histories.columnar.columns import ABSENT
from ...histories.event import Operation
from ...histories.history import History
from ...histories.values import Value, to_json
from ..graphs import Edge
from ..verdict import Anomaly, Undecided, undecided_on
from .explain_listing import Listing, format_request
from .relation import INITIAL, OUTSIDE, NotApplicable, ReadsFrom, operations_at, restrict

AnomalyFinder: TypeAlias = Callable[[ReadsFrom], Anomaly | None]
"""A deterministic function that returns an anomaly of a history, or None."""


def verdict_metadata(relation: ReadsFrom, *, checker: str, consistency: str, method: str) -> dict[str, Any]:
    """Return the keyword arguments common to all verdicts on a history.

    `operations` counts the operations known to have taken effect, and `evidence` counts what was checked.
    """
    is_recorded = relation.numbers >= 0
    promoted = int(np.count_nonzero(is_recorded & ~relation.is_definite))
    evidence = {
        "sessions": int(np.count_nonzero(np.bincount(relation.session[is_recorded]))),
        "keys": len(relation.keys),
        "reads": len(relation.reads) + len(relation.read_anomalies),
        "writes": int(np.count_nonzero(is_recorded[relation.writes[:, 0]])),
    }
    return {
        "checker": checker,
        "consistency": consistency,
        "method": method,
        "operations": int(np.count_nonzero(is_recorded)),
        "evidence": evidence | ({"promoted": promoted} if promoted else {}),
        "notes": (*relation.history.remarks, *assumption_notes(relation)),
    }


def assumption_notes(relation: ReadsFrom) -> tuple[str, ...]:
    """Return notes on the assumptions about values that no operation wrote."""
    return format_assumptions(relation.initial_values, int(np.count_nonzero(relation.numbers < 0)))


def format_assumptions(initial_values: Sequence[tuple[Value, Value]], external_count: int) -> tuple[str, ...]:
    """Return notes on the assumed initial values and on the number of externally written values."""
    phrases = [
        f"the initial value{'' if key is None else f' of key {to_json(key)}'} is assumed to be {to_json(value)}"
        for key, value in initial_values[:3]
    ]
    more = len(initial_values) - len(phrases)
    initial = ("; ".join([*phrases, *([f"likewise for {more} more keys"] if more else [])]),) if phrases else ()
    external = (
        (f"{external_count} of the values read are assumed to come from external writes",) if external_count else ()
    )
    return (*initial, *external)


def not_applicable(problem: NotApplicable, history: History, **about: str) -> Undecided:
    """Return the verdict for a history without a reads-from relation, naming the operations responsible."""
    listed = "".join(f"\n  {operation}" for operation in problem.operations)
    return undecided_on(history, f"not applicable: {problem}{listed}", **about)


def minimal_anomaly(relation: ReadsFrom, involved: Iterable[int], find: AnomalyFinder) -> Anomaly:
    """Shrink an anomaly until removing any one operation loses an anomaly of that kind.

    Every candidate subhistory is closed under reads-from, so shrinking creates no thin-air reads. The result is the
    anomaly of the final subhistory, with that subhistory as its `history`.

    Args:
        relation: A history that has the anomaly.
        involved: Transactions that suffice to exhibit it. External writes are ignored.
        find: Finds the anomaly in a history.
    """
    parts = Subhistories(relation)
    chosen = frozenset(parts.invocations[each] for each in involved) - {OUTSIDE}
    anomaly = parts.find_in(parts.closure(chosen), find)
    if anomaly is None:
        anomaly = find(relation)
        chosen = frozenset(parts.invocations) - {OUTSIDE}
    if anomaly is None:
        raise ValueError("cannot shrink a history that has no anomaly")
    smallest, candidates = anomaly, parts.smaller_candidates(chosen)
    while (part := next(candidates, None)) is not None:
        candidate = parts.find_in(parts.closure(part), find)
        if candidate is not None and candidate.kind == smallest.kind:
            chosen, smallest, candidates = part, candidate, parts.smaller_candidates(part)
    return replace(smallest, history=parts.history(parts.closure(chosen)))


def attach_history(relation: ReadsFrom, anomaly: Anomaly) -> Anomaly:
    """Attach a history of the anomaly's operations, closed under reads-from."""
    parts = Subhistories(relation)
    return replace(anomaly, history=parts.history(parts.closure([each.invocation for each in anomaly.operations])))


class Subhistories:
    """Subhistories that are closed under reads-from. Operations are identified by invocation index."""

    def __init__(self, relation: ReadsFrom) -> None:
        self._traced = relation
        self.invocations: list[int] = relation.invocations.tolist()
        self._rows = {invocation: row for row, invocation in enumerate(self.invocations)}
        self._sources: dict[int, set[int]] = {}
        for reader, _, source in relation.reads.tolist():
            if source != INITIAL and self.invocations[source] != OUTSIDE:
                self._sources.setdefault(self.invocations[reader], set()).add(self.invocations[source])
        for read in relation.read_anomalies:
            if read.writer is not None:
                self._sources.setdefault(self.invocations[read.reader], set()).add(read.writer.invocation)

    def closure(self, chosen: Collection[int]) -> frozenset[int]:
        """Return the closure of `chosen` under reads-from."""
        stack, closure = list(chosen), set(chosen)
        while stack:
            new = self._sources.get(stack.pop(), set()) - closure
            closure |= new
            stack += new
        return frozenset(closure)

    def smaller_candidates(self, chosen: Collection[int]) -> Iterator[frozenset[int]]:
        """Yield smaller candidates: each drops one operation, first with and then without the writes only it read."""
        whole = self.closure(chosen)
        for each in sorted(chosen):
            rest = frozenset(chosen) - {each}
            for part in (rest, rest | self._sources.get(each, set())):
                if self.closure(part) < whole:
                    yield part

    def history(self, chosen: Collection[int]) -> History:
        history = self._traced.history
        pairing = history.pairing
        is_chosen = np.isin(history.columns.index[pairing.invocation], list(chosen))
        rows = np.concatenate((pairing.invocation[is_chosen], pairing.completion[is_chosen]))
        return history.at_rows(rows[rows != ABSENT].tolist())

    def find_in(self, chosen: Collection[int], find: AnomalyFinder) -> Anomaly | None:
        """Return the anomaly of a subhistory, or None if it has none or lacks a write that it reads from."""
        rows = [self._rows[each] for each in chosen if each in self._rows]  # failed operations have no row
        part = restrict(self._traced, np.array(rows, dtype=np.int64))
        return None if part is None else find(part)


def operations_of(relation: ReadsFrom, transactions: Iterable[int]) -> tuple[Operation, ...]:
    """Return the operations of these transactions in invocation order, omitting external writes."""
    numbers = relation.numbers[sorted({*transactions})]
    return operations_at(relation.history, numbers[numbers >= 0])


class Hop(NamedTuple):
    """An ordering edge between two transactions. Consecutive session or real-time edges are merged.

    Attributes:
        kind: The kind of edge: so, wr, rw, rb, conflict (ordered before the write that a read returned), or a session
            guarantee.
        read: The index in `ReadsFrom.reads` of the read that induces the edge, or -1.
        support: For a conflict, the causal path from the conflicting write to the reader.
    """

    before: int
    after: int
    kind: str
    read: int = -1
    support: tuple[Hop, ...] = ()


def rows_of(relation: ReadsFrom, hops: Sequence[Hop], read: int = -1) -> list[int]:
    """Return the transactions that the edges, their reads and the additional `read` involve."""
    reads = [each for each in (read, *(hop.read for hop in hops)) if each >= 0]
    ends = {row for hop in hops for row in (hop.before, hop.after)}
    return sorted(ends.union(*relation.reads[reads][:, (0, 2)].tolist()) - {INITIAL})


class Explainer:
    """Formats the transactions `rows`, their keys and their sessions. An operation is named by its number in the table."""

    def __init__(self, relation: ReadsFrom, rows: Sequence[int]) -> None:
        self.relation, self._rows = relation, rows
        self._listing = Listing(relation, operations_of(relation, rows))

    def node(self, row: int) -> Any:
        """Return the graph vertex of a transaction: its invocation index, or a label for an external write."""
        if self.relation.numbers[row] < 0:
            return f"outside {row - int((self.relation.numbers >= 0).sum()) + 1}"
        return int(self.relation.invocations[row])

    def name(self, row: int) -> str:
        node = self.node(row)
        return f"an external write ({node})" if isinstance(node, str) else self._listing.name(node)

    def request(self, row: int) -> str:
        """Describe a transaction without its number."""
        return "an external write" if self.relation.numbers[row] < 0 else format_request(self.relation.operation(row))

    def outcome(self, read: int) -> str:
        """Describe a read and the write that it returned, without their numbers."""
        reader, _, source = self.relation.reads[read].tolist()
        value = "the initial value" if source == INITIAL else f"the value of {self.request(source)}"
        return f"{self.request(reader)} returned {value}"

    def last_with_read(self, hops: Iterable[Hop], kinds: Collection[str]) -> Hop | None:
        """Return the edge of one of these kinds whose read was invoked last, or None."""
        candidates = (hop for hop in hops if hop.kind in kinds and hop.read >= 0)
        return max(candidates, key=lambda hop: int(self.relation.reads[hop.read, 0]), default=None)

    def key(self, read: int) -> str:
        """Return ` of key "x"` for a read, or an empty string if the history has no keys."""
        key = self.relation.keys[int(self.relation.reads[read, 1])]
        return "" if key is None else f" of key {to_json(key)}"

    def session(self, row: int) -> str:
        return to_json(self.relation.sessions[int(self.relation.session[row])])

    def follows(self, before: int, after: int) -> str:
        """Describe a session-order edge."""
        return f"{self.name(after)} comes after {self.name(before)} in session {self.session(after)}"

    def returned(self, before: int, after: int, read: int) -> str:
        """Describe a reads-from edge."""
        return f"{self.name(after)} read the value{self.key(read)} that {self.name(before)} wrote"

    def anomaly(self, kind: str, summary: str, lines: Iterable[str], hops: Iterable[tuple[Hop, str]] | None) -> Anomaly:
        """Build an anomaly from its first sentence, the lines that follow the table, and its edges with their reasons."""
        relation = self.relation
        pending = (row for row in self._rows if relation.numbers[row] >= 0 and not relation.is_definite[row])
        promotions = [
            f"{self.name(row)} is indeterminate, but it took effect because its value was read" for row in pending
        ]
        edges = (
            None if hops is None else [Edge(self.node(h.before), self.node(h.after), h.kind, why) for h, why in hops]
        )
        return self._listing.anomaly(kind, summary, (*promotions, *lines), edges)
