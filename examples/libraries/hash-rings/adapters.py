"""Adapters for two Python packages: `pip install uhashring clandestined`.

upheld conform partitioning adapters.py:Uhashring
"""

from __future__ import annotations

from upheld.conformance import Partitioner


class Uhashring(Partitioner):
    """The consistent hash ring of uhashring."""

    def __init__(self) -> None:
        from uhashring import HashRing  # noqa: PLC0415  # each adapter needs only its own package

        self.ring = HashRing()

    def add(self, node: str) -> None:
        """Add a node."""
        self.ring.add_node(node)

    def remove(self, node: str) -> None:
        """Remove a node."""
        self.ring.remove_node(node)

    def locate(self, key: str) -> str:
        """Return the owner of a key."""
        return self.ring.get_node(key)


class Clandestined(Uhashring):
    """The rendezvous hashing of clandestined, which adds and removes nodes in the same way."""

    def __init__(self) -> None:
        from clandestined import RendezvousHash  # noqa: PLC0415  # as above

        self.ring = RendezvousHash()

    def locate(self, key: str) -> str:
        """Return the owner of a key."""
        return self.ring.find_node(key)
