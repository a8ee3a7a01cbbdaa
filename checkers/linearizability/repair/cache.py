"""Order repair for an LRU cache: a cell is evicted once as many other cells were used as the capacity allows."""

from __future__ import annotations

from collections.abc import Sequence

from ..facts import FINDS, LEAVES, Joins
from .cells import CellsReplay
from .clause import Clause
from .index import OperationIndex
from .order import NONE, Times


class CacheReplay(CellsReplay):
    """An LRU cache during replay. Each operation has one fact: finding the initial value is a miss, anything else a use."""

    def __init__(self, facts: Sequence[list[list[int]]], spans: Sequence[Times], start: int, capacity: int) -> None:
        super().__init__(facts, spans, start, Joins())
        self._cell = [cell for ((_, cell, _),) in facts]
        self._is_use = [(kind, value) != (FINDS, start) for ((kind, _, value),) in facts]
        users = (each for each, is_use in enumerate(self._is_use) if is_use)
        self._users = OperationIndex(((key, each) for each in users for key in (None, self._cell[each])), spans)
        self._capacity, self._uses = capacity, list[int]()
        self._last: dict[int, list[int]] = {cell: [] for cell in self._cell}

    def apply(self, each: int, clause: Clause) -> bool:
        """Apply the operation and return True, or add the constraints that could enable it to `clause` and return False."""
        last = self._last[self._cell[each]]
        if self._is_use[each] and not super().apply(each, clause):
            return False
        if last and self._facts[each][0][0] != LEAVES and not self._fits(each, last[-1], clause):
            return False
        if self._is_use[each]:
            last.append(len(self._uses))
            self._uses.append(each)
        return True

    def undo(self, each: int) -> None:
        """Undo the last operation."""
        super().undo(each)
        if self._is_use[each]:
            self._last[self._cell[self._uses.pop()]].pop()

    def _fits(self, each: int, last: int, clause: Clause) -> bool:
        """Return whether the hit or miss agrees with the number of other cells used since this cell's last use."""
        user, others, candidate = self._uses[last], dict[int, int](), clause.candidate
        for at in range(last + 1, len(self._uses)):
            if len(others) == self._capacity:
                break
            others.setdefault(self._cell[self._uses[at]], self._uses[at])
        if self._is_use[each] == (len(others) < self._capacity):
            return True
        times = candidate.began[user], candidate.ended[each]
        clause.add_not_before(user, each)
        if self._is_use[each]:
            for other in others.values():
                clause.add_not_before(other, each)
                clause.add_before(other, user)
        else:
            clause.proof.add(NONE)  # not a proof: it depends on all operations that did not intervene
        for other in self._users.open_during(self._cell[each] if self._is_use[each] else None, times, clause):
            if self._is_use[each] or self._cell[other] not in {*others, self._cell[each]}:
                clause.add_between(user, other, each)
        return False
