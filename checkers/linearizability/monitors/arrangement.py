"""Operations of a cell in chains: nothing comes between those of one chain."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from .zones import Timetable


class Arrangement(NamedTuple):
    """Operations in chains, and when each chain has the cell to itself."""

    chains: Sequence[Sequence[int]]
    timetable: Timetable

    def order(self) -> list[int]:
        """All of them."""
        return [each for number in self.timetable.order() for each in self.chains[number]]
