"""Invariants of grow-only sets: added elements persist, and reads return only elements that were added.

A set without final reads is judged by its *closing* reads: the last read of each replica, if it began after every add.
Any of them might be the one that the test meant as its result, so the history is refuted only if all of them lack an
element. With a single read at the end, this is Jepsen's `set` checker. No verdict depends on the order of the closing
reads.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import ClassVar, Final

from ...histories.coverage import Coverage
from ...histories.event import Kind, Operation
from ...histories.history import History
from ...histories.values import identity, to_json
from ..convergence.anomalies import build_anomaly, explain_loss, extent_of, format_extent, format_place, format_share
from ..convergence.collection import (
    CollectionRead,
    elements_of,
    format_count,
    is_broadcast,
    replica_of,
    successful_reads,
)
from ..convergence.elements import explain_phantoms, find_phantoms
from ..convergence.final_reads import NO_FINAL_READ, FinalReads, with_final_actions
from ..convergence.last_reads import LastReads
from ..convergence.losses import Extent, Loss, RequiredUpdate, Requirements
from ..convergence.observed import NOTHING_ADDED, find_lost_initial, first_sightings, observed_adds
from ..convergence.quiescence import Quiescence
from ..convergence.uncovered import account_for_duplicates, account_for_faults, account_for_final_reads
from ..effects import ActionEffects, Effects
from ..grouping import by_key, element_of, group_by
from ..verdict import Anomaly, Refuted, Verdict
from .invariant import Invariant, ScanResult, not_failed
from .set_timelines import Timeline, first_adds, summarize, timelines

LOST: Final = "lost-element"


@dataclass(frozen=True)
class _Set:
    """One set's adds that may have taken effect and its successful reads, both in invocation order."""

    adds: Sequence[Operation]
    reads: Sequence[CollectionRead]
    ending: LastReads
    late: Sequence[Operation] | None
    """The adds that had not ended when the first final read began, or None if there are no final reads."""

    @cached_property
    def sightings(self) -> dict[Hashable, Operation]:
        return first_sightings(self.reads)

    @cached_property
    def required(self) -> list[RequiredUpdate]:
        """The adds that the final or closing reads must reflect: those that were acknowledged or observed."""
        ending = self.ending.final or self.ending.last
        began = min(each.operation.began for each in ending)
        acknowledged = [RequiredUpdate(each) for each in self.adds if each.outcome is Kind.OK]
        known = {each.element for each in acknowledged if each.known_at < began}
        others = [each for each in self.adds if identity(each.argument) not in known]
        # An indeterminate add may take effect between two final reads, so it binds only the reads after its sighting.
        late = None if self.late is None else [*self.late, *(each for each in others if each.is_pending)]
        return [*acknowledged, *observed_adds(others, self.sightings if others else {}, late)]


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

    def _effects(self) -> Effects:
        return ActionEffects(self.adds, (self.read,))

    def decide(self, history: History, /) -> Verdict:
        """Check `history`, and record in the verdict's coverage what the final reads do not cover.

        Raises:
            MalformedHistory: A read did not return an array.
        """
        history = with_final_actions(history)
        verdict = super().decide(history)
        reads = [each for each in history.operations if each.action == self.read]
        adds = [each for each in history.operations if each.action in self.adds]
        entries = account_for_final_reads(history, reads, adds, needs_all=False)
        entries += account_for_duplicates(reads, history) if self._allows_duplicates else []
        if isinstance(verdict, Refuted) and self._assumes_convergence(verdict.anomaly, reads, FinalReads(history)):
            entries += account_for_faults(history, verdict.anomaly, [verdict.anomaly.operations[1]])
        has_extent = isinstance(verdict, Refuted) and verdict.anomaly.explanation[-1] != self.rule
        extent = extent_of(verdict.anomaly) if isinstance(verdict, Refuted) and has_extent else {}
        return replace(verdict, evidence={**verdict.evidence, **extent}, coverage=Coverage(tuple(entries)))

    @property
    def _allows_duplicates(self) -> bool:
        return True

    def _assumes_convergence(self, anomaly: Anomaly, reads: Sequence[Operation], final_reads: FinalReads) -> bool:
        """Return whether a fault that kept the replicas apart could explain the anomaly.

        It cannot if the same replica had the element, or in Jepsen's `set` test, which has one unmarked read.
        """
        if anomaly.kind != LOST or final_reads.has_phase:
            return False
        _, read, *others = anomaly.operations
        had_it = any(replica_of(each) == replica_of(read) and each.precedes(read) for each in others)
        successful = [each for each in reads if each.outcome is Kind.OK and identity(each.key) == identity(read.key)]
        return not had_it and (read in final_reads or len(successful) > 1)

    def sources(self, history: History, operations: Sequence[Operation]) -> Iterable[Operation]:
        """Return the adds of the elements that the reads among `operations` returned."""
        reads = [each for each in operations if each.action == self.read and each.outcome is Kind.OK]
        returned = {
            (identity(each.key), element) for each in reads for element in map(identity, elements_of(each, history))
        }
        return [each for each in history.operations if each.action in self.adds and element_of(each) in returned]

    def _sets(self, history: History) -> Iterator[_Set]:
        """Yield each set that was read."""
        quiescence, is_null_informative = Quiescence(history), history.header.nil_read == "absent"
        relevant = (each for each in history.operations if each.action == self.read or each.action in self.adds)
        for operations in by_key(relevant).values():
            attempts = [each for each in operations if each.action == self.read]
            reads = successful_reads(
                [each for each in attempts if each.result is not None or is_null_informative], history
            )
            adds = [each for each in operations if each.action != self.read and each.outcome is not Kind.FAIL]
            if reads:
                ending = LastReads(reads, operations, self.read, quiescence.final_reads)
                yield _Set(adds, reads, ending, quiescence.late_updates(attempts, adds) if ending.final else None)

    def _closing_reads(self, observed: _Set) -> Sequence[CollectionRead]:
        """Return the reads that stand in for final reads if they all lack an element, and otherwise none."""
        reads = observed.ending.closing or observed.ending.trailing
        return reads if len(Requirements(observed.required).losses(reads)) == len(reads) else ()

    def _find_witness(self, observed: _Set, loss: Loss) -> Operation | None:
        """Return a read that contains the lost element, to be listed with the loss."""
        return _find_contrast(observed, loss)

    def _find_loss(self, sets: Sequence[_Set], history: History) -> ScanResult | None:
        """Return the violation if a final read, or every closing read of a set without final reads, lacks an element."""
        final_reads = FinalReads(history)
        may_stand_in = not final_reads.has_marks and final_reads.settling is None  # else the user has chosen the reads
        judged = [(each, each.ending.final or (self._closing_reads(each) if may_stand_in else ())) for each in sets]
        collections = ((Requirements(each.required), reads) for each, reads in judged if reads)
        extent = Extent.measure(not_failed(history, self.adds), collections)
        if not extent.losses:
            return None
        loss = min(extent.losses, key=lambda each: each.required.known_at)
        observed = next(each for each in sets if each.reads[0].key == loss.read.key)
        name = "final read" if observed.ending.final else "last read"
        closing = (self.rule, format_extent(extent, name))
        anomaly = explain_loss(LOST, loss, name, history, closing=closing, other=self._find_witness(observed, loss))
        return ScanResult(anomaly=anomaly, checked=extent.reads, evidence=extent.evidence())

    def _find_unexpected(self, observed: _Set, history: History) -> Anomaly | None:
        """Return the anomaly of `_scan_unexpected` for one set, if any."""
        violation = self._scan_unexpected([observed], history)
        return None if violation is None else violation.anomaly

    def _scan_initial(self, sets: Sequence[_Set], history: History) -> ScanResult | None:
        """Return the violation if a read lacks an initial element."""
        reads = [read for each in sets for read in each.reads]
        anomaly = find_lost_initial(reads, history, closing=(self.rule,))
        return None if anomaly is None else ScanResult(anomaly=anomaly, checked=len(reads))

    def _scan_unexpected(self, sets: Sequence[_Set], history: History) -> ScanResult | None:
        """Return the violation if a read returned an element before any add of it that may have taken effect began."""
        reads, initial = [read for each in sets for read in each.reads], history.header.initial
        additions = group_by((add for each in sets for add in each.adds), element_of)
        phantoms = find_phantoms(reads, additions, initial if isinstance(initial, tuple) else ())
        if not phantoms:
            return None
        adds = [each for each in history.operations if each.action in self.adds]
        anomaly = explain_phantoms("unexpected-element", phantoms, adds, history, closing=(self.rule,))
        return ScanResult(anomaly=anomaly, checked=len(reads), evidence={"unexpected": len(phantoms)})

    def _why_unconfirmed(self, sets: Sequence[_Set], history: History) -> str:
        """Return why an element may be lost although no read refutes, or "" if none may be."""
        if FinalReads(history).has_marks and not any(each.ending.final for each in sets):
            return NO_FINAL_READ
        return next(filter(None, (each.ending.why_unconfirmed(Requirements(each.required)) for each in sets)), "")


