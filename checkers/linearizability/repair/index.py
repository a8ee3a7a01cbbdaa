"""An index for finding the operations with a given effect that were open during a time interval."""

from __future__ import annotations

from bisect import bisect
from collections import defaultdict
from collections.abc import Hashable, Iterable, Sequence
from itertools import accumulate, chain, islice, takewhile
from typing import Final

from .clause import Clause
from .order import NONE, Times

PENDING_MAX: Final = 16
"""Maximum number of pending operations per query, and of operations invoked after the current time."""

COMPLETED_MAX: Final = 256
"""Maximum number of completed operations per query."""


class OperationIndex:
    """Operations indexed by a key, and by whether they are pending."""

    def __init__(self, keyed: Iterable[tuple[Hashable, int]], spans: Sequence[Times]) -> None:
        self._all: dict[Hashable, list[int]] = defaultdict(list)
        for key, each in sorted(keyed, key=lambda entry: (spans[entry[1]][0], entry[1])):
            self._all[key, spans[each][1] == NONE].append(each)
        self._latest = {
            key: [*accumulate((spans[each][1] for each in operations), max)] for key, operations in self._all.items()
        }
        self._next_unused: dict[Hashable, int] = defaultdict(int)

    def open_during(self, key: Hashable, times: Times, clause: Clause) -> list[int]:
        """Return the operations of `key` that were open during `times`. If truncated, mark the clause as heuristic."""
        return self._open((key, False), COMPLETED_MAX, times, clause) + self._open(
            (key, True), PENDING_MAX, times, clause
        )

    def _open(self, key: Hashable, limit: int, times: Times, clause: Clause) -> list[int]:
        operations, candidate, (since, until) = self._all.get(key, []), clause.candidate, times
        middle = bisect(operations, min(until, candidate.now), key=candidate.began.__getitem__)
        later = takewhile(
            lambda each: candidate.began[each] <= until, (operations[at] for at in range(middle, len(operations)))
        )
        near = takewhile(lambda at: self._latest[key][at] >= since, reversed(range(middle)))
        earlier = (operations[at] for at in near if candidate.ended[operations[at]] >= since)
        matches = [*islice(earlier, limit), *islice(later, PENDING_MAX)]
        if next(chain(earlier, later), None) is not None:
            clause.proof.add(NONE)
            if limit == PENDING_MAX:  # also offer the oldest pending operation that is not yet in the order
                while (
                    self._next_unused[key] < middle and candidate.positions[operations[self._next_unused[key]]] != NONE
                ):
                    self._next_unused[key] += 1
                matches += operations[self._next_unused[key] : min(self._next_unused[key] + 1, middle)]
        return matches
