"""A persistent set that grows without copying, for the messages of a long log.

Sets derived from one another share a table of elements in insertion order, and each set is a prefix of it. The table is
copied only when a set is extended for the second time.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from collections.abc import Set as AbstractSet
from itertools import islice
from typing import Any


class GrowingSet(AbstractSet[Any]):
    """A replacement for `frozenset` with a fast union for a few new elements.

    Args:
        positions: The shared table: the position of each element, in insertion order.
        end: The length of the prefix that belongs to this set.
        hash_sum: The sum of the hashes of its elements.
    """

    __slots__ = ("end", "hash_sum", "positions")

    def __init__(self, positions: dict[Any, int], end: int, hash_sum: int) -> None:
        self.positions, self.end, self.hash_sum = positions, end, hash_sum

    @classmethod
    def _from_iterable(cls, elements: Iterable[Any]) -> AbstractSet[Any]:
        return growing_set_of(elements)

    def __contains__(self, element: object) -> bool:
        return self.positions.get(element, self.end) < self.end

    def __iter__(self) -> Iterator[Any]:
        return islice(self.positions, self.end)

    def __len__(self) -> int:
        return self.end

    def __hash__(self) -> int:
        return hash(self.hash_sum)

    def __eq__(self, other: object) -> bool:
        if isinstance(other, GrowingSet) and (self.end, self.hash_sum) != (other.end, other.hash_sum):
            return False
        return self is other or super().__eq__(other)

    def __getattr__(self, name: str) -> Any:
        """Delegate all other methods to a `frozenset` copy."""
        return getattr(frozenset(self), name)

    def __or__(self, others: Iterable[Any]) -> AbstractSet[Any]:
        new = [other for other in dict.fromkeys(others) if other not in self]
        if not new:
            return self
        is_latest = self.end == len(self.positions)
        positions = self.positions if is_latest else dict(zip(self, range(self.end), strict=True))
        positions.update(zip(new, range(self.end, self.end + len(new)), strict=True))
        return GrowingSet(positions, self.end + len(new), self.hash_sum + sum(map(hash, new)))


def growing_set_of(elements: Iterable[Any]) -> GrowingSet:
    positions = {element: position for position, element in enumerate(dict.fromkeys(elements))}
    return GrowingSet(positions, len(positions), sum(map(hash, positions)))