@dataclass(frozen=True, kw_only=True)
class Set(SetInvariant):
    """Checks that the reads at the end have all acknowledged or observed elements, and no read has one never added.

    These are the final reads, or else the closing reads, or else the reads after which no other began.
    O(n log n + e) for e elements in all results.
    """

    name: ClassVar[str] = "set"
    rule: ClassVar[str] = "A set must end with every acknowledged element, and with none that was not added."

    def scan(self, history: History) -> ScanResult:
        sets = list(self._sets(history))
        if (
            violation := self._find_loss(sets, history)
            or self._scan_unexpected(sets, history)
            or self._scan_initial(sets, history)
        ):
            return violation
        evidence: Counter[str] = Counter(acknowledged=0, recovered=0, after=0)
        for observed in sets:
            reads = observed.ending.final or observed.ending.trailing
            returned = frozenset[Hashable]().union(*(each.shown for each in reads))
            for add in observed.adds:
                is_returned = identity(add.argument) in returned
                evidence["acknowledged"] += add.outcome is Kind.OK
                evidence["recovered"] += add.outcome is not Kind.OK and is_returned
                evidence["after"] += add.outcome is Kind.OK and not is_returned
        return ScanResult(
            checked=len(sets),
            undecided_reason=self._why_unconfirmed(sets, history),
            vacuous=_why_vacuous(sets),
            evidence=dict(evidence),
        )


