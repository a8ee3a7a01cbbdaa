"""Counts of the situations that put a claim about a replicated log at risk."""

from __future__ import annotations

from typing import Final

from ...histories.evidence import Evidence

WRITES: Final = frozenset({"put", "delete", "cas"})


def elections(evidence: Evidence) -> int:
    """Count the successful elections after the first."""
    return max(0, len(evidence.trace.of_kind("leads")) - 1)


def retried_writes(evidence: Evidence) -> int:
    """Count the retries of writes by clients."""
    return sum(event.process == "retries" and event.action in WRITES for event in evidence.history.nemesis())
