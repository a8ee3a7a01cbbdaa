"""Entry point for the causal models and session guarantees of histories that have no known reads-from relation."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from functools import cached_property
from typing import Any, Final

import msgspec

from ...histories.coverage import Coverage, CoverageEntry
from ...histories.history import History
from ...specs.consistency.lattice import weaker
from ...specs.model import Model
from ..advice import Advice
from ..causality import decision as causality
from ..evidence import vacuous
from ..reads_from.inference import reads_from
from ..reads_from.relation import NO_CLOCK, NotApplicable, Outside
from ..sequential import views
from ..sessions import decision as sessions
from ..sessions.guarantees import Guarantees
from ..step_limits import scaled_limit
from ..verdict import Anomaly, Refuted, Undecided, Upheld, Verdict
from .accesses import Accesses, AccessIndex
from .axioms import AXIOMS, Axioms, Reading, plausible_readings
from .excerpts import find_local_core
from .explain import explain, find_unwritten
from .initial_state import with_any_start, with_likely_start
from .interpretation import interpret
from .search import SearchResult, search, witness_of
from .shrinking import shrink
from .vacuity import is_vacuous

STEPS_DEFAULT: Final = 1_000_000
STEPS_PER_RESULT: Final = 200
"""The default step limit grows by this much for each update and for each cell that a read covers."""
SHRINK_STEPS_MIN: Final = 300_000
VALIDATED_ACCESSES_MAX: Final = 300
"""The size up to which every witness is validated before it is returned. Validation takes quadratic time."""

_CAUSAL: Final = "causal.convergence"
_METHOD: Final = "searching for the updates that each read saw"
_READINGS: Final[dict[Reading, str]] = {
    "last-writer-wins": "the last update wins, in one order of all updates",
    "observed-remove": "a delete or remove affects the updates that it saw, and each key resolves conflicts by itself",
    "remove-wins": "a remove wins against every concurrent add",
    "multi-value": "an update replaces exactly the siblings that it saw",
    "lossy-multi-value": "an update may also replace siblings that it did not see",
    "all-writes": "a read lists all writes that it sees",
}


class VisibilitySearch:
    """Decides the models in `AXIOMS` for one history.

    Raises:
        NotApplicable: The history is not one of registers, maps, sets or counters, or it is too large.
    """

    def __init__(
        self,
        history: History,
        model: Model[Any] | None = None,
        *,
        outside: Outside = "nothing",
        set_aside: Coverage | None = None,
    ) -> None:
        self.history, self.model, self.outside, self.set_aside = history, model, outside, set_aside or Coverage()
        self.accesses = interpret(history, model)
        self.index = AccessIndex(self.accesses)
        self._causal: SearchResult | None = None

    @cached_property
    def has_compound_reads(self) -> bool:
        """Whether reads return siblings or a whole map, which the other checkers would take for single values."""
        accesses = self.accesses
        return accesses.data_type == "siblings" or any(
            each.operation.key is None and accesses.cells[cell].key is not None
            for each in accesses.items
            for cell in each.results
        )

    def applies(self, name: str) -> bool:
        """Return whether the search decides a model for this data type. Causal memory needs reads of single values."""
        is_memory = self.accesses.data_type in {"register", "map"} and not self.has_compound_reads
        return is_memory or not AXIOMS[name].is_serial

    def default_steps(self) -> int:
        return STEPS_DEFAULT + STEPS_PER_RESULT * (len(self.index.items) + len(self.index.observations))

    def decide(self, name: str, steps_max: int | None = None, guarantees: Guarantees | None = None) -> Verdict:
        """Return the verdict on a model, or on other `guarantees`. The search takes at most about `steps_max` steps."""
        axioms, steps_max = AXIOMS[name], scaled_limit(self.default_steps() if steps_max is None else steps_max)
        if guarantees is not None:
            axioms = axioms._replace(guarantees=guarantees)
        about = self._metadata(name)
        if axioms.has_real_time and not self.history.header.has_real_time:
            return Undecided(f"not applicable: {NO_CLOCK}", **about)
        if self.outside == "nothing" and (anomaly := find_unwritten(self.history, self.index)) is not None:
            return Refuted(anomaly, **about)
        accesses, result = self.accesses, self._search(name, axioms, steps_max)
        if result.execution is None and self.outside != "nothing":
            result = search(accesses := with_likely_start(self.index), axioms, steps_max)
        if result.execution is not None:
            return self._upheld(name, accesses, result)
        if self.outside != "nothing":
            relaxed = with_any_start(accesses) if self.outside == "start" else None
            if relaxed is None or (result := search(accesses := relaxed, axioms, steps_max)).execution is not None:
                cause = "another initial state" if self.outside == "start" else "a client outside the excerpt"
                reason = f"no execution was found, but {cause} may explain the reads; check the whole history with"
                return Undecided(f"{reason} --initial VALUE or --initial-by-key", **about)
        about["evidence"] |= {"steps": result.steps}
        index = self.index if accesses is self.accesses else AccessIndex(accesses)
        if (core := result.core) is None and (core := find_local_core(index, axioms, steps_max // 3)) is None:
            reason = f"the search for the updates that each read saw reached its limit of {steps_max:,} steps"
            advice = Advice("raise it with --steps", "steps")
            return Undecided(f"{reason}; {advice.text}, or write each value only once", advice=(advice,), **about)
        counterexample = shrink(index, axioms, core, max(steps_max, SHRINK_STEPS_MIN))
        return Refuted(self._simplest(name, explain(self.history, index, axioms, counterexample)), **about)

    def _search(self, name: str, axioms: Axioms, steps_max: int) -> SearchResult:
        """Search for an execution. A causal one satisfies the weaker models too, and is often easier to find."""
        if name not in weaker(_CAUSAL):
            return search(self.accesses, axioms, steps_max)
        if self._causal is None:
            self._causal = search(self.accesses, AXIOMS[_CAUSAL], steps_max // 4)
        causal = self._causal
        if causal.execution is not None and not causal.excluded:
            return causal
        result = search(self.accesses, axioms, steps_max)
        is_open = result.execution is None and result.core is None
        return causal._replace(excluded=result.excluded) if is_open and causal.execution is not None else result

    def _metadata(self, name: str) -> dict[str, Any]:
        items = self.accesses.items
        updates = sum(each.is_update for each in items)
        return {
            "checker": "sessions" if name.startswith("session.") else "causality",
            "consistency": name,
            "method": _METHOD,
            "operations": len({each.operation.invocation for each in items}),
            "evidence": {
                "sessions": len(self.index.members),
                "reads": len(items) - updates,
                "writes": updates,
                "data_type": self.accesses.data_type,
            },
            "notes": self.history.remarks,
            "coverage": Coverage().with_entries(self._interpretations()),
        }

    def _interpretations(self) -> Iterator[CoverageEntry]:
        """Yield entries for the results that inference had set aside because they are not single values."""
        if not self.has_compound_reads:
            return
        meaning = (
            "the concurrent values of a key (siblings)" if self.accesses.data_type == "siblings" else "a whole map"
        )
        reason = f"a result that was not written is treated as {meaning}"
        yield CoverageEntry(kind="model", name=self.accesses.data_type, treatment="interpreted", reason=reason)
        for entry in self.set_aside.unchecked:
            if entry.code == "unlike-writes":
                yield msgspec.structs.replace(entry, treatment="checked", reason=reason, remedy="", ambiguous_events=())

    def _upheld(self, name: str, accesses: Accesses, result: SearchResult) -> Verdict:
        axioms, about = AXIOMS[name], self._metadata(name)
        if accesses.unchecked is not None:
            return Undecided(
                f"no violation was found, but the search cannot use the outcome of `{accesses.unchecked}`; "
                "write each value only once, or check linearizability",
                **about,
            )
        witness = replace(witness_of(result), model=self.model)
        if len(accesses.items) <= VALIDATED_ACCESSES_MAX:
            witness.validate(accesses)
        about["evidence"] |= {"steps": result.steps, "reading": witness.reading}
        about["notes"] += (*self._notes(accesses, result),)
        upheld = Upheld(witness=witness, **about)
        if is_vacuous(self.index, axioms.guarantees):
            return vacuous(replace(upheld, evidence={**upheld.evidence, "vacuous": True}), sessions.VACUOUS)
        return upheld

    def _notes(self, accesses: Accesses, result: SearchResult) -> Iterator[str]:
        readings = plausible_readings(accesses)
        if result.reading is not None and result.reading != readings[0]:
            outcome = "was ruled out" if readings[0] in result.excluded else "was not found"
            yield (
                f"this holds if {_READINGS[result.reading]} ({result.reading}); "
                f"an execution in which {_READINGS[readings[0]]} ({readings[0]}) {outcome}"
            )
        if result.reading in result.excluded:
            yield (
                "this holds only if a read saw an update that was invoked after the read had completed, which the "
                "model does not forbid; to rule that out, pass --consistency causal.real-time"
            )
        if accesses is not self.accesses:
            yield "the initial state is assumed to be what the first reads suggest"

    def _simplest(self, name: str, anomaly: Anomaly) -> Anomaly:
        """Return the anomaly that the checkers for unique values find in a counterexample, if they apply to it."""
        if anomaly.history is None or self.has_compound_reads or not has_reads_from(anomaly.history, self.outside):
            return anomaly
        decide = sessions.decide if name.startswith("session.") else causality.decide
        if AXIOMS[name].is_serial:
            decide = views.decide
        verdict = decide(anomaly.history, [name], outside=self.outside)[name]
        return verdict.anomaly if isinstance(verdict, Refuted) else anomaly


def has_reads_from(history: History, outside: Outside) -> bool:
    """Return whether each read of a history can be matched to at most one write."""
    try:
        reads_from(history, outside=outside)
    except NotApplicable:
        return False
    return True
