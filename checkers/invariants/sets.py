"""Invariants of grow-only sets: added elements persist, and reads return only elements that were added."""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, ClassVar, NamedTuple

from ...histories.event import Kind, Operation
from ...histories.history import History
from ...histories.values import identity, to_json
from ..convergence.collection import CollectionRead, elements_of, format_elements
from ..grouping import by_key, element_of, group_by
from ..verdict import Anomaly
from .invariant import (
    QUOTED_MAX,
    Invariant,
    ScanResult,
    completed,
    completion_position,
    endpoints,
    failed_attempts,
    key_suffix,
    not_failed,
)


@dataclass(frozen=True, kw_only=True)
class SetInvariant(Invariant):
    """The base class of set checkers.

    Attributes:
        adds: The actions that add their argument.
        read: The action that returns the whole set.
    """

    adds: tuple[str, ...] = ("add",)
    read: str = "read"

    requires: ClassVar[str] = "completed read"

    def _sets(self, history: History) -> Iterator[_Set]:
        """Yield each set that was read, with its reads in invocation order."""
        reads: dict[Hashable, list[CollectionRead]] = {}
        for operation in completed(history, self.read):
            if operation.result is not None or history.header.nil_read == "absent":
                reads.setdefault(identity(operation.key), []).append(
                    CollectionRead(operation, elements_of(operation, history))
                )
        adds = by_key(not_failed(history, self.adds))
        header_initial = history.header.initial
        initial = (
            frozenset(identity(element) for element in header_initial)
            if isinstance(header_initial, tuple)
            else frozenset()
        )
        for key, key_reads in reads.items():
            yield _Set(initial, adds.get(key, []), key_reads)

    def sources(self, history: History, operations: Sequence[Operation]) -> Iterable[Operation]:
        """Return the adds of the elements that the reads among `operations` returned."""
        reads = [each for each in operations if each.action == self.read and each.outcome is Kind.OK]
        returned = {
            (identity(each.key), element) for each in reads for element in map(identity, elements_of(each, history))
        }
        return [each for each in history.operations if each.action in self.adds and element_of(each) in returned]

    def _find_unexpected(self, observed: _Set, history: History) -> Anomaly | None:
        """Return an anomaly for a read that returned an element before any add of it that may have taken effect began."""
        by_invocation = {read.operation.invocation: read for read in observed.reads}
        invoked_adds = set(observed.initial)
        for is_invocation, operation in endpoints([*observed.adds, *(read.operation for read in observed.reads)]):
            read = by_invocation.get(operation.invocation)
            if read is None and is_invocation:
                invoked_adds.add(identity(operation.argument))
            elif read is not None and not is_invocation and not invoked_adds >= read.shown:
                element = next(each for each in read.elements if identity(each) not in invoked_adds)
                late = [each for each in observed.adds if identity(each.argument) == identity(element)]
                headline = (
                    f"A read{key_suffix(operation)} returned {to_json(element)}, which had not been added by then:"
                )
                beside = failed_attempts(history, self.adds, operation, element)
                return self.violation("unexpected-element", headline, operation, *late, beside=beside)
        return None


class _Set(NamedTuple):
    """One set's initial elements, the adds that may have taken effect, and the reads."""

    initial: frozenset[Hashable]
    adds: Sequence[Operation]
    reads: Sequence[CollectionRead]


