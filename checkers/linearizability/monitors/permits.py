"""Linearizability monitor for semaphores: `take` acquires a permit, `give` releases one, and both return success.

With one permit the object is a lock, or one element of a set, and `look` returns whether the permit is taken.

Greedy algorithm: a change takes effect as late as possible, either at its completion or when a completing operation
needs it. In the second case the open operation that completes first is chosen, and pending ones last.

With several permits, the choice of holders that explains a rejected take is a guess. If it leads to a conflict, the
algorithm runs again without the rejected operations, and leaves the history undecided if that run succeeds.

Cost: nearly linear time. The greedy pass takes O(n log k) for n operations, k of them concurrent. A refutation needs a
few passes.
"""

from __future__ import annotations

from collections.abc import Callable
from heapq import heappop, heappush
from typing import Final, NamedTuple

from .events import events
from .operations import NEVER, Core, Encoding, Linearization, Operations, OpKind
from .ranks import Inversion, order_by_rank

METHOD: Final = "ordering the state changes"
RULE: Final = "the capacity must never be exceeded, and no request may be rejected while there is capacity"
IS_CUMULATIVE: Final = True
TAKE, GIVE, LOOK = range(3)
OP_KINDS: Final = {
    "take": OpKind(TAKE, result=Encoding.BOOLEAN),
    "give": OpKind(GIVE, result=Encoding.BOOLEAN),
    "look": OpKind(LOOK, result=Encoding.BOOLEAN),
}

IsIncluded = Callable[[int], bool]


class Stuck(NamedTuple):
    """A dead end: when operation `at` completed, it needed an open operation of this kind and none was left."""

    kind: int
    at: int


def decide(operations: Operations) -> Linearization | Core | None:
    greedy = _Permits(operations, looks=True)
    stuck = greedy.run(NEVER, lambda _: True)
    if stuck is None:
        order = order_by_rank(operations, greedy.rank)
        assert not isinstance(order, Inversion), "each operation took effect while it was open"
        return Linearization(order)
    if operations.size > 1:
        stuck = _Permits(operations, looks=False).run(NEVER, lambda _: True)
    return None if stuck is None else _core(operations, stuck)


def _core(operations: Operations, stuck: Stuck) -> Core:
    """Return a core: all operations of the missing kind, plus enough of the most recent others."""
    end = operations.ended[stuck.at]
    invoked = [each for each in range(len(operations)) if operations.began[each] < end]
    last = 1

    def is_included(each: int) -> bool:
        return operations.kind[each] == stuck.kind or each == stuck.at or each >= len(invoked) - last

    while _Permits(operations, looks=operations.size == 1).run(end, is_included) is None:
        last *= 4
    return Core([each for each in invoked if not operations.is_pending(each) and is_included(each)])


class _Permits:
    """The state of one greedy pass. Change k has rank 2k + 1, and any other operation after k changes has rank 2k."""

    def __init__(self, operations: Operations, *, looks: bool) -> None:
        self.operations, self.looks = operations, looks  # whether to check reads and rejections
        self.taken = self.changes = 0
        self.open_changes: tuple[list[tuple[int, int]], ...] = ([], [])  # the open takes and gives, by completion
        self.past = {0: (0, 0), operations.size: (0, 0)}  # for empty and full: (last position, changes so far)
        self.rank: dict[int, int] = {}

    def run(self, until: int, is_included: IsIncluded) -> Stuck | None:
        """Process the events up to position `until`. Operations that fail `is_included` are treated as pending."""
        for position, each, is_end in events(self.operations):
            if position > until:
                break
            if not is_end:
                self.begin(each, is_included=is_included(each))
            elif is_included(each):
                missing = self.end(each, position)
                if missing is not None:
                    return Stuck(missing, each)
        return None

    def begin(self, each: int, *, is_included: bool) -> None:
        kind = self.operations.kind[each]
        if kind != LOOK and (not is_included or self.operations.result[each]):
            heappush(self.open_changes[kind], (self.operations.ended[each] if is_included else NEVER, each))

    def end(self, each: int, position: int) -> int | None:
        """Apply a completing operation and any changes that it needs. Return the missing kind if that fails."""
        kind, has_changed = self.operations.kind[each], bool(self.operations.result[each])
        if kind == LOOK or not has_changed:
            return self.look(each, self.operations.size if (kind == TAKE) != has_changed else 0, position)
        if each in self.rank:
            return None
        is_blocked = self.taken == (self.operations.size if kind == TAKE else 0)
        missing = self.change(1 - kind, position) if is_blocked else None
        return self.change(kind, position) if missing is None else missing

    def look(self, each: int, seen: int, position: int) -> int | None:
        """Place an operation that observed `seen` permits taken, which is all or none."""
        latest, changes = self.past[seen]
        if not self.looks:
            return None
        if self.taken == seen or latest <= self.operations.began[each]:
            while self.taken != seen:
                missing = self.change(TAKE if seen else GIVE, position)
                if missing is not None:
                    return missing
            changes = self.changes
        self.rank[each] = 2 * changes
        return None

    def change(self, kind: int, position: int) -> int | None:
        """Apply the next open operation of this kind. Return the kind if there is none."""
        if not self.open_changes[kind]:
            return kind
        if self.taken in self.past:
            self.past[self.taken] = position, self.changes
        self.rank[heappop(self.open_changes[kind])[1]] = 2 * self.changes + 1
        self.changes += 1
        self.taken += 1 if kind == TAKE else -1
        return None
