"""Running a conformance suite: finding the claims that apply, and testing them."""

from __future__ import annotations

from collections.abc import Sequence

from ..harness.campaigns.options import Options
from .conformance.suite import SuiteClaim
from .registry import open_registry
from .results import ClaimResult
from .verification import verify


def run_suite(origin: str, options: Options, only: Sequence[str] = ()) -> list[ClaimResult]:
    """Test the claims that apply."""
    from .groups import run_groups  # noqa: PLC0415

    registry = open_registry([origin])
    claims = [c for c in registry.select(only) if isinstance(c, SuiteClaim) and not c.not_applicable]
    seen: set[str] = set()
    for group in run_groups([c for c in claims if c.notes], registry, options):
        wanted = {kind for c in claims if c.id in group.claims for kind in c.notes}
        for seed in range(20):
            if wanted <= seen:
                break
            seen |= {note.kind for note in group.run(group.plan(seed)).evidence.trace}
    return verify([c for c in claims if set(c.notes) <= seen], registry, options)