@dataclass(frozen=True, kw_only=True)
class Set(SetInvariant):
    """Checks that the last read has all previously acknowledged elements, and no read has one that was never added.

    The last read is the completed read that was invoked last. O(n log n + e) for e elements in all results.
    """

    name: ClassVar[str] = "set"
    rule: ClassVar[str] = "The last read of a set must return every acknowledged element, and none that was not added."

    def scan(self, history: History) -> ScanResult:
        evidence: Counter[str] = Counter(acknowledged=0, recovered=0, after=0)
        checked = 0
        for observed in self._sets(history):
            last = observed.reads[-1]
            checked += 1
            lost: list[Operation] = []
            for add in observed.adds:
                is_returned = identity(add.argument) in last.shown
                if add.precedes(last.operation) and add.outcome is Kind.OK and not is_returned:
                    lost.append(add)
                evidence["acknowledged"] += add.outcome is Kind.OK
                evidence["recovered"] += add.outcome is not Kind.OK and is_returned
                evidence["after"] += add.outcome is Kind.OK and not is_returned
            if lost:
                return ScanResult(
                    anomaly=self._explain_lost(lost, last.operation), checked=checked, evidence={"lost": len(lost)}
                )
            unexpected = self._find_unexpected(observed, history)
            if unexpected is not None:
                return ScanResult(anomaly=unexpected, checked=checked)
        return ScanResult(checked=checked, evidence=dict(evidence))

    def _explain_lost(self, lost: Sequence[Operation], last: Operation) -> Anomaly:
        names, which = format_elements([each.argument for each in lost]), "them" if len(lost) > 1 else "it"
        were = "were" if len(lost) > 1 else "was"
        headline = f"{names} {were} acknowledged before the last read{key_suffix(last)}, which lacks {which}:"
        return self.violation("lost-element", headline, *lost[: QUOTED_MAX - 1], last)


class _Timeline(NamedTuple):
    """The visibility of one element at one node.

    Attributes:
        add: Its first acknowledged add, or else the first that may have taken effect.
        known_since: The add or read that first proved that it was in the set.
        absent: The last read at the node that began after `known_since` and lacks it, or None.
        present: A read at the node that began after `absent` and returned it, or None.
        seen: A read at any node that returned it, or None.
    """

    add: Operation
    known_since: Operation
    absent: Operation | None
    present: Operation | None
    seen: Operation | None

    @property
    def status(self) -> str:
        """`stable`, `stale` (missing for a while), `lost`, `never-read`, or `unread` (there was no later read)."""
        if self.absent is None:
            return "unread" if self.present is None else "stable"
        if self.present is not None:
            return "stale"
        return "never-read" if self.seen is None else "lost"

    @property
    def lag_ns(self) -> int | None:
        """A lower bound on how long the element was missing after it was known, or None without timestamps."""
        if self.absent is None:
            return 0
        if self.known_since.completed_ns is None or self.absent.invoked_ns is None:
            return None
        return max(0, self.absent.invoked_ns - self.known_since.completed_ns)


@dataclass(frozen=True, kw_only=True)
class SetFull(SetInvariant):
    """Tracks each element at each node, like Jepsen's `set-full`, and checks that no visible element is lost.

    If the history has no nodes, all reads count as one node. An element is known once its add is acknowledged or a read
    returns it. At each node it is then one of:

    - `stable`: all later reads return it.
    - `stale`: it is missing at first, and returned from some read on.
    - `lost`: it is missing from the last read, although some read at some node returned it.
    - `never-read`: it was acknowledged, but no read returns it.
    - `unread`: there is no later read.

    The history is refuted if an element is lost, returned twice by one read, or returned without being added. With
    `linearizable`, a stale or never-read element also refutes it. Otherwise a never-read element makes it undecided,
    since the element may only be delayed. O(n log n + e + k p) for e elements in all results, k added elements and p
    nodes.

    Attributes:
        linearizable: Whether a known element must be visible immediately.
    """

    linearizable: bool = False

    name: ClassVar[str] = "set-full"
    rule: ClassVar[str] = "An added element must stay in the set, appear once, and be visible at every node."

    def scan(self, history: History) -> ScanResult:
        statuses: Counter[str] = Counter()
        lags: list[int] = []
        never_read: _Timeline | None = None
        checked = 0
        for observed in self._sets(history):
            checked += len(observed.reads)
            for timeline in _timelines(observed):
                statuses[timeline.status] += 1
                lags += [
                    lag for lag in (timeline.lag_ns,) if timeline.status in {"stable", "stale"} and lag is not None
                ]
                if timeline.status == "lost" or (self.linearizable and timeline.status in {"stale", "never-read"}):
                    return ScanResult(
                        anomaly=self._explain(timeline), checked=checked, evidence=_summarize(statuses, lags)
                    )
                never_read = timeline if never_read is None and timeline.status == "never-read" else never_read
            unexpected = self._find_duplicate(observed) or self._find_unexpected(observed, history)
            if unexpected is not None:
                return ScanResult(anomaly=unexpected, checked=checked)
        undecided_reason = (
            ""
            if never_read is None
            else f"{to_json(never_read.add.argument)} was added but never read: it may be lost or only delayed"
        )
        return ScanResult(checked=checked, undecided_reason=undecided_reason, evidence=_summarize(statuses, lags))

    def _find_duplicate(self, observed: _Set) -> Anomaly | None:
        for read in observed.reads:
            if len(read.shown) < len(read.elements):
                element, times = read.counts.most_common(1)[0]
                headline = (
                    f"A read{key_suffix(read.operation)} returned {to_json(read.value_of(element))} {times} times:"
                )
                return self.violation("duplicate-element", headline, read.operation)
        return None

    def _explain(self, timeline: _Timeline) -> Anomaly:
        element, status = to_json(timeline.add.argument), timeline.status
        assert timeline.absent is not None, "a lost, stale or never-read element is missing from a read"
        where = f" at {timeline.absent.node}" if timeline.absent.node else ""
        headlines = {
            "lost": f"{element} was in the set, but is missing from the last read{where}, which began later:",
            "stale": f"{element} was in the set, but is missing from a later read{where}:",
            "never-read": f"{element} was acknowledged, but no read returned it:",
        }
        involved = (timeline.add, timeline.known_since, timeline.absent, timeline.present, timeline.seen)
        by_invocation = {each.invocation: each for each in involved if each is not None}
        kind = {"lost": "lost-element", "stale": "stale-element"}.get(status, status)
        return self.violation(kind, headlines[status], *(by_invocation[number] for number in sorted(by_invocation)))


