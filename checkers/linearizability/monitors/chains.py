"""Linearizability of puts and appends with unique elements.

A chain starts with a put or with the empty initial state, and contains every operation that extended or observed that
list. No other put can come in between, so the chains are ordered with the zone algorithm (`zones`). Within a chain, the
operation that adds element k has level 2k - 1, and a get that returns k elements has level 2k. A completed put or
append that was never observed forms its own chain.

Precondition: each element is added at most once. Otherwise the history is left undecided.

Cost: nearly linear in the number of operations plus the total length of the results.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Final

from .operations import Core, Linearization, Operations
from .ranks import Inversion, order_by_rank
from .zones import Zone, ZoneConflict, order_zones

PUT, APPEND, GET = range(3)

START: Final = 0
"""The id of the chain that starts with the empty list. Other chains use their first operation's index plus one."""


class ChainConflict(Exception):  # a result, not an error
    """Raised with operations whose results contradict each other."""

    def __init__(self, *operations: int) -> None:
        super().__init__(operations)
        self.core = Core(sorted(set(operations)))


def decide(operations: Operations) -> Linearization | Core | None:
    """Return a linearization or a core, or None if an element is added more than once."""
    adds = [each for each in range(len(operations)) if operations.kind[each] != GET]
    adder = {operations.first[each]: each for each in adds}
    if len(adder) < len(adds):
        return None
    try:
        return Linearization(_Chains(operations, adder).order())
    except ChainConflict as conflict:
        return conflict.core


class _Chains:
    def __init__(self, operations: Operations, adder: Mapping[int, int]) -> None:
        self.operations, self.adder = operations, adder
        self.chain: dict[int, int] = {}
        """The chain of each operation that took effect."""
        self.level = dict.fromkeys(range(len(operations)), 1)
        self.longest: dict[int, int] = {}
        """For each chain, the first get with the longest result."""
        completed = [each for each in range(len(operations)) if not operations.is_pending(each)]
        gets = [each for each in completed if operations.kind[each] == GET]
        self.assign_gets(gets)
        for chain in sorted(self.longest):
            self.assign_adders(chain)
        for get in gets:
            longest = self.longest[self.chain[get]]
            if self.seen_by(longest)[: len(self.seen_by(get))] != self.seen_by(get):
                raise ChainConflict(get, longest)
        for each in completed:
            self.chain.setdefault(each, each + 1)

    def seen_by(self, get: int) -> Sequence[int]:
        return self.operations.lists[self.operations.result[get]]

    def assign_gets(self, gets: Iterable[int]) -> None:
        """Assign each get to a chain, based on the first element of its result."""
        for get in gets:
            seen = self.seen_by(get)
            if seen and seen[0] not in self.adder:
                raise ChainConflict(get)
            first = self.adder[seen[0]] if seen else None
            starts_with_put = first is not None and self.operations.kind[first] == PUT
            self.chain[get] = first + 1 if first is not None and starts_with_put else START
            self.level[get] = 2 * len(seen)
            longest = self.longest.setdefault(self.chain[get], get)
            if self.level[longest] < self.level[get]:
                self.longest[self.chain[get]] = get

    def assign_adders(self, chain: int) -> None:
        """Assign to a chain the operations that added its observed elements."""
        longest = self.longest[chain]
        for at, element in enumerate(self.seen_by(longest)):
            adder = self.adder.get(element)
            if adder is None or (self.operations.kind[adder] == PUT) != (at == 0 and chain != START):
                raise ChainConflict(longest)
            if adder in self.chain:
                raise ChainConflict(longest, self.longest[self.chain[adder]])
            self.chain[adder], self.level[adder] = chain, 2 * at + 1

    def order(self) -> list[int]:
        """Return the operations ordered by chain, then by level."""
        members: dict[int, list[int]] = {}
        for each in sorted(self.chain):
            members.setdefault(self.chain[each], []).append(each)
        chains = sorted(members)
        order = order_zones([self.zone(chain, members[chain]) for chain in chains])
        if isinstance(order, ZoneConflict):
            raise ChainConflict(*(each for at in order for each in self.extremes(chains[at], members[chains[at]])))
        base, count = {}, 0
        for at in order:
            base[chains[at]] = count
            count += 2 + 2 * len(members[chains[at]])
        ranked = order_by_rank(
            self.operations, {each: base[chain] + self.level[each] for each, chain in self.chain.items()}
        )
        if isinstance(ranked, Inversion):
            raise ChainConflict(*self.with_evidence(ranked))
        return ranked

    def zone(self, chain: int, members: Sequence[int]) -> Zone:
        first_end = 0 if chain == START else min(self.operations.ended[each] for each in members)
        return Zone(first_end, max(self.operations.began[each] for each in members))

    def extremes(self, chain: int, members: Sequence[int]) -> Sequence[int]:
        """Return the operations that bound a chain's zone: the first to complete and the last to be invoked."""
        first = [] if chain == START else [min(members, key=self.operations.ended.__getitem__)]
        return self.with_evidence([*first, max(members, key=self.operations.began.__getitem__)])

    def with_evidence(self, operations: Sequence[int]) -> Sequence[int]:
        """Return these operations of one chain, plus a get that proves their membership if one is needed."""
        highest = max(reversed(operations), key=self.level.__getitem__)
        longest = self.longest.get(self.chain[highest])
        return operations if longest is None or self.operations.kind[highest] == GET else [*operations, longest]
