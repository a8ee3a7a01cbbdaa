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
        places: The shared table: the position of each element, in insertion order.
        end: The length of the prefix that belongs to this set.
        total: The sum of the hashes of its elements.
    """

    __slots__ = ("end", "places", "total")

    def __init__(self, places: dict[Any, int], end: int, total: int) -> None:
        self.places, self.end, self.total = places, end, total

    @classmethod
    def _from_iterable(cls, elements: Iterable[Any]) -> AbstractSet[Any]:
        return grown_from(elements)

    def __contains__(self, element: object) -> bool:
        return self.places.get(element, self.end) < self.end

    def __iter__(self) -> Iterator[Any]:
        return islice(self.places, self.end)

    def __len__(self) -> int:
        return self.end

    def __hash__(self) -> int:
        return hash(self.total)

    def __eq__(self, other: object) -> bool:
        if isinstance(other, GrowingSet) and (self.end, self.total) != (other.end, other.total):
            return False
        return self is other or super().__eq__(other)

    def __getattr__(self, name: str) -> Any:
        """Delegate all other methods to a `frozenset` copy."""
        return getattr(frozenset(self), name)

    def __or__(self, others: Iterable[Any]) -> AbstractSet[Any]:
        new = [other for other in dict.fromkeys(others) if other not in self]
        if not new:
            return self
        is_latest = self.end == len(self.places)
        places = self.places if is_latest else dict(zip(self, range(self.end), strict=True))
        places.update(zip(new, range(self.end, self.end + len(new)), strict=True))
        return GrowingSet(places, self.end + len(new), self.total + sum(map(hash, new)))


def grown_from(elements: Iterable[Any]) -> GrowingSet:
    places = {element: place for place, element in enumerate(dict.fromkeys(elements))}
    return GrowingSet(places, len(places), sum(map(hash, places)))
