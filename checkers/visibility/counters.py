"""The needs of reads of counters: the visible updates must add up to the result.

A sum that is too low stays so unless the read sees another increment, and likewise for one that is too high. That
clause makes the search complete. A short look-ahead for a view that has the sum makes it fast.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import cached_property
from heapq import heappop, heappush
from itertools import chain, islice
from typing import Final, cast

from ..bit_sets import ascending
from .accesses import Content, Observation, descending
from .execution import Execution
from .solver import Need

LOOKAHEAD_VIEWS_MAX: Final = 300
"""The number of views that are tried for one need, if a read sees a prefix of each session's updates."""
SUBSET_UPDATES_MAX: Final = 24
"""If no such view has the sum, it is looked for in all subsets of at most this many updates."""
LOOKAHEAD_SUMS_MAX: Final = 30_000
"""The number of subset sums that are computed for one need."""


def amount_of(content: Content | None) -> int:
    """Return the number that a counter's content holds."""
    return cast("tuple[int]", content)[0]


class Sum(Execution):
    """A read returns the initial value plus the amounts of the visible updates."""

    is_monotonic = True

    @cached_property
    def _plans(self) -> dict[Observation, int]:
        """The updates that the last look-ahead proposed for each observation."""
        return {}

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
        plan = self._plans.get(observation, 0) & unseen
        if self._sum(cell, plan) != missing or self._is_excluded(plan, read):
            if (found := self._plan(observation, missing, unseen)) == 0:
                return Need(self.view.paths(seen & self.index.updates[cell], read))
            plan = self._plans[observation] = found or 0
        steps = chain([plan.bit_length() - 1] if plan else [], self._first_steps(helpful, read))
        return Need(self.view.paths(harmful, read), (("sees", each, read, None) for each in steps))

    def _is_excluded(self, plan: int, read: int) -> bool:
        return self.is_excluded(("sees", plan.bit_length() - 1, read, None))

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

    def _plan(self, observation: Observation, missing: int, unseen: int) -> int | None:
        """Return unseen updates that add up to `missing`, 0 if there are none, or None if the look-ahead finds none."""
        read, cell, _ = observation
        past = unseen & ((1 << read) - 1)
        if self.view.flow.update_to_update:
            lookaheads = [self._smallest_first(past, read), self._largest_first(past)]
            for plans in lookaheads if self.preference == "oldest" else lookaheads[::-1]:
                for plan in islice(plans, LOOKAHEAD_VIEWS_MAX):
                    self.journal.steps += 1
                    if self._sum(cell, plan) == missing and not self._is_excluded(plan, read):
                        return plan
            if unseen.bit_count() > SUBSET_UPDATES_MAX:
                return None
        subsets = {0: 0}
        for update in chain((ascending if self.preference == "oldest" else descending)(past), ascending(unseen ^ past)):
            amount, bit = amount_of(self.index.items[update].written), 1 << update
            self.journal.steps += 1 + len(subsets) // 16
            subsets = {total + amount: subset | bit for total, subset in subsets.items()} | subsets
            if missing in subsets or len(subsets) > LOOKAHEAD_SUMS_MAX:
                return subsets.get(missing)
        return 0

    def _smallest_first(self, updates: int, read: int) -> Iterator[int]:
        """Yield the subsets of these updates that include the past of each member, smallest first."""
        queue, visited = [(0, 0)], {0}
        while queue:
            yield (plan := heappop(queue)[1])
            for update in self._first_steps(updates & ~plan, read):
                self.journal.steps += 1
                if (larger := plan | self.view[update] & updates | 1 << update) not in visited:
                    visited.add(larger)
                    heappush(queue, (larger.bit_count(), larger))

    def _largest_first(self, updates: int) -> Iterator[int]:
        """Yield the same subsets, largest first."""
        queue, visited = [updates], {updates}
        for plan in queue:
            yield plan
            smaller = [plan ^ 1 << each for each in self.view.maximal(plan) if plan ^ 1 << each not in visited]
            visited.update(smaller)
            queue.extend(smaller)
