"""States with the same actors and observers, and whether one of them can do all that a new one can."""

from __future__ import annotations

from collections.abc import Iterator
from operator import ge
from typing import Final, TypeAlias

from .space import Amounts, bits_of

ANYBODY: Final = -1

Means: TypeAlias = tuple[int, Amounts, int]
"""What the next step can draw on: the messages in flight, what is left of the bounds, and the actor whose turn it is."""

FEW: Final = 16
"""So many are compared one by one; more get an index."""


class Covering(list[Means]):
    """The means of such states."""

    __slots__ = ("_holders", "_indexed")

    def admit(self, means: Means) -> bool:
        """Take these in, unless others have all of them; answers whether it did."""
        bag, left, turn = means
        for other_bag, other_left, other_turn in self if len(self) <= FEW else self._holding(bag):
            if bag & other_bag == bag and other_turn in {ANYBODY, turn} and all(map(ge, other_left, left)):
                return False
        self.append(means)
        if len(self) == FEW:
            self._holders: dict[int, int] = {}
            self._indexed = 0
        return True

    def _holding(self, bag: int) -> Iterator[Means]:
        """Those that have all these messages. The index has, for each message, the places of its holders as bits."""
        holders = self._holders
        for place in range(self._indexed, len(self)):
            for bit in bits_of(self[place][0]):
                holders[bit] = holders.get(bit, 0) | 1 << place
        self._indexed = len(self)
        places = (1 << len(self)) - 1
        for bit in bits_of(bag):
            places &= holders.get(bit, 0)
        return (self[place.bit_length() - 1] for place in bits_of(places))


class Uncovered(set[Means]):
    """The same for a search without reductions."""

    __slots__ = ()

    def admit(self, means: Means) -> bool:
        """Take these in; answers whether they are new."""
        is_new = means not in self
        self.add(means)
        return is_new
