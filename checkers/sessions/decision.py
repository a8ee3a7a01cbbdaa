"""Entry point for the session guarantees, individually and in combination."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import cached_property
from typing import Any, Final

import numpy as np

from ...histories.history import History
from ..causality.joined_order import NeedsBridge
from ..causality.order import check_clock_size
from ..causality.patterns import BadPatterns
from ..causality.read_anomalies import find_read_anomaly
from ..causality.witness import CausalWitness
from ..evidence import vacuous
from ..limits import search_limit
from ..reads_from.assumptions import explaining_assumption
from ..reads_from.explain import not_applicable, verdict_metadata
from ..reads_from.inference import reads_from
from ..reads_from.relation import NotApplicable, Outside, ReadsFrom, restrict
from ..reads_from.shrinking import shrunk_anomaly
from ..verdict import Anomaly, Refuted, Undecided, Upheld, Verdict
from .execution import WRITE_PAIRS_MAX, AbstractExecution, Outcome, SessionConflict, find_execution
from .explain import explain_conflict, involved_rows
from .graph import SessionGraph
from .guarantees import MODELS, Guarantees, Scope, combinations
from .lists import TooManyPairs
from .vacuity import Vacuity
from .witness import SessionWitness

VACUOUS: Final = "nothing was proven: the guarantee would hold whichever writes these reads had returned"

_METHOD: Final = "least visibility relation, and cycle detection in the arbitration constraints"
_CAUSAL: Final = "causal convergence, which implies all session guarantees"


def decide(history: History, ids: Sequence[str], *, outside: Outside = "nothing") -> dict[str, Verdict]:
    """Return the verdict for each model in `ids`, in O(n k log n) for n reads and writes in k sessions.

    A transaction counts as one operation: its writes become visible together.

    Raises:
        MalformedHistory: The events cannot be paired, or a transaction is not a list of reads and writes.
    """
    checker = _make_checker(history, outside, search_limit("write-pairs"))
    return {name: _verdict(checker, *MODELS[name], history, name) for name in ids}


def decide_guarantees(history: History, wanted: Guarantees, outside: Outside = "nothing") -> Verdict:
    """Return the verdict on any set of guarantees, with one arbitration order for all sessions."""
    return _verdict(_make_checker(history, outside, search_limit("write-pairs")), wanted, "global", history)


def _make_checker(history: History, outside: Outside, limit: int) -> SessionChecker | NotApplicable:
    try:
        return SessionChecker(reads_from(history, outside=outside), outside=outside, limit=limit)
    except NotApplicable as problem:
        return problem


def _verdict(
    checker: SessionChecker | NotApplicable, wanted: Guarantees, scope: Scope, history: History, consistency: str = ""
) -> Verdict:
    metadata: dict[str, Any] = {"checker": "sessions", "consistency": consistency, "method": _METHOD}
    if isinstance(checker, NotApplicable):
        return not_applicable(checker, history, **metadata)
    metadata = {**checker.metadata, **metadata}
    if checker.read_anomaly is not None:
        assumption = checker.explaining_assumption(wanted, scope, checker.read_anomaly)
        return Refuted(checker.read_anomaly, **metadata) if assumption is None else Undecided(assumption, **metadata)
    if checker.causal is not None:
        return _upheld(checker, wanted, checker.causal, **{**metadata, "method": _CAUSAL})
    nodes = 4 * len(checker.relation)  # up to four for each transaction
    if (reason := check_clock_size(nodes, len(checker.relation.sessions))) is not None:
        return Undecided(reason, **metadata)
    outcome = checker.outcome(wanted, scope)
    if isinstance(outcome, TooManyPairs):
        return Undecided(str(outcome), **metadata)
    if isinstance(outcome, SessionConflict):
        violated_subset, anomaly = checker.minimize_conflict(wanted, scope, outcome)
        if (assumption := checker.explaining_assumption(wanted, scope, anomaly)) is not None:
            return Undecided(assumption, **metadata)
        metadata["evidence"] = {**metadata["evidence"], "refuted": list(violated_subset.names)}
        return Refuted(anomaly, **metadata)
    return _upheld(checker, wanted, SessionWitness(wanted, outcome), **metadata)


def _upheld(
    checker: SessionChecker, wanted: Guarantees, witness: CausalWitness | SessionWitness, /, **metadata: Any
) -> Verdict:
    """Return Upheld, or a vacuous verdict if no results of the reads could have violated the guarantees."""
    upheld = Upheld(witness=witness, **metadata)
    if not checker.vacuity.is_vacuous(wanted):
        return upheld
    return vacuous(replace(upheld, evidence={**upheld.evidence, "vacuous": True}), VACUOUS)


class SessionChecker:
    """Checks one history against sets of session guarantees, reusing results between them.

    An execution that satisfies a set of guarantees satisfies its subsets, and a global arbitration order is also a
    valid local one.

    Attributes:
        limit: The maximum number of unordered pairs of writes to examine.
    """

    def __init__(self, relation: ReadsFrom, *, outside: Outside, limit: int = WRITE_PAIRS_MAX) -> None:
        self.relation, self.outside, self.limit = relation, outside, limit
        self._anomalies: dict[tuple[Guarantees, Scope], Anomaly] = {}
        self._outcomes: dict[tuple[Guarantees, Scope], Outcome | TooManyPairs] = {}

    @cached_property
    def graph(self) -> SessionGraph:
        return SessionGraph(self.relation)

    @cached_property
    def causal(self) -> CausalWitness | None:
        """A witness of causal convergence, which implies every guarantee in every form and scope, or None.

        It is tried first because it costs less than any single guarantee: O(n k) for n reads and writes in k sessions.
        """
        patterns = BadPatterns.with_narrow_clocks(self.relation)
        while True:
            past = patterns.causal_order
            if check_clock_size(len(self.relation), past.chains) is not None or past.causes.is_cyclic:
                return None
            if not past.is_overwritten.any() and not patterns.arbitration.is_cyclic:
                return CausalWitness(patterns.arbitration.order, "arbitration", self.outside)
            with suppress(NeedsBridge):
                if past is past.exact or patterns.overwritten or patterns.cyclic_arbitration:
                    return None
            patterns = patterns.refined()

    @cached_property
    def metadata(self) -> Mapping[str, Any]:
        """The keyword arguments common to all verdicts on the history."""
        return verdict_metadata(self.relation, checker="sessions", consistency="", method="")

    @cached_property
    def vacuity(self) -> Vacuity:
        return Vacuity(self.relation)

    @cached_property
    def read_anomaly(self) -> Anomaly | None:
        """The first read anomaly, which violates every set of guarantees."""
        return find_read_anomaly(self.relation)

    def outcome(self, wanted: Guarantees, scope: Scope) -> Outcome | TooManyPairs:
        """Check the guarantees, reusing an earlier result if possible. Requires a history without read anomalies."""
        for (cached_guarantees, cached_scope), outcome in self._outcomes.items():
            if (
                isinstance(outcome, AbstractExecution)
                and cached_scope in {scope, "global"}
                and wanted <= cached_guarantees
            ):
                return outcome
            if isinstance(outcome, SessionConflict) and cached_scope == scope and cached_guarantees <= wanted:
                return outcome
        try:
            outcome = find_execution(self.graph, wanted, scope, limit=self.limit)
        except TooManyPairs as problem:
            outcome = problem
        self._outcomes[wanted, scope] = outcome
        return outcome

    def smallest_violated_subset(
        self, wanted: Guarantees, scope: Scope, conflict: SessionConflict
    ) -> tuple[Guarantees, SessionConflict]:
        """Return the smallest violated subset of `wanted` and its conflict, given the `conflict` of `wanted`."""
        for subset in combinations(weak=not (wanted.strong_monotonic_writes or wanted.strong_writes_follow_reads)):
            if subset <= wanted and subset != wanted:
                outcome = self.outcome(subset, scope)
                if isinstance(outcome, SessionConflict):
                    return subset, outcome
        return wanted, conflict

    def minimize_conflict(
        self, wanted: Guarantees, scope: Scope, conflict: SessionConflict
    ) -> tuple[Guarantees, Anomaly]:
        """Return the smallest violated subset of `wanted` and a minimal anomaly, given the `conflict` of `wanted`.

        If the counterexample still violates other guarantees after one operation is removed, that smaller one is used.
        """
        violated_subset, conflict = self.smallest_violated_subset(wanted, scope, conflict)
        anomaly = self.anomaly(violated_subset, scope, conflict)
        assert anomaly.history is not None, "a minimal anomaly has a history"
        involved = np.flatnonzero(
            np.isin(self.relation.invocations, anomaly.history.columns.index) & (self.relation.numbers >= 0)
        )
        for row in involved.tolist() if violated_subset != wanted else ():
            rest = restrict(self.relation, involved[involved != row])
            if rest is None:
                continue
            smaller = SessionChecker(rest, outside=self.outside, limit=self.limit)
            outcome = None if smaller.read_anomaly else smaller.outcome(wanted, scope)
            if isinstance(outcome, SessionConflict):
                return smaller.minimize_conflict(wanted, scope, outcome)
        return violated_subset, anomaly

    def explaining_assumption(self, wanted: Guarantees, scope: Scope, anomaly: Anomaly) -> str | None:
        """Return the assumption that would explain the anomaly, or None (see `reads_from.assumptions`)."""

        def holds(other: ReadsFrom) -> bool:
            return not other.read_anomalies and isinstance(
                find_execution(SessionGraph(other), wanted, scope, limit=self.limit), AbstractExecution
            )

        return explaining_assumption(self.relation, anomaly.history, self.outside, holds)

    def anomaly(self, wanted: Guarantees, scope: Scope, conflict: SessionConflict) -> Anomaly:
        """Return the minimal anomaly for a conflict."""

        def find(part: ReadsFrom) -> Anomaly | None:
            if part.read_anomalies:
                return None
            outcome = find_execution(SessionGraph(part), wanted, scope, limit=self.limit)
            return explain_conflict(part, outcome, wanted) if isinstance(outcome, SessionConflict) else None

        if (wanted, scope) not in self._anomalies:
            rows = involved_rows(self.relation, conflict)
            self._anomalies[wanted, scope] = shrunk_anomaly(self.relation, rows, find)
        return self._anomalies[wanted, scope]
