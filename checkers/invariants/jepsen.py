"""Jepsen's definitions of the checkers whose default versions decide differently. Source: `jepsen.checker`.

Jepsen assumes that a test ends by reading the set or draining the queue, so whatever is missing then is lost. The default
versions cannot assume that of a history whose workload was guessed.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import Final

from ...histories.event import Kind, Operation
from ...histories.history import History
from ...histories.values import identity, to_json
from ..convergence.collection import CollectionRead
from ..convergence.final_reads import FinalReads
from ..subset_sums import SubsetSums
from ..verdict import Anomaly
from .counter import Counter
from .invariant import Invariant, ScanResult, completion_position, format_share, key_suffix
from .queues import TotalQueue, _unmatched_enqueues
from .sets import LOST, Set, SetFull, SetInvariant, _Set


class _LastReadDecides(SetInvariant):
    """A set checker that takes the last read for final, regardless of other replicas and of faults."""

    def _assumes_convergence(self, anomaly: Anomaly, reads: Sequence[Operation], final_reads: FinalReads) -> bool:
        return final_reads.has_marks and super()._assumes_convergence(anomaly, reads, final_reads)

    def _why_unconfirmed(self, sets: Sequence[_Set], history: History) -> str:
        final_reads = FinalReads(history)
        has_chosen_reads = final_reads.has_marks or final_reads.settling is not None
        return super()._why_unconfirmed(sets, history) if has_chosen_reads else ""


class JepsenSet(_LastReadDecides, Set):
    """Checks that the read that completes last has every acknowledged element, even one that was added after it."""

    def _closing_reads(self, observed: _Set) -> Sequence[CollectionRead]:
        return [max(observed.reads, key=lambda each: completion_position(each.operation))]

    def _find_loss(self, sets: Sequence[_Set], history: History) -> ScanResult | None:
        if violation := super()._find_loss(sets, history):
            return violation
        for observed in sets:
            (last,) = self._closing_reads(observed)
            for add in observed.adds:
                if add.outcome is Kind.OK and identity(add.argument) not in last.shown:
                    headline = f"{to_json(add.argument)} was acknowledged, but the last read{key_suffix(add)} lacks it:"
                    return ScanResult(anomaly=self.violation(LOST, headline, add, last.operation), checked=len(sets))
        return None


class JepsenSetFull(_LastReadDecides, SetFull):
    """Checks that the read that begins last has every element that was acknowledged or read before it."""

    def _closing_reads(self, observed: _Set) -> Sequence[CollectionRead]:
        return observed.reads[-1:]

    def scan(self, history: History) -> ScanResult:
        result = super().scan(history)
        if result.vacuous or result.evidence.get("stable") or result.evidence.get("stale"):
            return result
        return replace(result, vacuous="nothing was proven: no last read returned an added element")


class JepsenTotalQueue(TotalQueue):
    """Checks that every acknowledged element is dequeued, even without a drain or with pending dequeues."""

    def scan(self, history: History) -> ScanResult:
        result = super().scan(history)
        if result.anomaly is not None:
            return result
        for enqueues, dequeued, dequeues in self._queues(history):
            if lost := _unmatched_enqueues(enqueues, dequeued):
                if any(each.action == self.drain and each.is_pending for each in dequeues):
                    return replace(
                        result, undecided_reason="a drain without a response may have taken the missing elements"
                    )
                headline = (
                    f"{to_json(lost[0].argument)} was acknowledged, but no dequeue{key_suffix(lost[0])} returned it:"
                )
                extent = format_share(len(lost), len(enqueues), "element", "is missing", "are missing")
                anomaly = self.violation(LOST, headline, lost[0], more=[extent])
                return ScanResult(anomaly=anomaly, checked=len(enqueues))
        return replace(result, undecided_reason="")

    def extent(self, history: History, anomaly: Anomaly) -> str:
        is_counted = anomaly.kind == LOST and len(anomaly.operations) == 1
        return "" if is_counted else super().extent(history, anomaly)


class JepsenCounter(Counter):
    """Checks only that each read lies between the least and the greatest possible sum."""

    def _allows(self, sums: SubsetSums, value: int) -> bool:
        return sums.minimum <= value <= sums.maximum


DEFINITIONS: Final[Mapping[str, Callable[..., Invariant]]] = {
    checker.name: checker for checker in (JepsenSet, JepsenSetFull, JepsenTotalQueue, JepsenCounter)
}
"""The checkers that replace those of `INVARIANTS` if the user names them."""
