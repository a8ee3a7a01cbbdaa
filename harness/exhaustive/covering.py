"""State subsumption: among states with equal actors and observers, skip those that an earlier state covers."""

from __future__ import annotations

from collections.abc import Iterator
from operator import ge
from typing import Final, TypeAlias

from .space import Amounts, bits_of

ANY_ACTOR: Final = -1

Resources: TypeAlias = tuple[int, Amounts, int]
"""The resources of a state: the messages in flight, the remaining bounds, and the actor that must move next."""

LINEAR_SCAN_MAX: Final = 16
"""The largest list that is searched linearly. Longer lists use an index."""


class Covering(list[Resources]):
    """The resources of the visited states that have the same actors and observers."""

    __slots__ = ("_holders", "_indexed")

    def admit(self, resources: Resources) -> bool:
        """Add `resources` unless an existing entry covers them, and return whether they were added."""
        bag, left, turn = resources
        for other_bag, other_left, other_turn in self if len(self) <= LINEAR_SCAN_MAX else self._holding(bag):
            if bag & other_bag == bag and other_turn in {ANY_ACTOR, turn} and all(map(ge, other_left, left)):
                return False
        self.append(resources)
        if len(self) == LINEAR_SCAN_MAX:
            self._holders: dict[int, int] = {}
            self._indexed = 0
        return True

    def _holding(self, bag: int) -> Iterator[Resources]:
        """Yield the entries that contain all messages in `bag`. The index maps each message to a bit set of entries."""
        holders = self._holders
        for place in range(self._indexed, len(self)):
            for bit in bits_of(self[place][0]):
                holders[bit] = holders.get(bit, 0) | 1 << place
        self._indexed = len(self)
        places = (1 << len(self)) - 1
        for bit in bits_of(bag):
            places &= holders.get(bit, 0)
        return (self[place.bit_length() - 1] for place in bits_of(places))


class ExactSet(set[Resources]):
    """The replacement for `Covering` in a search without reductions."""

    __slots__ = ()

    def admit(self, resources: Resources) -> bool:
        """Add `resources` and return whether they are new."""
        is_new = resources not in self
        self.add(resources)
        return is_new
