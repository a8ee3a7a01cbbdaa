"""The claim that every suite has: no handler raises an exception."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import Final

from ...checkers.verdict import Anomaly, Refuted, Upheld, Verdict
from ...harness.simulator.node_errors import DETAILS_SEPARATOR
from ...histories.evidence import Evidence
from ..claim import Claim, Trials
from .suite import SuiteClaim

NO_EXCEPTIONS: Final = "no_exceptions"
"""The last part of the claim's id."""

CAUGHT: Final = "caught"
"""The code of the coverage entry for an exception that a suite catches itself, so that it crashes no node."""


def check_no_exceptions(evidence: Evidence) -> Verdict:
    """Check that no node or client raised an exception. The anomaly is the first one."""
    operations = len(evidence.history.operations)
    if not evidence.exceptions:
        return Upheld(checker="no exceptions", operations=operations)
    first, *details = evidence.exceptions[0].split(DETAILS_SEPARATOR)
    explanation = (f"A handler raised an exception: {first}", *details, "The simulator treats an exception as a crash.")
    return Refuted(Anomaly(kind="exception", explanation=explanation), checker="no exceptions", operations=operations)


def exception_claim(claims: Iterable[Claim]) -> SuiteClaim | None:
    """Return the claim about exceptions, or None if it is not among the claims or does not apply."""
    applicable = (claim for claim in claims if isinstance(claim, SuiteClaim) and not claim.not_applicable)
    return next((claim for claim in applicable if claim.id.endswith(f".{NO_EXCEPTIONS}")), None)


def with_exception_claim(claims: Sequence[SuiteClaim]) -> tuple[SuiteClaim, ...]:
    """Return the claims, followed by the claim about exceptions, unless the suite has its own.

    The claim shares the runs of the first applicable claim.
    """
    if any(claim.id.endswith(f".{NO_EXCEPTIONS}") for claim in claims):
        return tuple(claims)
    first = next(claim for claim in claims if not claim.not_applicable and isinstance(claim.by, Trials))
    assert isinstance(first.by, Trials)
    added = SuiteClaim(
        id=f"{first.id.rpartition('.')[0]}.{NO_EXCEPTIONS}",
        statement="No handler of a node or client raises an exception.",
        by=replace(first.by, checker=check_no_exceptions, blames=frozenset()),
        has_no_requests=first.has_no_requests,
    )
    return *claims, added
