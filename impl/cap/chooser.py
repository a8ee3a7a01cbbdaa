"""A port of the guide's `CAPSystemChooser`, which recommends a kind of system for given requirements."""

from __future__ import annotations

from typing import NamedTuple


class CAPSystemChooser(NamedTuple):
    """The required CAP properties."""

    consistency_required: bool
    availability_required: bool
    partition_tolerance_required: bool

    def choose_system(self) -> str:
        """Return the recommendation (`ChooseSystem`)."""
        if not self.partition_tolerance_required:
            return "CA System - Single node database (not suitable for distributed systems)"
        if self.consistency_required and self.availability_required:
            return "Impossible - Cannot have all three in distributed systems"
        if self.consistency_required:
            return "CP System - Choose Consistency over Availability (e.g., MongoDB, PostgreSQL)"
        if self.availability_required:
            return "AP System - Choose Availability over Consistency (e.g., Cassandra, DynamoDB)"
        return "Unknown configuration"


class SwappedAnswer(CAPSystemChooser):
    """A mutant that swaps the consistency and availability requirements."""

    def choose_system(self) -> str:
        consistency, availability, partition_tolerance = self
        return CAPSystemChooser(availability, consistency, partition_tolerance).choose_system()
