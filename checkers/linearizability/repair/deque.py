"""Order repair for deques of distinct elements, which includes stacks and bounded or unbounded queues.

An element is identified by the operation that adds it. The relative position of two elements depends on the order of
their adds only if they were added at the same end.

A pending take is modeled as a marker at its invocation, after which one more element may *vanish* from that end. Each
element that no operation takes gets a synthetic pending operation by which it can vanish.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from ..facts import ADDS, EMPTY, FULL, PENDING_TAKE, SEES, TAKES, VANISHES
from .clause import Clause
from .index import OperationIndex
from .order import NONE, Times

RECENT_VANISHED_MAX: Final = 32
"""Number of most recently vanished elements that a clause may postpone."""


class DequeReplay:
    """A deque during replay. The constructor appends the synthetic vanish operations to `spans`."""

    def __init__(self, facts: Sequence[list[list[int]]], spans: list[Times], capacity: int, reach: int) -> None:
        adders = {value: each for each, ((kind, _, value),) in enumerate(facts) if kind == ADDS}
        self._operations = [(kind, end, adders.get(value, NONE)) for ((kind, end, value),) in facts]
        self._takers = {element: [NONE, NONE] for element in adders.values()}
        self._pending_takes: list[list[int]] = [[], []]
        for each, (kind, end, element) in enumerate(self._operations):
            if kind == PENDING_TAKE:
                self._pending_takes[end].append(each)
                spans[each] = spans[each][0], spans[each][0]
            elif kind == TAKES and self._takers.get(element) == [NONE, NONE]:
                self._takers[element][end] = each
        for element, takers in self._takers.items():
            for end in [end for end in range(2) if self._pending_takes[end] and takers == [NONE, NONE]]:
                takers[end] = len(self._operations)
                self._operations.append((VANISHES, end, element))
                spans.append((spans[element][0], NONE))
        self._changes = OperationIndex(
            ((operation[0], each) for each, operation in enumerate(self._operations) if capacity), spans
        )
        self._capacity, self._reach, self._contents = capacity, reach, list[int]()
        self._removed: dict[int, tuple[int, int]] = {}
        self._vanished: list[list[int]] = [[], []]

    def apply(self, each: int, clause: Clause) -> bool:
        """Apply the operation and return True, or add the constraints that could enable it to `clause` and return False."""
        kind, end, _ = self._operations[each]
        is_full = 0 < self._capacity == len(self._contents)
        if (kind == ADDS and is_full) or (kind == EMPTY and self._contents):
            for other in self._contents if kind == ADDS else self._contents[:1]:
                self._require_absent(other, each, clause)
            return False
        if kind == FULL and not is_full:
            self._require_full(each, clause)
            return False
        if kind == ADDS:
            if not self._fits(each, clause):
                return False
            self._contents.insert(end * len(self._contents), each)
        return kind not in {TAKES, SEES, VANISHES} or self._take(each, clause)

    def undo(self, each: int) -> None:
        """Undo the last operation."""
        kind, end, element = self._operations[each]
        if kind == ADDS:
            del self._contents[self._at(end, 0)]
        elif kind in {TAKES, VANISHES}:
            self._contents.insert(self._removed.pop(element)[1], element)
        if kind == VANISHES:
            self._vanished[end].pop()

    def original_of(self, each: int) -> int:
        """Return the subhistory's operation for `each`. For a vanish operation, this is the add of its element."""
        kind, _, element = self._operations[each]
        return element if kind == VANISHES else each

    def witness(self, applied: list[int]) -> list[int]:
        """Return the subhistory's operations for a replayed order, with a pending take for each vanish operation."""
        pending_takes, operations = (
            [*map(iter, self._pending_takes)],
            ((each, *self._operations[each]) for each in applied),
        )
        return [
            next(pending_takes[end]) if kind == VANISHES else each
            for each, kind, end, _ in operations
            if kind != PENDING_TAKE
        ]

    def _at(self, end: int, depth: int) -> int:
        return len(self._contents) - 1 - depth if end else depth

    def _take(self, each: int, clause: Clause) -> bool:
        kind, end, element = self._operations[each]
        at = None if element == NONE else self._find(each, clause)
        if at is None or (kind == VANISHES and not self._may_vanish(each, end, clause)):
            return False
        if kind == VANISHES:
            self._vanished[end].append(each)
        if kind != SEES:
            self._removed[self._contents.pop(at)] = each, at
        return True

    def _find(self, each: int, clause: Clause) -> int | None:
        """Return the position of the operation's element, if it is present and within reach."""
        (_, end, element), candidate = self._operations[each], clause.candidate
        if not candidate.is_before(element, each):
            clause.add_effective_before(element, each)
        elif element in self._removed:
            clause.add_not_before(self._removed[element][0], each)
        else:
            positions = (self._at(end, depth) for depth in range(min(self._reach, len(self._contents))))
            reachable = {self._contents[at]: at for at in positions}
            if element in reachable:
                return reachable[element]
            for other in reachable:
                self._require_absent(other, each, clause)
                if self._operations[other][1] == self._operations[element][1]:
                    clause.add_before(*((element, other) if candidate.is_before(other, element) else (other, element)))
        return None

    def _require_absent(self, element: int, each: int, clause: Clause) -> None:
        clause.add_not_before(element, each)
        for taker in self._takers[element]:
            if taker != NONE:
                clause.add_effective_before(taker, each)

    def _require_full(self, each: int, clause: Clause) -> None:
        candidate = clause.candidate
        for kind in (ADDS, TAKES, VANISHES):
            for other in self._changes.open_during(kind, (candidate.began[each], candidate.ended[each]), clause):
                if candidate.is_before(other, each) != (kind == ADDS):
                    (clause.add_effective_before if kind == ADDS else clause.add_not_before)(other, each)

    def _fits(self, each: int, clause: Clause) -> bool:
        """Return whether an add agrees with the times of later takes. In a long deque, the conflict would show much later."""
        end, candidate = self._operations[each][1], clause.candidate
        if self._reach > 1 or len(self._contents) < 4 * candidate.concurrency or candidate.ended[each] == NONE:
            return True
        for other in (self._contents[self._at(end, depth)] for depth in range(2 * candidate.concurrency)):
            for taken, side, blocking in ((each, 1 - end, other), (other, end, each)):
                taker, later = self._takers[taken][side], min(self._takers[blocking])
                is_blocked = taker != NONE and (later == NONE or candidate.ended[taker] < candidate.began[later])
                if is_blocked and candidate.ended[taker] != NONE and self._operations[other][1] == end:
                    clause.proof.add(taker)
                    clause.add_not_before(other, each)
                    if taken == other:
                        clause.add_effective_before(taker, each)
                    return False
        return True

    def _may_vanish(self, each: int, end: int, clause: Clause) -> bool:
        """Return whether an unused pending take lets the element vanish."""
        vanished = self._vanished[end]
        unused_take = self._pending_takes[end][len(vanished) : len(vanished) + 1]
        if unused_take and clause.candidate.is_before(unused_take[0], each):
            return True
        for other in (*vanished[-RECENT_VANISHED_MAX:], each):
            clause.add_no_effect(other)
            if unused_take:
                clause.add_before(unused_take[0], other)
        if len(vanished) > RECENT_VANISHED_MAX:
            clause.proof.add(NONE)
        return False
