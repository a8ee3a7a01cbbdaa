"""Entry point for the causal models: no circularity, weak causal consistency and causal convergence.

Causal convergence is also checked for transactions and with real-time order. See `patterns` for the algorithm.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from typing import Any, Final

import numpy as np

from ...histories.history import History
from ...histories.values import identity
from ..reads_from.assumptions import explaining_assumption
from ..reads_from.explain import not_applicable, verdict_metadata
from ..reads_from.inference import reads_from
from ..reads_from.relation import NO_CLOCK, NotApplicable, Numbers, Outside, ReadAnomalyKind, ReadsFrom
from ..reads_from.shrinking import shrunk_anomaly
from ..verdict import Anomaly, Refuted, Undecided, Upheld, Verdict
from .explain import explain_pattern, involved_rows
from .joined_order import NeedsBridge
from .order import check_clock_size
from .patterns import BadPattern, BadPatterns
from .read_anomalies import find_read_anomaly
from .witness import CausalWitness, Condition

CONDITIONS: Final[dict[str, Condition]] = {
    "causal.no-circularity": "causes",
    "causal.weak": "past",
    "causal.convergence": "arbitration",
    "isolation.causal": "arbitration",
    "causal.real-time": "real-time",
}
"""The condition that a total order of the operations must meet for each model."""

_METHODS: Final[dict[Condition, str]] = {
    "causes": "cycle detection in session order and reads-from",
    "past": "vector clocks of the causal past of each read",
    "arbitration": "vector clocks and an arbitration order of the writes",
    "real-time": "vector clocks and an arbitration order that respects real time",
}


def decide(history: History, ids: Sequence[str], *, outside: Outside = "nothing") -> dict[str, Verdict]:
    """Return the verdict for each model in `ids`, in O(n k) for n reads and writes in k sessions.

    A transaction counts as one operation.

    Raises:
        MalformedHistory: The events cannot be paired, or a transaction is not a list of reads and writes.
    """
    try:
        checker = _Checker(reads_from(history, outside=outside), outside)
    except NotApplicable as problem:
        return {name: not_applicable(problem, history, **_metadata(name)) for name in ids}
    return {name: checker.verdict(name) for name in ids}


def _metadata(name: str) -> dict[str, str]:
    return {"checker": "causality", "consistency": name, "method": _METHODS[CONDITIONS[name]]}


class _Checker:
    """Checks one history against several causal models, sharing the analysis."""

    def __init__(self, relation: ReadsFrom, outside: Outside) -> None:
        self.relation, self.outside = relation, outside
        self.patterns = BadPatterns.with_narrow_clocks(relation)
        self.minimal_anomalies: dict[BadPattern, Anomaly] = {}
        self.base_metadata = verdict_metadata(relation, checker="", consistency="", method="")

    def verdict(self, name: str) -> Verdict:
        while True:
            try:
                return self._verdict(name)
            except NeedsBridge:
                self.patterns = self.patterns.refined()

    def _verdict(self, name: str) -> Verdict:
        condition = CONDITIONS[name]
        metadata: dict[str, Any] = {**self.base_metadata, **_metadata(name)}
        if (read_anomaly := _find_read_anomaly(self.relation, condition)) is not None:
            return self._refuted(read_anomaly, condition, metadata)
        if (reason := self._check_size(condition)) is not None:
            return Undecided(reason, **metadata)
        if (match := _find_pattern(self.patterns, condition)) is not None:
            return self._refuted(self._anomaly(*match), condition, metadata)
        if self.relation.read_anomalies:
            return Undecided("a read matches no committed write, so the causal order is incomplete", **metadata)
        if condition == "real-time" and not self.relation.history.header.has_real_time:
            return Undecided(f"not applicable: {NO_CLOCK}", **metadata)
        metadata["evidence"] = {**metadata["evidence"], **self._evidence_counts(condition)}
        return Upheld(**metadata, witness=CausalWitness(self._order(condition), condition, self.outside))

    def _refuted(self, anomaly: Anomaly, condition: Condition, metadata: dict[str, Any]) -> Verdict:
        """Return Refuted, or Undecided if an unknown initial value or an external write could explain the anomaly."""
        reason = explaining_assumption(
            self.relation,
            anomaly.history,
            self.outside,
            lambda other: _find_anomaly(condition, other) is None,
            ignore=_ignored_kinds(condition),
        )
        return Refuted(anomaly, **metadata) if reason is None else Undecided(reason, **metadata)

    def _check_size(self, condition: Condition) -> str | None:
        """Return the reason why the vector clocks would be too large, or None."""
        if condition == "causes" or self.patterns.causal_order.causes.is_cyclic:
            return None
        return check_clock_size(len(self.relation), self.patterns.causal_order.chains)

    def _anomaly(self, condition: Condition, pattern: BadPattern) -> Anomaly:
        if pattern not in self.minimal_anomalies:
            rows = involved_rows(self.relation, pattern)
            self.minimal_anomalies[pattern] = shrunk_anomaly(self.relation, rows, partial(_find_anomaly, condition))
        return self.minimal_anomalies[pattern]

    def _order(self, condition: Condition) -> Numbers:
        """Return a total order of the transactions that meets the condition."""
        match condition:
            case "causes" | "past":
                return self.patterns.causal_order.causes.order
            case "arbitration":
                return self.patterns.arbitration.order
            case "real-time":
                order = self.patterns.real_time_arbitration.order
                return order[order < len(self.relation)]

    def _evidence_counts(self, condition: Condition) -> dict[str, int]:
        past = self.patterns.causal_order
        if condition == "causes":
            return {}
        passed_over = int(np.count_nonzero(past.conflicts.overwriter >= 0))
        return {"passed_over": passed_over} | (
            {} if condition == "past" else {"inferred": len(past.conflict_edges.before)}
        )


def _find_anomaly(condition: Condition, relation: ReadsFrom) -> Anomaly | None:
    """Return an anomaly that violates the condition, or None."""
    if (read_anomaly := _find_read_anomaly(relation, condition)) is not None:
        return read_anomaly
    patterns = BadPatterns(relation)
    match = _find_pattern(patterns, condition)
    return None if match is None else explain_pattern(relation, match[1])


def _find_read_anomaly(relation: ReadsFrom, condition: Condition) -> Anomaly | None:
    """Return the first read anomaly that violates the condition, or None."""
    if condition != "causes":
        return find_read_anomaly(relation)
    fixed = {identity(relation.keys[key]) for key in relation.fixed}
    # A read of an uncertain initial value may instead have seen an intermediate write.
    uncertain_keys = {identity(key) for key, _ in relation.initial_values} - fixed
    others = [read for read in relation.read_anomalies if identity(read.key) not in uncertain_keys]
    return find_read_anomaly(replace(relation, read_anomalies=tuple(others)), ignore=_ignored_kinds(condition))


def _ignored_kinds(condition: Condition) -> tuple[ReadAnomalyKind, ...]:
    """Return the kinds of read anomaly to ignore: internal and intermediate reads create no causal cycle."""
    return ("internal", "intermediate") if condition == "causes" else ()


def _find_pattern(patterns: BadPatterns, condition: Condition) -> tuple[Condition, BadPattern] | None:
    """Return the first bad pattern that the condition forbids, with the weakest condition that forbids it."""
    if patterns.circular is not None:
        return "causes", patterns.circular
    if condition == "causes":
        return None
    if match := patterns.overwritten or patterns.cyclic_past:
        return "past", match
    if condition == "past":
        return None
    if patterns.cyclic_arbitration is not None:
        return "arbitration", patterns.cyclic_arbitration
    if condition == "real-time" and patterns.relation.history.header.has_real_time:
        pattern = patterns.cyclic_real_time
        return None if pattern is None else ("real-time", pattern)
    return None