_DUPLICATES_NOTE: Final = (
    "reads have duplicates, which a broadcast allows; as a set (--actions broadcast=add) the history is refuted"
)


@dataclass(frozen=True, kw_only=True)
class SetFull(SetInvariant):
    """Tracks each element at each node, like Jepsen's `set-full`, and checks that no element is lost.

    An element is known once its add is acknowledged or a read returns it. The history is refuted if

    - a final read lacks a known element;
    - there are no final reads, and every closing read lacks a known element that some read returned;
    - a replica returned an element, and lacks it in its last read;
    - a read lacks an initial element, or returns one that was not added; or
    - a read returns an element twice, unless the adds are broadcasts.

    Any other read may be stale. If it is a replica's last, the verdict is undecided. The evidence counts the (element,
    node) pairs that are `stable`, `stale` (missing at first) and `unread` (without a later read). O(n log n + e + k p)
    for e elements in all results, k added elements and p nodes.

    Attributes:
        linearizable: Whether a known element must be visible immediately, so that every stale read refutes.
    """

    linearizable: bool = False

    name: ClassVar[str] = "set-full"
    rule: ClassVar[str] = "An added element must stay in the set, appear once, and be visible at every node."

    def scan(self, history: History) -> ScanResult:
        sets = list(self._sets(history))
        violation = (
            self._find_stale(sets, history)
            if self.linearizable
            else self._find_loss(sets, history) or self._find_regression(sets, history)
        )
        duplicate = None if violation else self._find_duplicate(sets, history)
        violation = violation or (None if self._allows_duplicates else duplicate)
        if violation := violation or self._scan_unexpected(sets, history) or self._scan_initial(sets, history):
            return violation
        return ScanResult(
            checked=sum(len(each.reads) for each in sets),
            undecided_reason="" if self.linearizable else self._why_unconfirmed(sets, history),
            vacuous=_why_vacuous(sets),
            evidence=summarize([timeline for each in sets for timeline in timelines(each.adds, each.reads)]),
            notes=(_DUPLICATES_NOTE,) if duplicate else (),
        )

    def _assumes_convergence(self, anomaly: Anomaly, reads: Sequence[Operation], final_reads: FinalReads) -> bool:
        return not self.linearizable and super()._assumes_convergence(anomaly, reads, final_reads)

    @property
    def _allows_duplicates(self) -> bool:
        return is_broadcast(self.adds)

    def _closing_reads(self, observed: _Set) -> Sequence[CollectionRead]:
        reads = observed.ending.closing
        seen = Requirements(each for each in observed.required if each.element in observed.sightings)
        return reads if len(seen.losses(reads)) == len(reads) else ()

    def _find_witness(self, observed: _Set, loss: Loss) -> Operation | None:
        # Closing reads refute only because some read returned the element.
        sighting = None if observed.ending.final else observed.sightings.get(loss.required.element)
        return _find_contrast(observed, loss) or sighting

    def _find_regression(self, sets: Sequence[_Set], history: History) -> ScanResult | None:
        """Return the violation if the last read of a replica lacks an element that an earlier read there returned."""
        found = [(observed, regressions) for observed in sets if (regressions := _regressions(observed))]
        if not found:
            return None
        lost = {
            (read.key, each.element): each
            for _, regressions in found
            for read, all_lost in regressions
            for each in all_lost
        }
        losses = [Loss(all_lost[0], read) for _, regressions in found for read, all_lost in regressions]
        acknowledged = sum(each.outcome is Kind.OK for each in not_failed(history, self.adds))
        extent = Extent(acknowledged, list(lost.values()), sum(len(each.ending.last) for each in sets), losses)
        closing = (self.rule, format_extent(extent, "last read"))
        anomaly = explain_loss(LOST, losses[0], "last read", history, closing=closing)
        return ScanResult(anomaly=anomaly, checked=extent.reads, evidence=extent.evidence())

    def _find_duplicate(self, sets: Sequence[_Set], history: History) -> ScanResult | None:
        reads = [(observed, read) for observed in sets for read in observed.reads]
        duplicates = [(observed, read) for observed, read in reads if len(read.shown) < len(read.elements)]
        if not duplicates:
            return None
        observed, read = duplicates[0]
        element, times = read.counts.most_common(1)[0]
        value = read.value_of(element)
        anomaly = build_anomaly(
            "duplicate-element",
            f"A read{format_place(read.operation)} returned {to_json(value)} {format_count(times)}:",
            (read.operation,),
            history,
            closing=(self.rule, f"{format_share(len(duplicates), len(reads), 'read', 'has', 'have')} duplicates."),
            element=value,
            beside=[each for each in observed.adds if identity(each.argument) == element][:1],
        )
        return ScanResult(anomaly=anomaly, checked=len(reads), evidence={"reads_with_duplicates": len(duplicates)})

    def _find_stale(self, sets: Sequence[_Set], history: History) -> ScanResult | None:
        """Return the violation if any read lacks an element that was known before it began."""
        stale = [each for observed in sets for each in timelines(observed.adds, observed.reads) if each.absent]
        if not stale:
            return None
        adds = {each.add.invocation for each in stale}
        total = sum(len(first_adds(each.adds)) for each in sets)
        extent = f"{format_share(len(adds), total, 'added element', 'is', 'are')} missing from a later read."
        evidence = {**summarize(stale), "missing": len(adds)}
        checked = sum(len(each.reads) for each in sets)
        return ScanResult(anomaly=self._explain_stale(stale[0], extent, history), checked=checked, evidence=evidence)

    def _explain_stale(self, timeline: Timeline, extent: str, history: History) -> Anomaly:
        element, status = to_json(timeline.add.argument), timeline.status
        assert timeline.absent is not None, "a lost, stale or never-read element is missing from a read"
        where = format_place(timeline.absent)
        headlines = {
            "lost": f"{element} was in the set, but is missing from the last read{where}, which began later:",
            "stale": f"{element} was in the set, but is missing from a later read{where}:",
            "never-read": f"{element} was acknowledged, but no read returned it:",
        }
        involved = (timeline.add, timeline.known_since, timeline.absent, timeline.present, timeline.seen)
        return build_anomaly(
            {"lost": LOST, "stale": "stale-element"}.get(status, status),
            headlines[status],
            sorted((each for each in involved if each is not None), key=lambda each: each.invocation),
            history,
            closing=(self.rule, extent),
            remarks={timeline.absent.invocation: f"lacks {element}"},
            element=timeline.add.argument,
        )


