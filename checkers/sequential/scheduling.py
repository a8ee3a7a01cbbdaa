"""Backtracking search with conflict learning for a sequentially consistent order.

A transaction waits for its session predecessor, for the writes that it read, and for all readers of the values that it
overwrites. Transactions that wait for nothing are placed, oldest first. If some wait for each other, the writes that
they would overwrite were placed too early: the search learns this constraint and backtracks past the last of those
writes. A deadlock that depends on no such write refutes.

Precondition: the reads-from relation is known.

Cost: the problem is NP-complete (Gibbons and Korach, "Testing Shared Memories", 1997), but histories of correct stores
cause few deadlocks.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Literal, NamedTuple

from ..reads_from.relation import INITIAL


class Transaction(NamedTuple):
    """A transaction to schedule: its session predecessor, its reads as (key, writer), and its written keys."""

    previous: int | None
    reads: Sequence[tuple[int, int]]
    writes: Sequence[int]


class Dependency(NamedTuple):
    """The reason why a transaction must follow at least one of `others`, assuming that it follows all of `assumed`."""

    why: Literal["session", "read", "overwrite", "learned"]
    others: Sequence[int]
    assumed: Sequence[int] = ()
    learned: Deadlock | None = None


@dataclass(frozen=True, eq=False)
class Deadlock:
    """Transactions that wait for each other, which proves that not all of `early` can precede all of `late`."""

    waits: Mapping[int, Dependency]
    early: Sequence[int]
    late: Sequence[int]
    number: int

    def proof(self) -> list[Deadlock]:
        """Return the deadlocks that this one depends on, in order of discovery and ending with this one."""
        deadlocks, seen = [self], {self}
        for each in deadlocks:
            for wait in each.waits.values():
                if wait.learned is not None and wait.learned not in seen:
                    seen.add(wait.learned)
                    deadlocks.append(wait.learned)
        return sorted(deadlocks, key=lambda each: each.number)


def schedule(transactions: Mapping[int, Transaction], steps_max: int) -> list[int] | Deadlock | None:
    """Return a valid order, an unconditional deadlock, or None if the step limit was reached."""
    return _Scheduler(transactions).run(steps_max)


class _Scheduler:
    def __init__(self, transactions: Mapping[int, Transaction]) -> None:
        self.transactions, self.steps = transactions, 0
        self.placed: dict[int, int] = {INITIAL: 0}
        """The placed transactions in order, each with the length of the oldest-first prefix placed before it."""
        self.versions: dict[int, list[int]] = defaultdict(lambda: [INITIAL])
        self.readers: dict[tuple[int, int], dict[int, None]] = defaultdict(dict)
        """The unplaced readers of each (key, writer)."""
        self.learned: dict[int, list[Deadlock]] = defaultdict(list)
        for each, transaction in reversed([*transactions.items()]):
            for read in transaction.reads:
                self.readers[read][each] = None

    def run(self, steps_max: int) -> list[int] | Deadlock | None:
        by_age, prefix_length, path = list(self.transactions), 0, dict[int, None]()
        while prefix_length < len(by_age):
            if self.steps > steps_max:
                return None
            row = path.popitem()[0] if path else by_age[prefix_length]
            if row in self.placed:
                prefix_length += 1
            elif (wait := self.find_dependency(row)) is None:
                self.place(row, prefix_length)
            elif wait.others[0] not in path and wait.others[0] != row:
                path |= {row: None, wait.others[0]: None}
            else:
                path.clear()
                result = self.find_deadlock(row)
                if not isinstance(result, Deadlock):
                    self.place(result, prefix_length)
                elif result.early:
                    prefix_length = self.learn(result)
                else:
                    return result
        return list(self.placed)[1:]

    def find_dependency(self, row: int) -> Dependency | None:
        """Return why a transaction cannot be placed yet, preferring a reason without assumptions, or None."""
        self.steps += 1
        transaction, placed = self.transactions[row], self.placed
        if transaction.previous is not None and transaction.previous not in placed:
            return Dependency("session", (transaction.previous,))
        for _, source in transaction.reads:
            if source not in placed:
                return Dependency("read", (source,))
        waits = []
        for key in transaction.writes:
            version = self.versions[key][-1]
            if (reader := self.find_unplaced_reader(key, version, excluding=row)) is not None:
                waits.append(Dependency("overwrite", (reader,), () if version == INITIAL else (version,)))
        for learned in self.learned.get(row, ()):
            self.steps += 1
            others = [other for other in learned.early if other != row]
            if all(map(placed.__contains__, others)) and not any(map(placed.__contains__, learned.late)):
                waits.append(Dependency("learned", learned.late, others, learned))
        return min(waits, key=lambda wait: len(wait.assumed) + len(wait.others), default=None)

    def find_unplaced_reader(self, key: int, version: int, *, excluding: int) -> int | None:
        """Return an unplaced reader of this version other than `excluding`, or None."""
        readers = self.readers[key, version]
        # Iterating over the dict would scan all of its deleted slots.
        candidates = [readers.popitem()[0] for _ in range(min(2, len(readers)))]
        readers |= dict.fromkeys(reversed(candidates))
        return next((each for each in candidates if each != excluding), None)

    def find_deadlock(self, first: int) -> int | Deadlock:
        """Return a placeable transaction that `first` transitively waits for, or a deadlock if there is none."""
        waits, reached = dict[int, Dependency](), [first]
        for each in reached:
            if each not in waits:
                if (wait := self.find_dependency(each)) is None:
                    return each
                waits[each] = wait
                reached.extend(wait.others)
        early = sorted({other for wait in waits.values() for other in wait.assumed})
        return Deadlock(waits, early, sorted(each for each, wait in waits.items() if wait.assumed), self.steps)

    def place(self, row: int, prefix_length: int) -> None:
        self.placed[row] = prefix_length
        for read in self.transactions[row].reads:
            self.readers[read].pop(row, None)
        for key in self.transactions[row].writes:
            self.versions[key].append(row)

    def learn(self, deadlock: Deadlock) -> int:
        """Learn a deadlock, backtrack past its last early transaction, and return the length of the prefix still placed."""
        for row in deadlock.early:
            self.learned[row].append(deadlock)
        while True:
            row, prefix_length = self.placed.popitem()
            for read in self.transactions[row].reads:
                self.readers[read][row] = None
            for key in self.transactions[row].writes:
                self.versions[key].pop()
            if row in deadlock.early:
                return prefix_length
