"""The order of a cell's operations, where each value was written once.

So everybody knows whom a read saw; and whoever replaced a value that it names came right behind whoever wrote that. So values
stand in chains, and nothing comes between those of one chain.
"""

from __future__ import annotations

from bisect import bisect
from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby

from .arrangement import Arrangement
from .cell import SWAP, found, left
from .operations import NEVER, NULL, Operations
from .refusals import refused
from .zones import Timetable, Zone


class Impossible(Exception):  # it is what was asked for
    """These operations contradict each other."""

    def __init__(self, operations: Iterable[int]) -> None:
        super().__init__()
        self.operations = list(operations)


class UniqueWrites:
    """The values that were there.

    Attributes:
        writer: who wrote each; not for that at the start, and for those that nobody wrote.
        shown: a completed operation that says that it was there.
        next: the value that came right behind it, where who wrote that named it.
        rank: where each stands, chain by chain.
    """

    def __init__(self, operations: Operations) -> None:
        self.operations = operations
        self.left = [left(operations, each) for each in range(len(operations))]
        self.found = [found(operations, each) for each in range(len(operations))]
        self.completed = [each for each in range(len(operations)) if not operations.is_pending(each)]
        self.writer = {value: each for each, value in enumerate(self.left) if value is not None}
        self.shown, self.next, self.rank = (dict[int, int]() for _ in range(3))

    def are_unique(self) -> bool:
        """Whether no two wrote the same, nor what was there at the start; only then there is an order."""
        return len(self.writer) == len(self.left) - self.left.count(None) and NULL not in self.writer

    def order(self) -> Arrangement:
        """When all took effect that did and were not refused.

        Raises:
            Impossible: there is none.
        """
        self.show()
        self.link()
        starts = self.rank_chains()
        places = {each: place for each in range(len(self.left)) if (place := self.place(each)) is not None}
        in_order = sorted(places, key=lambda each: (places[each], each))
        chains = [list(chain) for _, chain in groupby(in_order, lambda each: bisect(starts, places[each] // 2))]
        was_there = [places[chain[0]] < 2 * starts[1] for chain in chains]
        zones = [self.zone(chain, 0 if since else NEVER) for chain, since in zip(chains, was_there, strict=True)]
        timetable = Timetable(zones)
        if timetable.clash is not None:
            raise Impossible(each for number in timetable.clash for each in self.ends(chains[number]))
        return Arrangement(chains, timetable)

    def show(self) -> None:
        """Tell which values were there: what a completed operation left or found, and what led to that."""
        self.shown = {value: each for each in self.completed if (value := self.left[each]) is not None}
        for each in self.completed:
            value = self.found[each]
            while value is not None and value != NULL and value not in self.shown:
                if value not in self.writer:
                    raise Impossible([each])
                self.shown[value] = each
                value = self.found[self.writer[value]]

    def link(self) -> None:
        """Whoever found a value and left another came right behind it, and nobody else did."""
        for value, before in zip(self.left, self.found, strict=True):
            if value not in self.shown or before is None:
                continue
            if before in self.next:
                raise Impossible([self.shown[self.next[before]], self.shown[value]])
            self.next[before] = value

    def rank_chains(self) -> list[int]:
        """Give each value its rank, chain by chain; what comes back are the ranks at which chains begin, with the end."""
        starts = []
        for head in [NULL, *sorted(value for value in self.shown if self.found[self.writer[value]] is None)]:
            starts.append(len(self.rank))
            value: int | None = head
            while value is not None:
                self.rank[value] = len(self.rank)
                value = self.next.get(value)
        around = sorted(self.shown.keys() - self.rank)
        if around:
            raise Impossible(self.circle(around[0]))
        return [*starts, len(self.rank)]

    def circle(self, value: int) -> Iterator[int]:
        """What says that there were values each of which came right behind another one."""
        first = value
        while True:
            yield self.shown[value]
            value = self.next[value]
            if value == first:
                return

    def place(self, each: int) -> int | None:
        """Where an operation stands among all that took effect: who wrote a value, and then who saw it."""
        left, found = self.left[each], self.found[each]
        if left is not None:
            return 2 * self.rank[left] if left in self.shown else None
        return None if found is None or self.operations.is_pending(each) else 2 * self.rank[found] + 1

    def zone(self, chain: Sequence[int], since: int) -> Zone:
        """The time that the operations of a chain need for themselves, if they can follow each other. Its head was there since then."""
        began, ended = self.operations.began, self.operations.ended
        latest = -1  # which began last, of those of lower levels
        for _, level in groupby(chain, self.place):
            here = list(level)
            for each in here:
                if latest >= 0 and ended[each] < began[latest]:
                    raise Impossible(self.proof([each, latest], chain))
            latest = max(latest, *here)
        return Zone(min(since, *map(ended.__getitem__, chain)), began[latest])

    def ends(self, chain: Sequence[int]) -> Iterator[int]:
        """What says that a chain lasts as long as it does."""
        return self.proof([min(chain, key=self.operations.ended.__getitem__), max(chain)], chain)

    def proof(self, some: Sequence[int], chain: Sequence[int]) -> Iterator[int]:
        """These of a chain, who shows those of them that are pending, and all that tell what they replaced by their answer."""
        yield from some
        yield from (self.shown[value] for each in some if (value := self.left[each]) is not None)
        yield from (each for each in chain if self.operations.deed[each] == SWAP)

    def with_refused(self, core: set[int]) -> set[int]:
        """Likewise who would have written a value of these chains besides, had it not been refused."""
        waiting, belongs = [value for each in core for value in self.named(each)], set[int]()
        while waiting:
            value = waiting.pop()
            if value not in belongs:
                belongs.add(value)
                waiting += [self.next[value]] if value in self.next else []
                waiting += self.named(self.writer[value]) if value in self.writer else []
        return core | {each for each in refused(self.operations) if self.operations.second[each] in belongs}

    def named(self, each: int) -> list[int]:
        """The values that an operation found and left."""
        return [value for value in (self.left[each], self.found[each]) if value is not None]
