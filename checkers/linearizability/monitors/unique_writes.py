"""Linearizability of a register whose written values are unique.

Each read then identifies the write that it observed, and a successful `cas` or `swap` directly follows the write of the
value that it replaced. This links the values into chains that are contiguous in every linearization. The chains are
ordered with the zone algorithm (`zones`).

Precondition: no value is written twice, and the initial value is never written.

Cost: nearly linear time.
"""

from __future__ import annotations

from bisect import bisect
from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby

from .arrangement import Arrangement
from .failed_cas import find_failed_cas
from .operations import NEVER, NULL, Operations
from .register_ops import SWAP, observed_value, written_value
from .zones import Zone, ZoneSchedule


class WriteConflict(Exception):  # a result, not an error
    """Raised with operations whose results contradict each other."""

    def __init__(self, operations: Iterable[int]) -> None:
        super().__init__()
        self.operations = list(operations)


class UniqueWrites:
    """The values that a register held, linked into chains.

    Attributes:
        writer: The operation that wrote each value. The initial value and unwritten values have no entry.
        evidence: For each value, a completed operation that proves that the register held it.
        next: For each value, the value with which a `cas` or `swap` replaced it.
        rank: The position of each value, chain by chain.
    """

    def __init__(self, operations: Operations) -> None:
        self.operations = operations
        self.written = [written_value(operations, each) for each in range(len(operations))]
        self.observed = [observed_value(operations, each) for each in range(len(operations))]
        self.completed = [each for each in range(len(operations)) if not operations.is_pending(each)]
        self.writer = {value: each for each, value in enumerate(self.written) if value is not None}
        self.evidence, self.next, self.rank = (dict[int, int]() for _ in range(3))

    def are_unique(self) -> bool:
        """Return whether the written values differ from each other and from the initial value, as `order` requires."""
        return len(self.writer) == len(self.written) - self.written.count(None) and NULL not in self.writer

    def order(self) -> Arrangement:
        """Order the operations that took effect, except for failed `cas` operations.

        Raises:
            WriteConflict: There is no valid order.
        """
        self.find_evidence()
        self.link()
        starts = self.rank_chains()
        levels = {each: level for each in range(len(self.written)) if (level := self.level_of(each)) is not None}
        in_order = sorted(levels, key=lambda each: (levels[each], each))
        chains = [list(chain) for _, chain in groupby(in_order, lambda each: bisect(starts, levels[each] // 2))]
        is_initial = [levels[chain[0]] < 2 * starts[1] for chain in chains]
        zones = [self.zone(chain, 0 if since else NEVER) for chain, since in zip(chains, is_initial, strict=True)]
        schedule = ZoneSchedule(zones)
        if schedule.conflict is not None:
            raise WriteConflict(each for number in schedule.conflict for each in self.zone_evidence(chains[number]))
        return Arrangement(chains, schedule)

    def find_evidence(self) -> None:
        """Find the values that the register held: those that completed operations used, and their predecessors."""
        self.evidence = {value: each for each in self.completed if (value := self.written[each]) is not None}
        for each in self.completed:
            value = self.observed[each]
            while value is not None and value != NULL and value not in self.evidence:
                if value not in self.writer:
                    raise WriteConflict([each])
                self.evidence[value] = each
                value = self.observed[self.writer[value]]

    def link(self) -> None:
        """Link each value to the one that replaced it by `cas` or `swap`. There can be only one."""
        for value, before in zip(self.written, self.observed, strict=True):
            if value not in self.evidence or before is None:
                continue
            if before in self.next:
                raise WriteConflict([self.evidence[self.next[before]], self.evidence[value]])
            self.next[before] = value

    def rank_chains(self) -> list[int]:
        """Rank the values chain by chain. Return the first rank of each chain, followed by the number of ranks."""
        starts = []
        for head in [NULL, *sorted(value for value in self.evidence if self.observed[self.writer[value]] is None)]:
            starts.append(len(self.rank))
            value: int | None = head
            while value is not None:
                self.rank[value] = len(self.rank)
                value = self.next.get(value)
        on_cycles = sorted(self.evidence.keys() - self.rank)
        if on_cycles:
            raise WriteConflict(self.cycle_evidence(on_cycles[0]))
        return [*starts, len(self.rank)]

    def cycle_evidence(self, value: int) -> Iterator[int]:
        """Yield the evidence for a cycle of values that each replaced the previous one."""
        first = value
        while True:
            yield self.evidence[value]
            value = self.next[value]
            if value == first:
                return

    def level_of(self, each: int) -> int | None:
        """Return an operation's level: a value's writer comes before its readers. None if it took no effect."""
        written, observed = self.written[each], self.observed[each]
        if written is not None:
            return 2 * self.rank[written] if written in self.evidence else None
        return None if observed is None or self.operations.is_pending(each) else 2 * self.rank[observed] + 1

    def zone(self, chain: Sequence[int], since: int) -> Zone:
        """Check a chain against real-time order and return its zone. `since` is 0 for the initial chain, else NEVER."""
        began, ended = self.operations.began, self.operations.ended
        latest = -1  # the last-invoked operation of any lower level
        for _, level in groupby(chain, self.level_of):
            members = list(level)
            for each in members:
                if latest >= 0 and ended[each] < began[latest]:
                    raise WriteConflict(self.proof([each, latest], chain))
            latest = max(latest, *members)
        return Zone(min(since, *map(ended.__getitem__, chain)), began[latest])

    def zone_evidence(self, chain: Sequence[int]) -> Iterator[int]:
        """Return the operations that prove the extent of a chain's zone."""
        return self.proof([min(chain, key=self.operations.ended.__getitem__), max(chain)], chain)

    def proof(self, selected: Sequence[int], chain: Sequence[int]) -> Iterator[int]:
        """Yield `selected`, the evidence that the pending ones among them took effect, and the swaps that link the chain."""
        yield from selected
        yield from (self.evidence[value] for each in selected if (value := self.written[each]) is not None)
        yield from (each for each in chain if self.operations.kind[each] == SWAP)

    def with_failed_cas(self, core: set[int]) -> set[int]:
        """Return the core plus each failed `cas` that would have written a value of the core's chains."""
        worklist, chain_values = [value for each in core for value in self.values_of(each)], set[int]()
        while worklist:
            value = worklist.pop()
            if value not in chain_values:
                chain_values.add(value)
                worklist += [self.next[value]] if value in self.next else []
                worklist += self.values_of(self.writer[value]) if value in self.writer else []
        return core | {
            each for each in find_failed_cas(self.operations) if self.operations.second[each] in chain_values
        }

    def values_of(self, each: int) -> list[int]:
        """Return the values that an operation wrote and observed."""
        return [value for value in (self.written[each], self.observed[each]) if value is not None]
