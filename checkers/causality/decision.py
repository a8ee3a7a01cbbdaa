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
from ..reads_from.explain import minimal_anomaly, not_applicable, unless_vacuous, verdict_metadata
from ..reads_from.inference import reads_from
from ..reads_from.relation import NO_CLOCK, NotApplicable, Numbers, Outside, ReadAnomalyKind, ReadsFrom
from ..verdict import Anomaly, Refuted, Undecided, Upheld, Verdict
from .explain import explain_pattern, involved_rows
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

    def __init__(self, traced: ReadsFrom, outside: Outside) -> None:
        self.traced, self.outside = traced, outside
        self.patterns = BadPatterns(traced)
        self.minimal: dict[BadPattern, Anomaly] = {}
        self.findings = verdict_metadata(traced, checker="", consistency="", method="")

    def verdict(self, name: str) -> Verdict:
        condition = CONDITIONS[name]
        metadata: dict[str, Any] = {**self.findings, **_metadata(name)}
        if (unexplained := _find_read_anomaly(self.traced, condition)) is not None:
            return self._refuted(unexplained, condition, metadata)
        if (size := self._too_large(condition)) is not None:
            return Undecided(size, **metadata)
        if (found := _find_pattern(self.patterns, condition)) is not None:
            return self._refuted(self._anomaly(*found), condition, metadata)
        if self.traced.read_anomalies:
            return Undecided("a read matches no committed write, so the causal order is incomplete", **metadata)
        if condition == "real-time" and not self.traced.history.header.has_real_time:
            return Undecided(f"not applicable: {NO_CLOCK}", **metadata)
        metadata["evidence"] = {**metadata["evidence"], **self._counts(condition)}
        upheld = Upheld(**metadata, witness=CausalWitness(self._order(condition), condition, self.outside))
        return unless_vacuous(self.traced, upheld)

    def _refuted(self, anomaly: Anomaly, condition: Condition, metadata: dict[str, Any]) -> Verdict:
        """Return Refuted, or Undecided if an unknown initial value or an external write could explain the anomaly."""
        reason = explaining_assumption(
            self.traced,
            anomaly.history,
            self.outside,
            lambda other: _find_anomaly(condition, other) is None,
            ignore=_ignored_kinds(condition),
        )
        return Refuted(anomaly, **metadata) if reason is None else Undecided(reason, **metadata)

    def _too_large(self, condition: Condition) -> str | None:
        """Return the reason why the vector clocks would be too large, or None."""
        if condition == "causes" or self.patterns.past.causes.is_cyclic:
            return None
        return check_clock_size(len(self.traced), self.patterns.past.chains)

    def _anomaly(self, condition: Condition, pattern: BadPattern) -> Anomaly:
        if pattern not in self.minimal:
            rows = involved_rows(self.traced, pattern)
            self.minimal[pattern] = minimal_anomaly(self.traced, rows, partial(_find_anomaly, condition))
        return self.minimal[pattern]

    def _order(self, condition: Condition) -> Numbers:
        """Return a total order of the transactions that meets the condition."""
        match condition:
            case "causes" | "past":
                return self.patterns.past.causes.order
            case "arbitration":
                return self.patterns.arbitration.order
            case "real-time":
                order = self.patterns.in_real_time.order
                return order[order < len(self.traced)]

    def _counts(self, condition: Condition) -> dict[str, int]:
        past = self.patterns.past
        if condition == "causes":
            return {}
        passed_over = int(np.count_nonzero(past.conflicts.overwriter >= 0))
        return {"passed_over": passed_over} | (
            {} if condition == "past" else {"inferred": len(past.conflict_edges.before)}
        )


def _find_anomaly(condition: Condition, traced: ReadsFrom) -> Anomaly | None:
    """Return an anomaly that violates the condition, or None."""
    if (unexplained := _find_read_anomaly(traced, condition)) is not None:
        return unexplained
    patterns = BadPatterns(traced)
    found = _find_pattern(patterns, condition)
    return None if found is None else explain_pattern(traced, found[1])


def _find_read_anomaly(traced: ReadsFrom, condition: Condition) -> Anomaly | None:
    """Return the first read anomaly that violates the condition, or None."""
    if condition != "causes":
        return find_read_anomaly(traced)
    fixed = {identity(traced.keys[key]) for key in traced.fixed}
    unsure_keys = {
        identity(key) for key, _ in traced.initial_values
    } - fixed  # these reads may have seen an intermediate write
    others = [read for read in traced.read_anomalies if identity(read.key) not in unsure_keys]
    return find_read_anomaly(replace(traced, read_anomalies=tuple(others)), ignore=_ignored_kinds(condition))


def _ignored_kinds(condition: Condition) -> tuple[ReadAnomalyKind, ...]:
    """Return the kinds of read anomaly to ignore: internal and intermediate reads create no causal cycle."""
    return ("internal", "intermediate") if condition == "causes" else ()


def _find_pattern(patterns: BadPatterns, condition: Condition) -> tuple[Condition, BadPattern] | None:
    """Return the first bad pattern that the condition forbids, with the weakest condition that forbids it."""
    if patterns.circular is not None:
        return "causes", patterns.circular
    if condition == "causes":
        return None
    if found := patterns.overwritten or patterns.cyclic_past:
        return "past", found
    if condition == "past":
        return None
    if patterns.cyclic_arbitration is not None:
        return "arbitration", patterns.cyclic_arbitration
    if condition == "real-time" and patterns.traced.history.header.has_real_time:
        in_time = patterns.cyclic_real_time
        return None if in_time is None else ("real-time", in_time)
    return None
