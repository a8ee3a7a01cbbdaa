"""Eventual visibility of counters: the final reads agree, and count every acknowledged addition exactly once."""

from __future__ import annotations

from collections.abc import Sequence

from ...histories.event import Operation
from ...histories.history import History
from ...histories.values import identity
from ..invariants.counter import Counter
from ..verdict import CheckResult, Refuted, Undecided
from .anomalies import extent_of
from .quiescence import Quiescence
from .registers import find_divergence


def find_counter_violation(
    history: History, reads: Sequence[Operation], updates: Sequence[Operation]
) -> tuple[CheckResult, dict[str, str]]:
    """Return an anomaly, the reason why the verdict is undecided, or None; and the anomaly's extent as evidence.

    Reads that are not final may miss any addition, and are not checked.
    """
    quiescence = Quiescence(history)
    if reason := quiescence.why_not_quiescent(updates):
        return reason, {}
    verdict = Counter().check(history.without(each for each in reads if not quiescence.is_final(each)))
    if isinstance(verdict, Refuted):
        return verdict.anomaly, {name: text for name, text in verdict.evidence.items() if name == "extent"}
    unsettled = {identity(each.key) for each in quiescence.late_updates(reads, updates)}
    finals = {key: each for key, each in quiescence.successful_finals(reads).items() if key not in unsettled}
    if (anomaly := find_divergence(finals, (), history)) is not None:
        return anomaly, extent_of(anomaly)
    if isinstance(verdict, Undecided):
        return "no final read succeeded" if verdict.is_vacuous else verdict.reason, {}
    return quiescence.why_final_state_unknown(reads, updates) or None, {}
