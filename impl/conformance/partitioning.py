"""The adapter, the request and the client of the suite for partitioning functions."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Sequence
from functools import cache
from itertools import islice, permutations
from typing import Any, Final

from ..node import Invocation, Outcome, Request, Value
from ..sequential import SequentialClient
from .store import Result

__all__ = ["Locate", "Partitioner"]

KEY_FAMILIES: Final = ("sequential", "anagrams", "shared prefix")


class Partitioner(ABC):
    """The adapter for a library that maps keys to nodes. Its constructor takes no arguments, and creates an empty ring."""

    @abstractmethod
    def add(self, node: str) -> None:
        """Add a node that is not a member."""

    @abstractmethod
    def remove(self, node: str) -> None:
        """Remove a member, which is never the last one."""

    @abstractmethod
    def locate(self, key: str) -> str:
        """Return the member that owns a key."""


class Locate(Request, frozen=True):
    """A request for the owner of each key among `nodes`, which are in the order of their joining."""

    nodes: tuple[str, ...]
    keys: tuple[str, ...]


@cache
def key_family(name: str, count: int) -> tuple[str, ...]:
    """Return the first keys of one of `KEY_FAMILIES`, which are realistic and hard for a weak hash function."""
    if name == "anagrams":
        return tuple("".join(letters) for letters in islice(permutations("calmfruit"), count))
    pattern = "user:{}" if name == "sequential" else "shop/eu/orders/2026/{:06}/open"
    return tuple(map(pattern.format, range(count)))


def changed_node(before: Sequence[str], after: Sequence[str]) -> str | None:
    """Return the node that has joined or left, or None unless that is the only difference between the two lists."""
    if after and list(after[:-1]) == list(before):
        return after[-1]
    return next((node for node in before if [each for each in before if each != node] == list(after)), None)


class LocateClient(SequentialClient):
    """Action: locate. Its key is a family of keys, its argument the nodes, and its result their numbers of keys.

    The note `located` has the owner of each key, as a digit: its index among the nodes, or "?" if it is none of them.
    Settings: `keys` (the number of keys).
    """

    async def perform(self, invocation: Invocation) -> tuple[Outcome, Value]:
        """Locate the keys in the process of the invocation's node.

        Raises:
            ValueError: The reply does not have one string for each key.
        """
        nodes: Any = invocation.argument
        keys = key_family(str(invocation.key), self.context.settings["keys"])
        reply = await self.call(invocation.node or self.context.peers[0], Locate(0, nodes, keys))
        if not isinstance(reply, Result):
            return "info", getattr(reply, "text", "the reply is not a result")
        owners: Any = reply.value
        if not isinstance(owners, tuple) or len(owners) != len(keys) or set(map(type, owners)) != {str}:
            raise ValueError(f"the result must list one node for each of {len(keys)} keys, not {owners!r:.100}")
        digits = {node: str(index) for index, node in enumerate(nodes)}
        self.out.note("located", "".join(digits.get(owner, "?") for owner in owners))
        return "ok", {**dict.fromkeys(nodes, 0), **Counter(owners)}
