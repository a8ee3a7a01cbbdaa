"""A register's operations, grouped into chains that are contiguous in every linearization."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from .zones import ZoneSchedule


class Arrangement(NamedTuple):
    """Chains of operations, and the time at which each chain has exclusive use of the register."""

    chains: Sequence[Sequence[int]]
    schedule: ZoneSchedule

    def order(self) -> list[int]:
        """Return the operations of all chains in linearization order."""
        return [each for number in self.schedule.order() for each in self.chains[number]]
