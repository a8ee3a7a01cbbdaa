"""What was put and appended, where each element is added once.

Whoever added or saw something after a put, or after the empty start, is in one chain with it: nobody can have replaced it in
between. In a chain, whoever adds element k has level 2k - 1, and whoever saw k elements 2k. What was added and never seen is a
chain of its own.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Final

from .operations import Core, Linearization, Operations
from .ranks import Reversed, by_rank
from .zones import Zone, ZoneClash, ordered

PUT, APPEND, GET = range(3)

START: Final = 0
"""The chain that began with nothing. That of a put, or of what nobody saw, is one more than the operation's number."""


class ChainClash(Exception):  # it is an answer, and no error
    """These operations cannot all have answered so."""

    def __init__(self, *operations: int) -> None:
        super().__init__(operations)
        self.core = Core(sorted(set(operations)))


def decide(operations: Operations) -> Linearization | Core | None:
    """In time linear in the operations and the elements of the answers; None where something is added again."""
    adds = [each for each in range(len(operations)) if operations.deed[each] != GET]
    adder = {operations.first[each]: each for each in adds}
    if len(adder) < len(adds):
        return None
    try:
        return Linearization(_Chains(operations, adder).order())
    except ChainClash as found:
        return found.core


class _Chains:
    def __init__(self, operations: Operations, adder: Mapping[int, int]) -> None:
        self.operations, self.adder = operations, adder
        self.chain: dict[int, int] = {}
        """Of each operation that took effect."""
        self.level = dict.fromkeys(range(len(operations)), 1)
        self.longest: dict[int, int] = {}
        """Of each chain the first `get` that saw most."""
        completed = [each for each in range(len(operations)) if not operations.is_pending(each)]
        gets = [each for each in completed if operations.deed[each] == GET]
        self.see(gets)
        for chain in sorted(self.longest):
            self.claim(chain)
        for get in gets:
            longest = self.longest[self.chain[get]]
            if self.seen_by(longest)[: len(self.seen_by(get))] != self.seen_by(get):
                raise ChainClash(get, longest)
        for each in completed:
            self.chain.setdefault(each, each + 1)

    def seen_by(self, get: int) -> Sequence[int]:
        """The elements that it answered."""
        return self.operations.lists[self.operations.answer[get]]

    def see(self, gets: Iterable[int]) -> None:
        """Tell of each `get` by the first element which chain it saw."""
        for get in gets:
            seen = self.seen_by(get)
            if seen and seen[0] not in self.adder:
                raise ChainClash(get)
            first = self.adder[seen[0]] if seen else None
            begins_anew = first is not None and self.operations.deed[first] == PUT
            self.chain[get] = first + 1 if first is not None and begins_anew else START
            self.level[get] = 2 * len(seen)
            longest = self.longest.setdefault(self.chain[get], get)
            if self.level[longest] < self.level[get]:
                self.longest[self.chain[get]] = get

    def claim(self, chain: int) -> None:
        """Give to a chain those who added what was seen of it."""
        longest = self.longest[chain]
        for at, element in enumerate(self.seen_by(longest)):
            by = self.adder.get(element)
            if by is None or (self.operations.deed[by] == PUT) != (at == 0 and chain != START):
                raise ChainClash(longest)
            if by in self.chain:
                raise ChainClash(longest, self.longest[self.chain[by]])
            self.chain[by], self.level[by] = chain, 2 * at + 1

    def order(self) -> list[int]:
        """Chain by chain, and in each by level."""
        members: dict[int, list[int]] = {}
        for each in sorted(self.chain):
            members.setdefault(self.chain[each], []).append(each)
        chains = sorted(members)
        order = ordered([self.zone(chain, members[chain]) for chain in chains])
        if isinstance(order, ZoneClash):
            raise ChainClash(*(each for at in order for each in self.extremes(chains[at], members[chains[at]])))
        base, count = {}, 0
        for at in order:
            base[chains[at]] = count
            count += 2 + 2 * len(members[chains[at]])
        found = by_rank(self.operations, {each: base[chain] + self.level[each] for each, chain in self.chain.items()})
        if isinstance(found, Reversed):
            raise ChainClash(*self.shown(found))
        return found

    def zone(self, chain: int, members: Sequence[int]) -> Zone:
        """The time that a chain needs for itself."""
        first_end = 0 if chain == START else min(self.operations.ended[each] for each in members)
        return Zone(first_end, max(self.operations.began[each] for each in members))

    def extremes(self, chain: int, members: Sequence[int]) -> Sequence[int]:
        """Why a chain lasts as long as it does: who ended first, and who began last."""
        first = [] if chain == START else [min(members, key=self.operations.ended.__getitem__)]
        return self.shown([*first, max(members, key=self.operations.began.__getitem__)])

    def shown(self, operations: Sequence[int]) -> Sequence[int]:
        """These operations of one chain, with whoever saw that they are."""
        highest = max(reversed(operations), key=self.level.__getitem__)
        longest = self.longest.get(self.chain[highest])
        return operations if longest is None or self.operations.deed[highest] == GET else [*operations, longest]
