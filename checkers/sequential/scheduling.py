"""The search for one order of transactions that keeps sessions and explains reads, where it is known who read from whom.

A transaction waits for the one before it in its session, for those that it read from, and for all readers of what it overwrites.
Whoever waits for nobody is placed, the oldest first. Where some wait for each other, the writes that they would overwrite were placed
too early: that is learnt, and the last of those is taken back. A deadlock that rests on no such write refutes. The question is
NP-complete (Gibbons and Korach, "Testing shared memories", 1997); what an honest store did needs few deadlocks.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Literal, NamedTuple

from ..reads_from.traced import INITIAL


class Placeable(NamedTuple):
    """A transaction: who comes before it in its session, if anybody; the keys that it read, with their writers; those that it wrote."""

    previous: int | None
    reads: Sequence[tuple[int, int]]
    writes: Sequence[int]


class Dependency(NamedTuple):
    """Why a transaction comes after at least one of `others`, as long as it comes after all that are `supposed` to be before it."""

    why: Literal["session", "read", "overwrite", "learnt"]
    others: Sequence[int]
    supposed: Sequence[int] = ()
    lesson: Deadlock | None = None


@dataclass(frozen=True, eq=False)
class Deadlock:
    """Transactions that wait for each other, so that not all of `early` can come before all of `late`."""

    waits: Mapping[int, Dependency]
    early: Sequence[int]
    late: Sequence[int]
    number: int

    def proof(self) -> list[Deadlock]:
        """This one, after all that it rests on."""
        found, seen = [self], {self}
        for each in found:
            for wait in each.waits.values():
                if wait.lesson is not None and wait.lesson not in seen:
                    seen.add(wait.lesson)
                    found.append(wait.lesson)
        return sorted(found, key=lambda each: each.number)


def schedule(transactions: Mapping[int, Placeable], steps_max: int) -> list[int] | Deadlock | None:
    """An order of them; or a deadlock that supposes nothing; None where the steps ran out."""
    return _Placing(transactions).run(steps_max)


class _Placing:
    def __init__(self, transactions: Mapping[int, Placeable]) -> None:
        self.transactions, self.steps = transactions, 0
        self.placed: dict[int, int] = {INITIAL: 0}
        """In their order, each with how many of the oldest had been placed before it was."""
        self.versions: dict[int, list[int]] = defaultdict(lambda: [INITIAL])
        self.readers: dict[tuple[int, int], dict[int, None]] = defaultdict(dict)
        """By key and writer: those that are still to be placed."""
        self.lessons: dict[int, list[Deadlock]] = defaultdict(list)
        for each, told in reversed([*transactions.items()]):
            for read in told.reads:
                self.readers[read][each] = None

    def run(self, steps_max: int) -> list[int] | Deadlock | None:
        oldest, done, path = list(self.transactions), 0, dict[int, None]()
        while done < len(oldest):
            if self.steps > steps_max:
                return None
            each = path.popitem()[0] if path else oldest[done]
            if each in self.placed:
                done += 1
            elif (wait := self.wait(each)) is None:
                self.place(each, done)
            elif wait.others[0] not in path and wait.others[0] != each:
                path |= {each: None, wait.others[0]: None}
            else:
                path.clear()
                found = self.untangle(each)
                if not isinstance(found, Deadlock):
                    self.place(found, done)
                elif found.early:
                    done = self.learn(found)
                else:
                    return found
        return list(self.placed)[1:]

    def wait(self, each: int) -> Dependency | None:
        """Why it cannot be placed now; a reason that supposes nothing comes first."""
        self.steps += 1
        told, placed = self.transactions[each], self.placed
        if told.previous is not None and told.previous not in placed:
            return Dependency("session", (told.previous,))
        for _, source in told.reads:
            if source not in placed:
                return Dependency("read", (source,))
        waits = []
        for key in told.writes:
            version = self.versions[key][-1]
            if (reader := self.reader(key, version, but=each)) is not None:
                waits.append(Dependency("overwrite", (reader,), () if version == INITIAL else (version,)))
        for lesson in self.lessons.get(each, ()):
            self.steps += 1
            others = [other for other in lesson.early if other != each]
            if all(map(placed.__contains__, others)) and not any(map(placed.__contains__, lesson.late)):
                waits.append(Dependency("learnt", lesson.late, others, lesson))
        return min(waits, key=lambda wait: len(wait.supposed) + len(wait.others), default=None)

    def reader(self, key: int, version: int, *, but: int) -> int | None:
        """Somebody else who has still to read this version."""
        readers = self.readers[key, version]
        two = [
            readers.popitem()[0] for _ in range(min(2, len(readers)))
        ]  # to iterate would pass over all that are gone
        readers |= dict.fromkeys(reversed(two))
        return next((each for each in two if each != but), None)

    def untangle(self, first: int) -> int | Deadlock:
        """Of all that a transaction waits for, however indirectly: one that can be placed, or else why none can."""
        waits, reached = dict[int, Dependency](), [first]
        for each in reached:
            if each not in waits:
                if (wait := self.wait(each)) is None:
                    return each
                waits[each] = wait
                reached.extend(wait.others)
        early = sorted({other for wait in waits.values() for other in wait.supposed})
        return Deadlock(waits, early, sorted(each for each, wait in waits.items() if wait.supposed), self.steps)

    def place(self, each: int, done: int) -> None:
        self.placed[each] = done
        for read in self.transactions[each].reads:
            self.readers[read].pop(each, None)
        for key in self.transactions[each].writes:
            self.versions[key].append(each)

    def learn(self, deadlock: Deadlock) -> int:
        """Take back all down to the last one that came too early; answers how many of the oldest are certainly still placed."""
        for each in deadlock.early:
            self.lessons[each].append(deadlock)
        while True:
            each, done = self.placed.popitem()
            for read in self.transactions[each].reads:
                self.readers[read][each] = None
            for key in self.transactions[each].writes:
                self.versions[key].pop()
            if each in deadlock.early:
                return done
