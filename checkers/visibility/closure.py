"""Incremental reachability from updates to accesses, under a set of session guarantees, with undo and explanations.

Each access has a node, which holds the set of updates that reach it. The guarantees are fixed edges along sessions:
read-your-writes leads from updates to later reads, monotonic reads from reads to reads, monotonic writes from updates
to updates, and writes-follow-reads from reads to updates. The search adds the other edges.

Nodes are activated in invocation order, so a new edge usually changes only the last few nodes.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple, TypeAlias

from .accesses import AccessIndex
from .solver import Fact

Link: TypeAlias = tuple[int, Fact | None]
"""The other end of an edge, and the fact that added it, or None for a fixed edge."""


class Journal:
    """Assignments to lists that can be undone, and the steps spent so far."""

    def __init__(self) -> None:
        self.entries: list[tuple[list[Any], int, Any]] = []
        self.steps = 0

    def set(self, items: list[Any], index: int, value: Any) -> None:
        self.entries.append((items, index, items[index]))
        items[index] = value

    def undo(self, size: int) -> None:
        """Undo all but the first `size` assignments."""
        for items, index, value in reversed(self.entries[size:]):
            items[index] = value
        del self.entries[size:]


class Flow(NamedTuple):
    """Which fixed edges a closure has."""

    update_to_read: bool
    read_to_read: bool
    update_to_update: bool
    read_to_update: bool
    real_time: bool = False


class Closure:
    """The updates that reach each access.

    Attributes:
        changes: The accesses that gained updates through `add_edge`, each with those updates. The caller empties it.
    """

    def __init__(self, index: AccessIndex, flow: Flow, journal: Journal) -> None:
        self.index, self.flow, self.journal = index, flow, journal
        self.changes: list[tuple[int, int]] = []
        self._node: list[int] = []
        self._access: list[int] = []
        self._own: list[int] = []
        self._before: list[tuple[Link, ...]] = []
        self._after: list[tuple[int, ...]] = []
        self._build()
        self._reached = [0] * len(self._access)
        self._active = [0]

    def _build(self) -> None:
        flow, items = self.flow, self.index.items
        latest: dict[tuple[int, bool], int] = {}  # a node that a session's completed updates, or its reads, all reach
        ends = sorted(((each.operation.ended or 0, at) for at, each in enumerate(items)), reverse=True)
        ends = [each for each in ends if flow.real_time and not items[each[1]].operation.is_pending]
        clock = None
        for number, access in enumerate(items):
            completed = []
            while ends and ends[-1][0] < access.operation.began and ends[-1][1] < number:
                completed.append(self._node[ends.pop()[1]])
            clock = self._add_node([clock, *completed]) if completed else clock
            updates, reads = latest.get((access.session, True)), latest.get((access.session, False))
            from_updates, from_reads = flow[2:4] if access.is_update else flow[:2]
            node = self._add_node([updates if from_updates else None, reads if from_reads else None, clock], number)
            self._node.append(node)
            if not access.operation.is_pending:
                previous, is_linked = (updates, from_updates) if access.is_update else (reads, from_reads)
                is_needed = previous is not None and not is_linked
                latest[access.session, access.is_update] = self._add_node([previous, node]) if is_needed else node

    def _add_node(self, predecessors: Sequence[int | None], number: int = -1) -> int:
        node, links = len(self._access), sorted((each for each in predecessors if each is not None), reverse=True)
        self._access.append(number)
        self._own.append(1 << number if number >= 0 and self.index.items[number].is_update else 0)
        self._before.append(tuple([(each, None) for each in links]))
        self._after.append(())
        for each in links:
            self._after[each] += (node,)
        return node

    def __getitem__(self, number: int) -> int:
        """Return the updates that reach an active access."""
        return self._reached[self._node[number]]

    def activate(self, number: int) -> None:
        """Activate the accesses up to and including this one."""
        reached, own, end = self._reached, self._own, self._node[number] + 1
        for node in range(self._active[0], end):
            updates = 0
            for each, _ in self._before[node]:
                updates |= reached[each] | own[each]
            reached[node] = updates  # needs no undo, because an inactive node is never read
        self.journal.steps += end - self._active[0]
        self.journal.set(self._active, 0, end)

    def add_edge(self, update: int, number: int, fact: Fact) -> list[Fact] | None:
        """Add an edge between two active accesses. Return the facts of the cycle that it closes, or None."""
        journal, reached, own, active = self.journal, self._reached, self._own, self._active[0]
        source, target = self._node[update], self._node[number]
        journal.set(self._before, target, (*self._before[target], (source, fact)))
        journal.set(self._after, source, (*self._after[source], target))
        stack = [(target, reached[source] | own[source])]
        while stack:
            node, updates = stack.pop()
            journal.steps += 1
            if node >= active or not (new := updates & ~reached[node]):
                continue
            journal.set(reached, node, reached[node] | new)
            if new & own[node]:
                return [*self.path(self._access[node], self._access[node])]
            if self._access[node] >= 0:
                self.changes.append((self._access[node], new))
            stack += [(each, new) for each in self._after[node]]
        return None

    def path(self, update: int, number: int) -> Iterator[Fact]:
        """Yield the facts on one path from an update to an access that it reaches."""
        return (fact for _, fact in self.hops(update, number) if fact is not None)

    def hops(self, update: int, number: int) -> list[tuple[int, Fact | None]]:
        """Return such a path as the access (or -1) at which each edge ends, and its fact. Fixed edges are preferred."""
        start, end, bit = self._node[update], self._node[number], 1 << update
        onward: dict[int, Link] = {}
        stack = [end]
        while start not in onward:
            node = stack.pop()
            for each, fact in reversed(self._before[node]):
                if each not in onward and (each == start or self._reached[each] & bit):
                    onward[each] = node, fact
                    stack.append(each)
        self.journal.steps += len(onward)
        hops = [onward[start]]
        while hops[-1][0] != end:
            hops.append(onward[hops[-1][0]])
        return [(self._access[node], fact) for node, fact in hops]

    def paths(self, updates: int, number: int) -> Iterator[Fact]:
        """Yield facts by which all of these updates reach an access."""
        while updates:
            update = updates.bit_length() - 1
            yield from self.path(update, number)
            updates ^= 1 << update
            if self.flow.update_to_update:
                updates &= ~self.index.completed[self.index.items[update].session]

    def maximal(self, updates: int) -> Iterator[int]:
        """Yield some of these updates, latest first, such that each of the others reaches one of them."""
        while updates:
            update = updates.bit_length() - 1
            self.journal.steps += 1
            yield update
            updates &= ~(self[update] | 1 << update)
