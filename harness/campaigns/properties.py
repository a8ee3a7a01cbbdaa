"""A claim in the form in which the harness checks it."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from ...checkers.verdict import RunChecker
from ...histories.evidence import Evidence
from .features import Feature
from .hints import ProposeHints
from .notes import NeededNotes


@dataclass(frozen=True, kw_only=True)
class Property:
    """The part of a claim that can be checked on a single run.

    Attributes:
        claim: The claim id.
        checker: The checker, which takes the evidence of one run.
        antecedent: Counts how often the claim was at risk in a run. None means that it always is.
        features: What must work in at least one run.
        blames: The fault kinds that a refutation must depend on: without them, the same plan must not be refuted.
        is_sometimes: Whether a refuted run demonstrates the claim instead of being a failure.
        is_eventually: Whether the claim is of the kind *eventually*.
        nodes: The cluster size that the claim is about, or None for any size that the system supports.
        vagueness: The reporting order if several claims fail. The lowest value is the most specific and comes first.
        notes: What the nodes must record in some run for the claim to apply.
        needs_requests: Whether a run is vacuous unless the workload's minimum of requests succeeded under faults.
        needs_only_one_run: Whether one conclusive run among the campaign's seeds is enough.
        is_required: Whether a refutation affects the exit status.
        is_composite: Whether the checker is a conjunction of the checks of other claims.
        hints: Proposes changes that may remove a failure. Each is shown only if its rerun upholds the claim.
    """

    claim: str
    checker: RunChecker
    antecedent: Callable[[Evidence], int] | None = None
    features: tuple[Feature, ...] = ()
    blames: frozenset[str] = frozenset()
    is_sometimes: bool = False
    is_eventually: bool = False
    nodes: int | None = None
    vagueness: int = 0
    notes: NeededNotes = ()
    needs_requests: bool = True
    needs_only_one_run: bool = False
    is_required: bool = True
    is_composite: bool = False
    hints: ProposeHints | None = None
