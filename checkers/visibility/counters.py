"""The needs of reads of counters: the visible updates must add up to the result.

A sum that is too low stays so unless the read sees another increment, and likewise for one that is too high. That
clause makes the search complete. A short look-ahead for the fewest further updates that reach the sum makes it fast.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import cached_property
from heapq import heappop, heappush
from itertools import chain
from typing import Final, cast

from .accesses import Content, Observation, ascending, descending
from .execution import Execution
from .solver import Fact, Need

LOOKAHEAD_VIEWS_MAX: Final = 300
"""The number of larger views that are tried for one need, if a read sees a prefix of each session's updates."""
LOOKAHEAD_SUMS_MAX: Final = 5_000
"""The number of subset sums that are computed for one need."""


def amount_of(content: Content | None) -> int:
    """Return the number that a counter's content holds."""
    return cast("tuple[int]", content)[0]


class Sum(Execution):
    """A read returns the initial value plus the amounts of the visible updates."""

    is_monotonic = True

    @cached_property
    def _planes(self) -> list[dict[int, int]]:
        """For each cell, the updates whose amounts include each signed power of two."""
        planes: list[dict[int, int]] = [{} for _ in self.index.writers]
        for by_weight, writers in zip(planes, self.index.writers, strict=True):
            for written, updates in writers.items():
                amount = amount_of(written)
                for weight in ((1 if amount > 0 else -1) << bit for bit in ascending(abs(amount))):
                    by_weight[weight] = by_weight.get(weight, 0) | updates
        return planes

    def _sum(self, cell: int, updates: int) -> int:
        return sum(weight * (updates & members).bit_count() for weight, members in self._planes[cell].items())

    def _signed(self, cell: int, sign: int) -> int:
        """Return the increments of a cell if `sign` is positive, and otherwise its decrements."""
        updates = 0
        for weight, members in self._planes[cell].items():
            updates |= members if weight * sign > 0 else 0
        return updates

    @cached_property
    def _jumps(self) -> dict[Observation, int]:
        """The observations that differ from an earlier one of their session by more than all updates of one sign."""
        jumps: dict[Observation, int] = {}
        extremes: dict[tuple[int, int, int], tuple[int, int]] = {}
        for number, each in enumerate(self.index.observations if self.axioms.guarantees.monotonic_reads else ()):
            for sign in (1, -1):
                name, value = (self.index.items[each.read].session, each.cell, sign), sign * amount_of(each.content)
                lowest, earlier = extremes[name] = min(extremes.get(name, (value, number)), (value, number))
                if value - lowest > sign * self._sum(each.cell, self._signed(each.cell, sign)):
                    jumps[each] = earlier
        return jumps

    def need(self, observation: Observation) -> Need | None:
        read, cell, content = observation
        if observation in self._jumps:
            return Need((), cause=self._jumps[observation])
        seen, target = self.view[read], amount_of(content) - amount_of(self.index.accesses.cells[cell].initial)
        if not (missing := target - self._sum(cell, seen)):
            return None
        reachable = self.reachable(read)
        unseen = self.index.updates[cell] & reachable & ~seen
        helpful, harmful = unseen & self._signed(cell, missing), seen & self._signed(cell, -missing)
        if abs(self._sum(cell, helpful)) < abs(missing):
            return Need(self.view.paths(harmful, read))
        step = self._nearest_view(observation, target, unseen) if self.view.flow.update_to_update else None
        if step is None and (step := self._subset_member(read, missing, unseen)) == -1:
            return Need(self.view.paths(seen & self.index.updates[cell], read))
        steps = chain(() if step is None else (step,), self._first_steps(helpful, read))
        options: Iterator[Fact] = (("sees", each, read, None) for each in steps)
        return Need(self.view.paths(harmful, read), options)

    def _first_steps(self, updates: int, read: int) -> Iterator[int]:
        """Yield some of these updates, such that a read that sees any of the others also sees one of them."""
        if not self.view.flow.update_to_update:
            yield from self.candidates(updates, read)
            return
        while updates:
            first = (updates & -updates).bit_length() - 1
            yield first
            access = self.index.items[first]
            updates &= ~(1 << first if access.operation.is_pending else self.index.members[access.session])

    def _nearest_view(self, observation: Observation, target: int, unseen: int) -> int | None:
        """Return the first update on the way to the smallest larger view with this sum, or None if none is found."""
        read, cell, _ = observation
        past = unseen & ((1 << read) - 1)
        queue, visited = [(0, self.view[read], -1)], set[int]()
        while queue and len(visited) < LOOKAHEAD_VIEWS_MAX:
            _, view, first = heappop(queue)
            if first >= 0 and self._sum(cell, view) == target:
                return first
            for update in self._first_steps(past & ~view, read):
                self.journal.steps += 1
                larger = view | self.view[update] | 1 << update
                if larger not in visited and (first >= 0 or not self.is_excluded(("sees", update, read, None))):
                    visited.add(larger)
                    heappush(queue, (larger.bit_count(), larger, update if first < 0 else first))
        return None

    def _subset_member(self, read: int, missing: int, unseen: int) -> int | None:
        """Return a member of a subset with this sum, -1 if there is no such subset, or None if it takes too long."""
        first_members = {0: -1}
        past = unseen & ((1 << read) - 1)
        for update in chain((ascending if self.preference == "oldest" else descending)(past), ascending(unseen ^ past)):
            amount = amount_of(self.index.items[update].written)
            self.journal.steps += 1 + len(first_members) // 16
            for total, first in [*first_members.items()]:
                first_members.setdefault(total + amount, update if first < 0 else first)
            if missing in first_members:
                return first_members[missing]
            if len(first_members) > LOOKAHEAD_SUMS_MAX:
                return None
        return -1