def _why_vacuous(sets: Sequence[_Set]) -> str:
    """Return why no read could have shown a loss, or "" if one could."""
    has_elements = any(read.shown for each in sets for read in each.reads)
    return "" if has_elements or any(add.outcome is Kind.OK for each in sets for add in each.adds) else NOTHING_ADDED


def _find_contrast(observed: _Set, loss: Loss) -> Operation | None:
    """Return an earlier read at the same replica, or else another final read, that contains the lost element."""
    read = loss.read.operation
    earlier = (
        each
        for each in observed.reads
        if each.operation.precedes(read) and replica_of(each.operation) == replica_of(read)
    )
    return next(
        (each.operation for each in (*earlier, *observed.ending.final) if loss.required.element in each.shown), None
    )


def _regressions(observed: _Set) -> list[tuple[CollectionRead, list[RequiredUpdate]]]:
    """Return each replica's last read that lacks elements that the replica had returned, with the adds of those.

    A read in the middle of the run counts only for the elements that no later read returns.
    """
    adds, closing = first_adds(observed.adds), {each.operation.invocation for each in observed.ending.closing}
    by_replica = group_by(observed.reads, lambda read: replica_of(read.operation))
    last_seen: dict[Hashable, Operation] = {}
    for read in reversed(observed.reads):
        last_seen |= dict.fromkeys(read.shown.difference(last_seen), read.operation)
    regressions = []
    for read in (*observed.ending.last, *observed.ending.final):
        reads, last = by_replica[replica_of(read.operation)], read.operation
        if read is not reads[-1]:
            continue
        lost = [
            RequiredUpdate(adds[element], observed_by=seen)
            for element, seen in first_sightings(reads).items()
            if element not in read.shown and element in adds and seen.precedes(last)
            if (last.invocation in closing and not observed.ending.final) or not last.precedes(last_seen[element])
        ]
        if lost:
            regressions.append((read, sorted(lost, key=lambda each: each.update.began)))
    return regressions
