"""The invariant of an eventually consistent counter: every replica eventually counts every addition."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import ClassVar

from ...histories.event import Kind
from ...histories.history import History
from ..convergence.counter_reads import CounterReads
from ..convergence.observed import NOTHING_UPDATED
from ..convergence.quiescence import Quiescence
from ..verdict import Anomaly
from .counter import Counter
from .invariant import ScanResult


@dataclass(frozen=True, kw_only=True)
class FinalSums(Counter):
    """Checks that each read in the final phase returns the sum of all additions. Pending additions are optional.

    Earlier reads may miss any addition, but must return a sum of some, which the final reads must then count too. The
    attributes are those of `Counter`.
    """

    name: ClassVar[str] = "final-sums"
    rule: ClassVar[str] = "Each replica must eventually count every acknowledged addition once, and no failed addition."
    requires: ClassVar[str] = "completed final read"
    _counted_reads: ClassVar[str] = "final read"

    def scan(self, history: History) -> ScanResult:
        reads = [each for each in history.operations if each.action == self.read]
        updates = [each for each in history.operations if each.action in {*self.adds, *self.subtracts}]
        quiescence = Quiescence(history)
        if not any(read.outcome is Kind.OK for read in reads):
            return ScanResult()
        if undecided_reason := quiescence.why_not_quiescent(updates):
            return ScanResult(undecided_reason=undecided_reason)
        result = super().scan(history.without(read for read in reads if not quiescence.is_final(read)))
        if result.anomaly is not None:
            return result
        signs = dict.fromkeys(self.adds, 1) | dict.fromkeys(self.subtracts, -1)
        all_reads = CounterReads(history, reads, updates, signs)
        if (anomaly := all_reads.find_violation()) is not None:
            *lines, extent = anomaly.explanation
            anomaly = replace(anomaly, explanation=(*lines, self.rule, extent))
            return ScanResult(anomaly=anomaly, checked=result.checked, evidence={"extent": extent})
        if undecided_reason := quiescence.why_final_state_unknown(reads, updates):
            return ScanResult(undecided_reason=undecided_reason)
        return replace(
            result, vacuous="" if all_reads.has_effective_update else NOTHING_UPDATED, coverage=all_reads.entries()
        )

    def extent(self, history: History, anomaly: Anomaly) -> str:
        """Count the final reads that return an impossible sum."""
        quiescence = Quiescence(history)
        earlier = (each for each in history.operations if each.action == self.read and not quiescence.is_final(each))
        return super().extent(history.without(earlier), anomaly)
