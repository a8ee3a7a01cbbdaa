"""Aliases for programs written against earlier releases. The current names are in `consistency`."""

from __future__ import annotations

from collections.abc import Iterable

from .consistency import BOUNDS, LINEARIZABLE, READS_AND_WRITES, UPDATES, ConsistencyCheck, actions_of
from .consistency import ModelVerdict as Ruling

__all__ = ["BOUNDS", "LINEARIZABLE", "READS_AND_WRITES", "UPDATES", "Hearing", "Ruling", "actions_of"]


class Hearing(ConsistencyCheck):
    """A `ConsistencyCheck` that also has the old method names."""

    def hear(self, ids: Iterable[str]) -> None:
        """Alias of `decide`."""
        self.decide(ids)

    def hear_all(self) -> None:
        """Alias of `decide_all`."""
        self.decide_all()

    def ruling(self, name: str) -> Ruling:
        """Alias of `verdict_on`."""
        return self.verdict_on(name)
