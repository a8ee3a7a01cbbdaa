"""The CAP table: systems grouped by what they preserved during a partition, from the `cap.experiment.*` verdicts."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from ..claims.cap.classes import CLAIM_PREFIX, PARTITIONS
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
        systems: System names by variant.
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
    experiments = {(row.system, row.variant): row for row in results if row.id == f"{CLAIM_PREFIX}{row.system}"}
    if not experiments:
        return []
    groups: dict[tuple[str, str], dict[str, list[str]]] = {}
    tested = dict.fromkeys((row.system, row.variant) for row in results if row.system and row.variant != AS_STATED)
    for system, variant in sorted(tested, key=lambda each: (each[1] != "reference", each[1] != "as-written", each)):
        row = experiments.get((system, variant))
        outcomes = _outcome(row, "consistency"), _outcome(row, "availability")
        groups.setdefault(outcomes, {}).setdefault(variant, []).append(system)
    ordered = sorted(groups, key=lambda outcomes: [OUTCOMES.index(outcome) for outcome in outcomes])
    return [PartitionRow(*outcomes, groups[outcomes]) for outcomes in ordered]


def _outcome(row: ClaimResult | None, name: str) -> str:
    if row is None:
        return "not tested"
    if name in row.evidence.get("given_up", ()):
        return "given up"
    return "preserved" if row.verdict == "upheld" and name in row.evidence.get("preserved", ()) else "undecided"
