"""The cache's placement function as an adapter for the suite `partitioning`, and its mutants."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from ...conformance.partitioning import Partitioner
from ...mutants import mutants_in
from . import mutants
from .placement import rendezvous


class Rendezvous(Partitioner):
    """Rendezvous hashing over the members."""

    def __init__(self) -> None:
        self.nodes: list[str] = []

    def add(self, node: str) -> None:
        self.nodes.append(node)

    def remove(self, node: str) -> None:
        self.nodes.remove(node)

    def locate(self, key: str) -> str:
        return self.place(key, self.nodes)

    def place(self, key: str, nodes: Sequence[str]) -> str:
        return rendezvous(key, nodes)


class SumOfCharacters(Rendezvous):
    """Hashes a key by the sum of its characters, so anagrams collide."""

    def place(self, key: str, nodes: Sequence[str]) -> str:
        return mutants.SumOfCharacters.place(key, nodes)


class Modulo(Rendezvous):
    """Places a key by its hash modulo the number of nodes."""

    def place(self, key: str, nodes: Sequence[str]) -> str:
        return mutants.Modulo.place(key, sorted(nodes))


class BuiltinHash(Rendezvous):
    """Uses Python's hash of a key, which differs between processes."""

    def place(self, key: str, nodes: Sequence[str]) -> str:
        return rendezvous(str(hash(key)), nodes)


class HashesPositions(Rendezvous):
    """Weighs a node by its position in the list, and not by its name."""

    def place(self, key: str, nodes: Sequence[str]) -> str:
        return nodes[int(rendezvous(key, [str(index) for index in range(len(nodes))]))]


class NeverRemoves(Rendezvous):
    """Keeps a node that has left."""

    def remove(self, node: str) -> None:
        """Do nothing."""


MUTANTS: Final = mutants_in(globals(), Rendezvous, exclude=(Rendezvous,))