def _summarize(statuses: Mapping[str, int], lags: Sequence[int]) -> dict[str, Any]:
    """Return the counts of (element, node) pairs by status, and quantiles of the visibility lag."""
    ordered = sorted(lags)
    quantiles = {"lag_median_ns": 50, "lag_p99_ns": 99, "lag_max_ns": 100}
    lag_quantiles = (
        {name: ordered[(len(ordered) - 1) * share // 100] for name, share in quantiles.items()} if ordered else {}
    )
    return {**dict(sorted(statuses.items())), **lag_quantiles}


def _timelines(observed: _Set) -> Iterator[_Timeline]:
    """Yield the timeline of each added element at each node."""
    by_node = group_by(observed.reads, lambda read: read.operation.node)
    first_seen: dict[Hashable, Operation] = {}
    for read in sorted(observed.reads, key=lambda read: completion_position(read.operation)):
        for element in read.identities:
            first_seen.setdefault(element, read.operation)
    positions = {node: _read_positions(reads) for node, reads in by_node.items()}
    for element, add in _first_adds(observed.adds).items():
        seen = first_seen.get(element)
        witnesses = [each for each in (add if add.outcome is Kind.OK else None, seen) if each is not None]
        if witnesses:
            known_since = min(witnesses, key=completion_position)
            for node, reads in by_node.items():
                absent, present = _last_absent(reads, positions[node].get(element, []), known_since)
                yield _Timeline(add, known_since, absent, present, seen)


def _read_positions(reads: Sequence[CollectionRead]) -> dict[Hashable, list[int]]:
    """Return for each element the positions of the reads that returned it."""
    rows: dict[Hashable, list[int]] = {}
    for row, read in enumerate(reads):
        for element in read.shown:
            rows.setdefault(element, []).append(row)
    return rows


def _last_absent(
    reads: Sequence[CollectionRead], rows: Sequence[int], known_since: Operation
) -> tuple[Operation | None, Operation | None]:
    """Return the last read after `known_since` that lacks the element, and the last read after that one that has it."""
    row, at = len(reads) - 1, len(rows) - 1
    while at >= 0 and rows[at] == row:
        row, at = row - 1, at - 1
    present = reads[-1].operation if row < len(reads) - 1 else None
    absent = reads[row].operation if row >= 0 and known_since.precedes(reads[row].operation) else None
    return absent, present


def _first_adds(adds: Sequence[Operation]) -> dict[Hashable, Operation]:
    """Return for each element its first acknowledged add, or else the first add that may have taken effect."""
    first: dict[Hashable, Operation] = {}
    for add in adds:
        name = identity(add.argument)
        current = first.setdefault(name, add)
        if add.outcome is Kind.OK and (
            current.outcome is not Kind.OK or completion_position(add) < completion_position(current)
        ):
            first[name] = add
    return first
