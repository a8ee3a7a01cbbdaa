"""The CAP table: systems grouped by what they preserved during a partition, from the `cap.experiment.*` verdicts."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from ..claims.cap.classes import CLAIM_PREFIX, PARTITIONS, CapOutcome
from ..claims.results import ClaimResult
from ..harness.system import AS_STATED

CAPTION: Final = f"CAP during a partition (write on one side, read on the other; {PARTITIONS} partitions)"
NOTE: Final = "These results apply to this experiment only, not to other workloads or faults."

OUTCOMES: Final = ("preserved", "given up", "undecided", "not tested")
"""The values of a cell, in the order of the table."""


@dataclass(frozen=True)
class PartitionRow:
    """The systems with the same outcomes.

    Attributes:
        consistency: What happened to their consistency; one of `OUTCOMES`.
        availability: What happened to their availability; one of `OUTCOMES`.
        systems: The names of their experiments, by variant. That is usually the name of the system.
    """

    consistency: str
    availability: str
    systems: dict[str, list[str]]

    @property
    def is_undecided(self) -> bool:
        """Whether the class of these systems is still open."""
        return "undecided" in {self.consistency, self.availability}


def partition_rows(results: Sequence[ClaimResult]) -> list[PartitionRow]:
    """Return the rows of the table, or none if the results include no partition experiment."""
    experiments = [row for row in results if row.system and row.id.startswith(CLAIM_PREFIX)]
    if not experiments:
        return []
    outcomes = {
        (row.id.removeprefix(CLAIM_PREFIX), row.variant): CapOutcome.from_evidence(row.evidence) for row in experiments
    }
    tested = {(row.system, row.variant) for row in experiments}
    for row in results:
        if row.system and row.variant != AS_STATED and (row.system, row.variant) not in tested:
            outcomes[row.system, row.variant] = CapOutcome("not tested", "not tested")
    groups: dict[CapOutcome, dict[str, list[str]]] = {}
    for name, variant in sorted(outcomes, key=lambda each: (each[1] != "reference", each[1] != "as-written", each)):
        groups.setdefault(outcomes[name, variant], {}).setdefault(variant, []).append(name)
    ordered = sorted(groups, key=lambda outcome: [OUTCOMES.index(each) for each in outcome])
    return [PartitionRow(*outcome, groups[outcome]) for outcome in ordered]
