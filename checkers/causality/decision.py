"""The causal models: no circularity, weak causal consistency, causal convergence, also in real time or of transactions."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from typing import Any, Final

import numpy as np

from ...histories.history import History
from ...histories.values import identity
from ..reads_from.excuses import excuse
from ..reads_from.reading import findings, minimal_anomaly, not_applicable, proven
from ..reads_from.traced import NO_CLOCK, NotApplicable, Numbers, OddKind, Outside, ReadsFrom
from ..reads_from.tracing import reads_from
from ..verdict import Anomaly, Refuted, Undecided, Upheld, Verdict
from .oddities import odd
from .order import too_large
from .patterns import Pattern, Patterns
from .telling import involved, tell
from .witness import CausalWitness, Demand

DEMANDS: Final[dict[str, Demand]] = {
    "causal.no-circularity": "causes",
    "causal.weak": "past",
    "causal.convergence": "arbitration",
    "isolation.causal": "arbitration",
    "causal.real-time": "real-time",
}
"""What an order of all operations must do for each model to hold."""

_METHODS: Final[dict[Demand, str]] = {
    "causes": "session order and reads-from have no cycle",
    "past": "the causal past of every read, as vector clocks",
    "arbitration": "vector clocks, and one order of the writes that all reads allow",
    "real-time": "vector clocks, and one order of all operations that reads and real time allow",
}


def decide(history: History, ids: Sequence[str], *, outside: Outside = "nothing") -> dict[str, Verdict]:
    """The verdict on each of these models. O(n k) for n reads and writes of k sessions.

    A transaction counts as one operation.

    Raises:
        MalformedHistory: the history cannot be paired, or a transaction is no list of reads and writes.
    """
    try:
        checker = _Decision(reads_from(history, outside=outside), outside)
    except NotApplicable as problem:
        return {name: not_applicable(problem, history, **_about(name)) for name in ids}
    return {name: checker.verdict(name) for name in ids}


def _about(name: str) -> dict[str, str]:
    return {"checker": "causality", "consistency": name, "method": _METHODS[DEMANDS[name]]}


class _Decision:
    """One history, for all models."""

    def __init__(self, traced: ReadsFrom, outside: Outside) -> None:
        self.traced, self.outside = traced, outside
        self.patterns = Patterns(traced)
        self.minimal: dict[Pattern, Anomaly] = {}
        self.findings = findings(traced, checker="", consistency="", method="")

    def verdict(self, name: str) -> Verdict:
        demand = DEMANDS[name]
        about: dict[str, Any] = {**self.findings, **_about(name)}
        if (unexplained := _unexplained(self.traced, demand)) is not None:
            return self._refuted(unexplained, demand, about)
        if (size := self._too_large(demand)) is not None:
            return Undecided(size, **about)
        if (found := _pattern(self.patterns, demand)) is not None:
            return self._refuted(self._anomaly(*found), demand, about)
        if self.traced.oddities:
            return Undecided("a read is explained by no write that stood, so that not all causes are known", **about)
        if demand == "real-time" and not self.traced.history.header.tells_real_time:
            return Undecided(f"not applicable: {NO_CLOCK}", **about)
        about["evidence"] = {**about["evidence"], **self._counts(demand)}
        upheld = Upheld(**about, witness=CausalWitness(self._order(demand), demand, self.outside))
        return proven(self.traced, upheld)

    def _refuted(self, anomaly: Anomaly, demand: Demand, about: dict[str, Any]) -> Verdict:
        """By an anomaly, unless something that is not known of the history would explain it."""
        reason = excuse(
            self.traced,
            anomaly.history,
            self.outside,
            lambda other: _shown(demand, other) is None,
            but=_ignored(demand),
        )
        return Refuted(anomaly, **about) if reason is None else Undecided(reason, **about)

    def _too_large(self, demand: Demand) -> str | None:
        """Why the clocks are not even begun with."""
        if demand == "causes" or self.patterns.past.causes.is_cyclic:
            return None
        return too_large(len(self.traced), self.patterns.past.chains)

    def _anomaly(self, demand: Demand, pattern: Pattern) -> Anomaly:
        if pattern not in self.minimal:
            rows = involved(self.traced, pattern)
            self.minimal[pattern] = minimal_anomaly(self.traced, rows, partial(_shown, demand))
        return self.minimal[pattern]

    def _order(self, demand: Demand) -> Numbers:
        """All transactions as the demand wants them."""
        match demand:
            case "causes" | "past":
                return self.patterns.past.causes.order
            case "arbitration":
                return self.patterns.arbitration.order
            case "real-time":
                order = self.patterns.in_real_time.order
                return order[order < len(self.traced)]

    def _counts(self, demand: Demand) -> dict[str, int]:
        past = self.patterns.past
        if demand == "causes":
            return {}
        passed_over = int(np.count_nonzero(past.conflicts.overwriter >= 0))
        return {"passed_over": passed_over} | (
            {} if demand == "past" else {"inferred": len(past.conflict_edges.before)}
        )


def _shown(demand: Demand, traced: ReadsFrom) -> Anomaly | None:
    """What the history shows against a demand."""
    if (unexplained := _unexplained(traced, demand)) is not None:
        return unexplained
    patterns = Patterns(traced)
    found = _pattern(patterns, demand)
    return None if found is None else tell(traced, found[1])


def _unexplained(traced: ReadsFrom, demand: Demand) -> Anomaly | None:
    """A read without a write."""
    if demand != "causes":
        return odd(traced)
    fixed = {identity(traced.keys[key]) for key in traced.fixed}
    passing = {identity(key) for key, _ in traced.started_as} - fixed  # it may have read what was there for a while
    others = [oddity for oddity in traced.oddities if identity(oddity.key) not in passing]
    return odd(replace(traced, oddities=tuple(others)), but=_ignored(demand))


def _ignored(demand: Demand) -> tuple[OddKind, ...]:
    """What a transaction read of itself, or of what another one overwrote, makes nothing its own cause."""
    return ("internal", "intermediate") if demand == "causes" else ()


def _pattern(patterns: Patterns, demand: Demand) -> tuple[Demand, Pattern] | None:
    """The first pattern that the demand forbids, and the least demand that forbids it."""
    if patterns.circular is not None:
        return "causes", patterns.circular
    if demand == "causes":
        return None
    if found := patterns.overwritten or patterns.torn:
        return "past", found
    if demand == "past":
        return None
    if patterns.disagreement is not None:
        return "arbitration", patterns.disagreement
    if demand == "real-time" and patterns.traced.history.header.tells_real_time:
        in_time = patterns.disagreement_in_time
        return None if in_time is None else ("real-time", in_time)
    return None
