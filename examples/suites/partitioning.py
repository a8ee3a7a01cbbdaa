"""A skeleton for the suite `partitioning`: a consistent hash ring. Replace it with calls to your own.

upheld conform partitioning examples/suites/partitioning.py
"""

from __future__ import annotations

from bisect import bisect
from hashlib import blake2b

from upheld.conformance import Implementation, Partitioner

POINTS = 100


def _hash(text: str) -> bytes:
    return blake2b(text.encode(), digest_size=8).digest()


class Ring(Partitioner):
    """A key belongs to the node of the next point on the ring."""

    def __init__(self) -> None:
        self.points: list[tuple[bytes, str]] = []

    def add(self, node: str) -> None:
        """Add the points of a node."""
        self.points = sorted([*self.points, *((_hash(f"{node}#{number}"), node) for number in range(POINTS))])

    def remove(self, node: str) -> None:
        """Remove the points of a node."""
        self.points = [point for point in self.points if point[1] != node]

    def locate(self, key: str) -> str:
        """Return the owner of a key."""
        return self.points[bisect(self.points, (_hash(key), "")) % len(self.points)][1]


IMPLEMENTATION = Implementation(Ring, settings={"imbalance": 0.5, "needless_moves": 0.0})  # the default tolerances
