"""Reads the counts in a verdict of trace validation. Every campaign asks for them, so this imports none of `traces`."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from .verdict import Verdict

CHECKER: Final = "behaviour"


def fields_compared(verdict: Verdict) -> dict[str, int]:
    """Return how often each field that the mapping expected was compared, if `verdict` is that of a `Refines` checker."""
    entries = (each for each in verdict.coverage if each.kind == "field") if verdict.checker == CHECKER else ()
    return dict(sorted((each.name, each.count if each.treatment == "checked" else 0) for each in entries))


def steps_taken(verdict: Verdict) -> dict[str, int]:
    """Return how often each action was taken, if `verdict` is that of a `Refines` checker or contains one."""
    evidence = verdict.evidence if verdict.checker == CHECKER else verdict.evidence.get(CHECKER)
    steps = evidence.get("steps") if isinstance(evidence, Mapping) else None
    return dict(sorted(steps.items())) if isinstance(steps, Mapping) else {}
