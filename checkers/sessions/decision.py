"""The session guarantees, each by itself and taken together: which of them a history refutes."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from typing import Any, Final

import numpy as np

from ...histories.history import History
from ..causality.oddities import odd
from ..causality.order import too_large
from ..causality.patterns import Patterns
from ..causality.witness import CausalWitness
from ..reads_from.excuses import excuse
from ..reads_from.reading import findings, minimal_anomaly, not_applicable, proven, vacuous
from ..reads_from.traced import NotApplicable, Outside, ReadsFrom, part_of
from ..reads_from.tracing import reads_from
from ..verdict import Anomaly, Refuted, Undecided, Upheld, Verdict
from .execution import LIMIT, Outcome, SessionClash, Visibility, explain
from .guarantees import MODELS, Guarantees, Scope, combinations
from .lists import TooMany
from .steps import Steps
from .telling import involved, tell
from .vacuity import Vacuity
from .witness import SessionWitness

_METHOD: Final = "the least visibility that the guarantees force, and a cycle among what they and the reads order"
_CAUSAL: Final = "one causal order that all reads allow, in which a history has all guarantees"


def decide(history: History, ids: Sequence[str], *, outside: Outside = "nothing") -> dict[str, Verdict]:
    """The verdict on each of these models. O(n k log n) for n reads and writes of k sessions.

    A transaction counts as one operation: who sees one of its writes sees all of them.

    Raises:
        MalformedHistory: the history cannot be paired, or a transaction is no list of reads and writes.
    """
    judging = _judging(history, outside, LIMIT)
    return {name: _verdict(judging, *MODELS[name], history, name) for name in ids}


def _judging(history: History, outside: Outside, limit: int) -> Judging | NotApplicable:
    try:
        return Judging(reads_from(history, outside=outside), outside=outside, limit=limit)
    except NotApplicable as problem:
        return problem


def _verdict(
    judging: Judging | NotApplicable, wanted: Guarantees, scope: Scope, history: History, consistency: str = ""
) -> Verdict:
    about: dict[str, Any] = {"checker": "sessions", "consistency": consistency, "method": _METHOD}
    if isinstance(judging, NotApplicable):
        return not_applicable(judging, history, **about)
    about = {**judging.findings, **about}
    if judging.oddity is not None:
        excused = judging.excuse(wanted, scope, judging.oddity)
        return Refuted(judging.oddity, **about) if excused is None else Undecided(excused, **about)
    if judging.causal is not None:
        return _upheld(judging, wanted, judging.causal, **{**about, "method": _CAUSAL})
    nodes = 4 * len(judging.traced)  # up to four for each transaction
    if (size := too_large(nodes, len(judging.traced.sessions))) is not None:
        return Undecided(size, **about)
    found = judging.outcome(wanted, scope)
    if isinstance(found, TooMany):
        return Undecided(str(found), **about)
    if isinstance(found, SessionClash):
        fewest, anomaly = judging.smallest(wanted, scope, found)
        if (excused := judging.excuse(wanted, scope, anomaly)) is not None:
            return Undecided(excused, **about)
        about["evidence"] = {**about["evidence"], "refuted": list(fewest.names)}
        return Refuted(anomaly, **about)
    return _upheld(judging, wanted, SessionWitness(wanted, found), **about)


def _upheld(judging: Judging, wanted: Guarantees, witness: CausalWitness | SessionWitness, **about: Any) -> Verdict:
    """Undecided where no reads could have refuted it."""
    upheld = Upheld(witness=witness, **about)
    if not judging.vacuity.has(wanted):
        return proven(judging.traced, upheld)
    found = proven(judging.traced, replace(upheld, evidence={**upheld.evidence, "vacuous": True}))
    why = "nothing was proven: whatever these reads had returned of the writes that took effect, it would hold"
    return vacuous(found, why) if isinstance(found, Upheld) else found


# --- one traced history held against sets of session guarantees, sharing what one verdict says of another


class Judging:
    """What is known of one history.

    What explains the reads with more guarantees explains them with fewer, and one order of writes for everybody is one for
    each session.

    Attributes:
        limit: how many pairs of writes that no session orders are looked at.
    """

    def __init__(self, traced: ReadsFrom, *, outside: Outside, limit: int = LIMIT) -> None:
        self.traced, self.outside, self.limit = traced, outside, limit
        self._told: dict[tuple[Guarantees, Scope], Anomaly] = {}
        self._known: dict[tuple[Guarantees, Scope], Outcome | TooMany] = {}

    @cached_property
    def steps(self) -> Steps:
        """The history as a graph."""
        return Steps(self.traced)

    @cached_property
    def causal(self) -> CausalWitness | None:
        """An order that shows causal convergence, and with it all guarantees in all forms and scopes; None where none does.

        That is looked for first: it takes less than any of the guarantees by itself. O(n k) for n reads and writes of k
        sessions.
        """
        patterns = Patterns(self.traced)
        past = patterns.past
        if too_large(len(self.traced), past.chains) is not None or patterns.past.causes.is_cyclic:
            return None
        if past.is_overwritten.any() or patterns.arbitration.is_cyclic:
            return None
        return CausalWitness(patterns.arbitration.order, "arbitration", self.outside)

    @cached_property
    def findings(self) -> Mapping[str, Any]:
        """What every verdict on it says."""
        return findings(self.traced, checker="sessions", consistency="", method="")

    @cached_property
    def vacuity(self) -> Vacuity:
        """What its reads could not have refuted."""
        return Vacuity(self.traced)

    @cached_property
    def oddity(self) -> Anomaly | None:
        """A read that no write explains, which no guarantee is needed to refute."""
        return odd(self.traced)

    def outcome(self, wanted: Guarantees, scope: Scope) -> Outcome | TooMany:
        """Whether the guarantees hold, worked out or known already; of reads without oddities."""
        for (known, where), found in self._known.items():
            if isinstance(found, Visibility) and where in {scope, "global"} and wanted <= known:
                return found
            if isinstance(found, SessionClash) and where == scope and known <= wanted:
                return found
        try:
            found = explain(self.steps, wanted, scope, limit=self.limit)
        except TooMany as problem:
            found = problem
        self._known[wanted, scope] = found
        return found

    def fewest(self, wanted: Guarantees, scope: Scope, found: SessionClash) -> tuple[Guarantees, SessionClash]:
        """The fewest of the guarantees that are refuted already, and why; `found` is why all of them are."""
        for fewer in combinations(weak=not (wanted.together or wanted.joined)):
            if fewer <= wanted and fewer != wanted:
                outcome = self.outcome(fewer, scope)
                if isinstance(outcome, SessionClash):
                    return fewer, outcome
        return wanted, found

    def smallest(self, wanted: Guarantees, scope: Scope, found: SessionClash) -> tuple[Guarantees, Anomaly]:
        """The fewest guarantees that are refuted, as the fewest operations show it; `found` is why all of them are.

        With one of these operations less, other guarantees may be refuted still; then that is the answer.
        """
        fewest, found = self.fewest(wanted, scope, found)
        anomaly = self.anomaly(fewest, scope, found)
        assert anomaly.history is not None, "a part of the history shows it"
        shown = np.flatnonzero(
            np.isin(self.traced.invocations, anomaly.history.columns.index) & (self.traced.numbers >= 0)
        )
        for row in shown.tolist() if fewest != wanted else ():
            rest = part_of(self.traced, shown[shown != row])
            if rest is None:
                continue
            smaller = Judging(rest, outside=self.outside, limit=self.limit)
            again = None if smaller.oddity else smaller.outcome(wanted, scope)
            if isinstance(again, SessionClash):
                return smaller.smallest(wanted, scope, again)
        return fewest, anomaly

    def excuse(self, wanted: Guarantees, scope: Scope, anomaly: Anomaly) -> str | None:
        """What would explain the operations of an anomaly, where not all is known; see `excuses`."""

        def holds(other: ReadsFrom) -> bool:
            return not other.oddities and isinstance(explain(Steps(other), wanted, scope, limit=self.limit), Visibility)

        return excuse(self.traced, anomaly.history, self.outside, holds)

    def anomaly(self, wanted: Guarantees, scope: Scope, found: SessionClash) -> Anomaly:
        """The contradiction as the fewest operations show it."""

        def find(part: ReadsFrom) -> Anomaly | None:
            if part.oddities:
                return None
            outcome = explain(Steps(part), wanted, scope, limit=self.limit)
            return tell(part, outcome, wanted) if isinstance(outcome, SessionClash) else None

        if (wanted, scope) not in self._told:
            rows = involved(self.traced, found)
            self._told[wanted, scope] = minimal_anomaly(self.traced, rows, find)
        return self._told[wanted, scope]
