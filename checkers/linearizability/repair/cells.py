"""Order repair for cells that are read, written and appended to, possibly several in one operation.

For each earlier write of another value, a read must either move before that write, or have a write of its own value
placed between them. The result of an append depends on the previous value, so the same rule applies to it recursively.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Sequence
from typing import Final

from ..facts import ANY, APPENDS, FINDS, LEAVES, MISSES, OTHER, Joins
from .clause import Clause
from .index import OperationIndex
from .order import NONE, CandidateOrder, Times

CONDITIONAL_COST: Final = 200
"""Extra cost of a writer that must also find a certain value, such as a compare-and-set."""

CONDITIONAL_AGE_COST: Final = 40
"""Further cost of such a writer if it is pending, per unit of age. A unit is the average concurrency, in events."""

AGE_COST: Final = 8
AGE_COST_MAX: Final = 400
"""Cost per unit of age of a pending unconditional writer, and the maximum of that cost."""


class CellsReplay:
    """Cells during replay. Each cell has a list of its writes: the writer, the new value, and the appended part if any."""

    def __init__(self, facts: Sequence[list[list[int]]], spans: Sequence[Times], start: int, joins: Joins) -> None:
        self._facts = facts
        self._whole, self._parts = joins.results, joins.origins
        self._writes: dict[int, list[tuple[int, int, int | None]]] = defaultdict(lambda: [(NONE, start, None)])
        writing = (
            (fact, each) for each, operation_facts in enumerate(facts) for fact in operation_facts if fact[0] >= LEAVES
        )
        self._writers = OperationIndex(((key, each) for fact, each in writing for key in (tuple(fact), fact[1])), spans)

    def apply(self, each: int, clause: Clause) -> bool:
        """Apply the operation and return True, or add the constraints that could enable it to `clause` and return False."""
        for kind, cell, value in self._facts[each]:
            writes = self._writes[cell]
            current = writes[-1][1]
            if kind == FINDS and current not in {value, ANY}:
                self._require_value(each, cell, value, clause)
                return False
            if kind == MISSES and current == value:
                self._require_other_value(each, cell, clause)
                return False
            if kind == LEAVES:
                writes.append((each, value, None))
            elif kind == APPENDS:
                writes.append((each, self._whole.get((current, value), ANY if current == ANY else OTHER), value))
        return True

    def undo(self, each: int) -> None:
        """Undo the last operation."""
        for kind, cell, _ in self._facts[each]:
            if kind >= LEAVES:
                self._writes[cell].pop()

    def original_of(self, each: int) -> int:
        """Return the subhistory's operation for `each`. Cells add no synthetic operations."""
        return each

    def witness(self, applied: list[int]) -> list[int]:
        """Return the subhistory's operations for a replayed order."""
        return applied

    def _require_value(self, each: int, cell: int, wanted: int, clause: Clause) -> None:
        """Add constraints that let the reader find `wanted`.

        The *rival* is the write that replaced the value, or a later write that the reader cannot precede.
        """
        writes, candidate = self._writes[cell], clause.candidate
        goals = [(each, wanted, len(writes) - 1)]
        while goals:
            reader, value, at = goals.pop()
            parts = self._parts.get(value, ())
            while (
                at > 0
                and writes[at - 1][1] not in {value, ANY}
                and candidate.ended[writes[at][0]] > candidate.began[reader]
                and all(writes[at][2] != part for _, part in parts)
            ):
                at -= 1
            rival, _, appended = writes[at]
            keys = [*((APPENDS, cell, part) for _, part in parts), (LEAVES, cell, value)]
            self._separate(rival, reader, keys, candidate.ended[each], clause)
            goals += [(rival, before, at - 1) for before, part in parts if part == appended]

    def _require_other_value(self, reader: int, cell: int, clause: Clause) -> None:
        until = clause.candidate.ended[reader]
        for rival, _, appended in reversed(self._writes[cell]):
            self._separate(rival, reader, [cell], until, clause)
            if appended is None:
                break
            reader = rival

    def _separate(self, rival: int, reader: int, keys: Sequence[Hashable], until: int, clause: Clause) -> None:
        """Add constraints that put the reader before the rival, or a writer of one of `keys` between them.

        An append acts as a reader on behalf of the operation that observed its result. That one completed at `until`,
        even if the append is pending.
        """
        if rival != NONE:
            clause.add_not_before(rival, reader)
        times = 0 if rival == NONE else clause.candidate.began[rival], min(clause.candidate.ended[reader], until)
        for key in keys:
            for writer in self._writers.open_during(key, times, clause):
                clause.extra_cost = self._extra_cost(writer, clause.candidate)
                clause.add_between(rival, writer, reader)
        clause.extra_cost = 0

    def _extra_cost(self, writer: int, candidate: CandidateOrder) -> int:
        """Return a writer's extra cost. Pending writes happen soon or never, and old expected values are likely gone."""
        age = (
            max(candidate.now - candidate.began[writer], 0) // candidate.concurrency
            if candidate.ended[writer] == NONE
            else 0
        )
        return (
            CONDITIONAL_COST + CONDITIONAL_AGE_COST * age
            if self._facts[writer][0][0] == FINDS
            else min(AGE_COST * age, AGE_COST_MAX)
        )
