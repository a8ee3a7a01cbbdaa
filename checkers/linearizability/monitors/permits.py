"""Permits, of which there are a few: `take` answers whether it got one, `give` whether there was one to give back.

One permit is a lock, or an element that a set has or has not: `look` answers whether.

Whoever changes something does so when it must: when it ends, or when somebody ends who needs it. Then the one that ends first
goes first; those that never heard their answer are the last.
"""

from __future__ import annotations

from collections.abc import Callable
from heapq import heappop, heappush
from typing import Final, NamedTuple

from .events import events
from .operations import NEVER, Core, Deed, Linearization, Operations, Told
from .ranks import Reversed, by_rank

METHOD: Final = "who changed something, and when"
RULE: Final = "no more are let in at a time than there is room for, and nobody is refused while there is room"
ADDS_UP: Final = True
TAKE, GIVE, LOOK = range(3)
DEEDS: Final = {
    "take": Deed(TAKE, answer=Told.YES),
    "give": Deed(GIVE, answer=Told.YES),
    "look": Deed(LOOK, answer=Told.YES),
}

Known = Callable[[int], bool]


class NobodyLeft(NamedTuple):
    """Nobody was left who could do this, and it was needed when that operation ended."""

    deed: int
    at: int


def decide(operations: Operations) -> Linearization | Core | None:
    """In time linear in the operations, and logarithmic in those at once; a few times that where there is no order.

    With several permits, it is a guess who took the others when somebody got none. If that goes wrong, such answers do not
    count, and it is left open where the others have an order.
    """
    found = _Permits(operations, looks=True)
    stuck = found.run(NEVER, lambda _: True)
    if stuck is None:
        order = by_rank(operations, found.rank)
        assert not isinstance(order, Reversed), "each took effect while it was open"
        return Linearization(order)
    if operations.size > 1:
        stuck = _Permits(operations, looks=False).run(NEVER, lambda _: True)
    return None if stuck is None else _core(operations, stuck)


def _core(operations: Operations, stuck: NobodyLeft) -> Core:
    """All who could have done it, and of the others a few that came last."""
    end = operations.ended[stuck.at]
    begun = [each for each in range(len(operations)) if operations.began[each] < end]
    last = 1

    def is_known(each: int) -> bool:
        return operations.deed[each] == stuck.deed or each == stuck.at or each >= len(begun) - last

    while _Permits(operations, looks=operations.size == 1).run(end, is_known) is None:
        last *= 4
    return Core([each for each in begun if not operations.is_pending(each) and is_known(each)])


class _Permits:
    """An operation has rank 2k + 1 if it is change k, and else 2k for the changes before it."""

    def __init__(self, operations: Operations, *, looks: bool) -> None:
        self.operations, self.looks = operations, looks  # whether it counts that all were taken, or none
        self.taken = self.changes = 0
        self.waiting: tuple[list[tuple[int, int]], ...] = ([], [])  # who may yet take and who may give
        self.past = {0: (0, 0), operations.size: (0, 0)}  # where so many were taken last, and the changes before
        self.rank: dict[int, int] = {}

    def run(self, until: int, is_known: Known) -> NobodyLeft | None:
        """Everything that began or ended up to a place, as if nobody had heard an answer who is not known."""
        for place, each, is_end in events(self.operations):
            if place > until:
                break
            if not is_end:
                self.begin(each, is_known=is_known(each))
            elif is_known(each):
                missing = self.end(each, place)
                if missing is not None:
                    return NobodyLeft(missing, each)
        return None

    def begin(self, each: int, *, is_known: bool) -> None:
        """It may take effect from now on."""
        deed = self.operations.deed[each]
        if deed != LOOK and (not is_known or self.operations.answer[each]):
            heappush(self.waiting[deed], (self.operations.ended[each] if is_known else NEVER, each))

    def end(self, each: int, place: int) -> int | None:
        """Lets it take effect, with others where it needs them; or says what nobody is left to do."""
        deed, has_changed = self.operations.deed[each], bool(self.operations.answer[each])
        if deed == LOOK or not has_changed:
            return self.look(each, self.operations.size if (deed == TAKE) != has_changed else 0, place)
        if each in self.rank:
            return None
        is_blocked = self.taken == (self.operations.size if deed == TAKE else 0)
        missing = self.change(1 - deed, place) if is_blocked else None
        return self.change(deed, place) if missing is None else missing

    def look(self, each: int, seen: int, place: int) -> int | None:
        """Somebody saw that all were taken, or that none were."""
        latest, changes = self.past[seen]
        if not self.looks:
            return None
        if self.taken == seen or latest <= self.operations.began[each]:
            while self.taken != seen:
                missing = self.change(TAKE if seen else GIVE, place)
                if missing is not None:
                    return missing
            changes = self.changes
        self.rank[each] = 2 * changes
        return None

    def change(self, deed: int, place: int) -> int | None:
        """One more is taken, or given back; or nobody is left to do so."""
        if not self.waiting[deed]:
            return deed
        if self.taken in self.past:
            self.past[self.taken] = place, self.changes
        self.rank[heappop(self.waiting[deed])[1]] = 2 * self.changes + 1
        self.changes += 1
        self.taken += 1 if deed == TAKE else -1
        return None
