"""The verdict on `causal`, from the verdicts on its variants.

Both causal memory and causal convergence are called causal consistency, and neither implies the other (Bouajjani et al.,
"On Verifying Causal Consistency", 2017). So `causal` is upheld if either is upheld, and refuted if all that apply are
refuted. Causal convergence applies to every data type that causal memory applies to.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Final

from ..histories.coverage import CoverageEntry
from ..histories.history import History
from ..specs.consistency.causal_name import CAUSAL
from .consistency import ConsistencyCheck, ModelVerdict
from .verdict import Anomaly, Refuted, Undecided, Upheld, Verdict

MEMORY: Final = "causal.memory"
CONVERGENCE: Final = "causal.convergence"

REFUTED_VARIANTS: Final = "refuted-variants"
"""The code of the coverage entry that names the stronger variants that are refuted."""


def decide_causal(variants: Mapping[str, Verdict], check: ConsistencyCheck) -> ModelVerdict:
    """Return the verdict on `causal`, given the verdict of `check` on each model of `causal.*`."""
    applicable = [name for name in (CONVERGENCE, MEMORY) if name not in check.inapplicable]
    for kind in (Upheld, Undecided):
        for name in applicable:
            if isinstance(variants[name], kind):
                return _implied_by(_note_refuted(variants[name], variants))
    if isinstance(variants["causal.weak"], Refuted):  # one counterexample refutes both
        return _implied_by(variants["causal.weak"])
    convergence = variants[CONVERGENCE]
    memory = variants[MEMORY]
    if isinstance(convergence, Refuted) and isinstance(memory, Refuted):
        anomaly = _join(convergence.anomaly, memory.anomaly, check.history)
        method = f"implication from {CONVERGENCE} and {MEMORY}"
        return ModelVerdict(replace(convergence, anomaly=anomaly, consistency=CAUSAL, method=method), "")
    return _implied_by(convergence)


def _implied_by(variant: Verdict) -> ModelVerdict:
    verdict = replace(variant, consistency=CAUSAL)
    if isinstance(verdict, Undecided):
        return ModelVerdict(verdict, "")
    return ModelVerdict(replace(verdict, method=f"implication from {variant.consistency}"), variant.consistency)


def _note_refuted(verdict: Verdict, variants: Mapping[str, Verdict]) -> Verdict:
    """Name the refuted variants in a note, and in a caveat, which a campaign adds up over its runs."""
    refuted = [name for name, each in variants.items() if isinstance(each, Refuted)]
    if not refuted:
        return verdict
    note = f"stronger variants refuted: {', '.join(refuted)}; to require all variants, check 'causal.*'"
    caveat = CoverageEntry(kind="caveat", name=note, treatment="checked", count=1, code=REFUTED_VARIANTS)
    return replace(verdict, notes=(note, *verdict.notes), coverage=verdict.coverage.with_entries([caveat]))


def _join(convergence: Anomaly, memory: Anomaly, history: History) -> Anomaly:
    """Return both counterexamples as one, because each alone may satisfy the other variant."""
    by_invocation = {each.invocation: each for each in (*convergence.operations, *memory.operations)}
    operations = tuple(by_invocation.values())
    events = {index for each in operations for index in (each.invocation, each.completion)}
    explanation = (*convergence.parts, f"That violates {CONVERGENCE}. {MEMORY} is violated too:", *memory.parts)
    part = history.filter(lambda event: event.index in events)
    return replace(convergence, explanation=explanation, operations=operations, history=part)
