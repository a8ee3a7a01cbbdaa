"""Bounds on what the deletes of one replicated list have removed, in one reading of its edits.

Too many elements are missing if the deletes cannot account for all of them. A delete cannot account for an element that
was inserted after the delete ended.

Too few are missing if a single replica deleted more. The deletes of different replicas do not add up, because they may have
removed the same elements. If deletes that reached past the end of the list could explain the count, it does not refute the
history. A list with a `move` has no such bound, because a move may undo a concurrent delete.

A delete's elements are known if its argument or result lists them, if only one replica had made edits so far, or if two reads
of its replica differ by as many elements as the replica deleted between them.

Cost: O(n log n) for n elements inserted and read.

See docs/reference/check-consistency.md.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import Counter
from collections.abc import Hashable, Iterable, Sequence
from itertools import accumulate, pairwise
from typing import Final, NamedTuple

from ...histories.event import Kind, Operation
from ...histories.values import Value
from ..grouping import group_by
from .collection import replica_of
from .edits import UNBOUNDED, Edit, Edits, Unit

__all__ = ["ListBounds", "Surplus"]

REPLAYED_ELEMENTS_MAX: Final = 2_000_000
"""The limit on the sum of the list's lengths at the edits that are replayed in units other than elements."""


class Surplus(NamedTuple):
    """What a final read has, although it was deleted.

    Attributes:
        elements: The elements that it has too often, or none if only its length is known to be too large.
        units: By how much it is too long.
        proof: The deletes, and the reads that show their effect.
        is_certain: False if deletes that reached past the end of the list would explain it.
    """

    elements: list[Hashable]
    units: int
    proof: list[Operation]
    is_certain: bool = True


class _Removal(NamedTuple):
    """A delete that may have removed up to `size` elements that were inserted before `ended`."""

    ended: int
    size: int


class ListBounds:
    """The edits and the successful reads of one list, both in invocation order. No edit has failed."""

    def __init__(
        self, updates: Sequence[Operation], reads: Sequence[Operation], edits: Edits, unit: Unit, initial: Value
    ) -> None:
        self._updates, self._reads, self._unit = updates, reads, unit
        self._initial = unit.split(initial)
        self._edits = {each.invocation: edits[each.invocation] for each in updates}
        self._removed = {name: unit.split(edit.removed) for name, edit in self._edits.items() if edit.removed}
        self._inserts: dict[Hashable, list[Operation]] = {}
        for update in updates:
            for element in unit.split(self._edits[update.invocation].inserted):
                self._inserts.setdefault(element, []).append(update)

    def _size(self, elements: Iterable[Hashable]) -> int:
        return sum(map(self._unit.size, elements))

    # --- the start of the history, while one replica makes all edits

    def replay(self) -> None:
        """Work out what the deletes removed before a second replica made an edit, if the reads bear out the positions."""
        updates, first = self._updates, self._updates[0]
        others = (each.began for each in updates if replica_of(each) != replica_of(first) or each.is_pending)
        overlapping = (one.began for one, other in pairwise(updates) if not one.precedes(other))
        end = min(next(others, UNBOUNDED), next(overlapping, UNBOUNDED))
        reads = (each for each in self._reads if replica_of(each) == replica_of(first))
        steps = sorted((each for each in (*updates, *reads) if (each.ended or UNBOUNDED) < end), key=_began)
        last = max((each.began for each in steps if self._edits.get(each.invocation, Edit()).count), default=-1)
        content, removed, cost = [*self._initial], {}, 0
        is_plain = all(self._unit.size(each) == 1 for each in (*self._inserts, *content))
        for step in (each for each in steps if each.began <= last):
            edit = self._edits.get(step.invocation)
            if edit is None:
                if [*self._unit.split(step.result)] != content:
                    return
                continue
            cost += 0 if is_plain else len(content)
            offsets = range(len(content) + 1) if is_plain else [0, *accumulate(map(self._unit.size, content))]
            if (span := _span(edit, offsets)) is None or cost > REPLAYED_ELEMENTS_MAX:
                break
            if edit.count and not edit.removed:
                removed[step.invocation] = content[span]
            content[span] = self._unit.split(edit.inserted)
        self._removed |= removed

    # --- at most

    def find_missing(self, final: Operation) -> list[tuple[Hashable, Operation]]:
        """Return acknowledged or observed elements that `final` lacks without a delete, each with an insert of it."""
        required = Counter(self._initial)
        for element, inserts in self._inserts.items():
            required[element] += sum(each.outcome is Kind.OK for each in inserts)
        initial = Counter(self._initial)
        for read in self._reads if any(each.is_pending for each in self._updates) else ():
            for element, count in Counter(self._unit.split(read.result)).items():
                possible = initial[element] + len(self._inserts.get(element, ()))
                required[element] = max(required[element], min(count, possible))
        named, anonymous = self._removals()
        unexplained: list[tuple[int, Hashable, Operation]] = []
        for element, count in (required - Counter(self._unit.split(final.result))).items():
            earliest = [(-1, element, final)] * initial[element]
            earliest += [(each.began, element, each) for each in self._inserts.get(element, ())[:count]]
            unexplained += _unmatched(
                earliest[:count], named.get(element, [])
            )  # the earliest are the easiest to explain
        return [(element, insert) for _, element, insert in _unmatched(unexplained, anonymous)]

    def _removals(self) -> tuple[dict[Hashable, list[_Removal]], list[_Removal]]:
        """Return the deletes of each known element, and those of unknown elements."""
        named: dict[Hashable, list[_Removal]] = {}
        anonymous = []
        for update in self._updates:
            edit, ended = self._edits[update.invocation], UNBOUNDED if update.ended is None else update.ended
            for element in self._removed.get(update.invocation, ()):
                named.setdefault(element, []).append(_Removal(ended, UNBOUNDED if edit.is_by_value else 1))
            if edit.count and update.invocation not in self._removed:
                anonymous.append(_Removal(ended, edit.count))
        return named, anonymous

    # --- at least

    def find_surplus(self, final: Operation) -> Surplus | None:
        """Return what `final` has although it was deleted. A certain finding comes first."""
        if any(edit.is_move for edit in self._edits.values()):
            return None
        inserted = Counter(self._initial) + Counter({element: len(each) for element, each in self._inserts.items()})
        lacking = inserted - Counter(self._unit.split(final.result))
        lacking_size, size = self._size(lacking.elements()), self._size(inserted.elements())
        steps = sorted((*self._updates, *self._reads), key=_began)
        is_blind, doubtful = self._has_blind_edits(), None
        uses_reads = not any(edit.is_replacement for edit in self._edits.values())
        for own in group_by(steps, replica_of).values():
            replica = _Replica(self._unit, self._initial, is_blind=is_blind, uses_reads=uses_reads)
            for step in own:
                replica.observe(step, self._edits.get(step.invocation), self._removed.get(step.invocation))
            if kept := (replica.gone() & inserted) - lacking:
                element = next(iter(kept))
                return Surplus([*kept], self._size(kept.elements()), replica.proofs[element])
            deletes = [each for each in own if each.invocation in self._edits and self._edits[each.invocation].count]
            if (excess := min(replica.certain, size) - lacking_size) > 0:
                return Surplus([], excess, deletes)
            if (excess := min(replica.claimed, size) - lacking_size) > 0 and not is_blind:
                doubtful = Surplus([], excess, deletes, is_certain=False)
        return doubtful

    def _has_blind_edits(self) -> bool:
        """Return whether some edit lies beyond everything inserted so far, so that clients do not know the length."""
        size = self._size(self._initial)
        for update in self._updates:
            edit = self._edits[update.invocation]
            count = 0 if edit.count == UNBOUNDED else edit.count
            if count > size or (edit.index not in {None, UNBOUNDED} and (edit.index or 0) + count > size):
                return True
            size += self._size(self._unit.split(edit.inserted))
        return False


class _Replica:
    """What the operations of one replica show to have been removed.

    Attributes:
        claimed: The units that its deletes asked to remove.
        certain: The units that are gone even if a delete that reaches past the end removes less.
        proofs: The operations that show each element of `gone` to have been removed.
    """

    def __init__(self, unit: Unit, initial: Sequence[Hashable], *, is_blind: bool, uses_reads: bool) -> None:
        self._unit, self._is_blind, self._uses_reads = unit, is_blind, uses_reads
        self.claimed = self.certain = 0
        self.proofs: dict[Hashable, list[Operation]] = {}
        self._gone: Counter[Hashable] = Counter()
        self._last: Operation | None = None
        self._has_read = False
        self._start(initial, [])

    def _start(self, content: Sequence[Hashable], steps: list[Operation]) -> None:
        """Begin the interval up to the next read."""
        self._expected, self._named, self._steps = Counter(content), Counter[Hashable](), steps
        self._length, self._deleted = sum(map(self._unit.size, content)), 0

    def gone(self) -> Counter[Hashable]:
        """Return the elements that are known to have been removed."""
        return self._gone + self._named

    def observe(self, step: Operation, edit: Edit | None, removed: Sequence[Hashable] | None) -> None:
        """Take the next operation into account. `edit` is None for a read, and `removed` is None if unknown."""
        if self._last is not None and not self._last.precedes(step):  # what the replica had at this point is unknown
            self._gone.update(self._named)
            self._start((), [])
            self._deleted = UNBOUNDED
        if self._last is None or (self._last.ended is not None and self._last.ended < (step.ended or UNBOUNDED)):
            self._last = step
        if edit is None:
            self._read(step)
        elif step.outcome is Kind.OK:
            self._edit(step, edit, removed)

    def _read(self, read: Operation) -> None:
        content = self._unit.split(read.result)
        dropped = self._expected - Counter(content) if self._deleted and self._uses_reads else Counter()
        if sum(map(self._unit.size, dropped.elements())) == self._deleted:
            for element in dropped - self._named:
                self.proofs.setdefault(element, []).extend((*self._steps, read))
            self._named |= dropped
        self._gone.update(self._named)
        self._has_read = True
        self._start(content, [read])

    def _edit(self, update: Operation, edit: Edit, removed: Sequence[Hashable] | None) -> None:
        if edit.count or edit.removed:
            self._steps.append(update)
        for element in removed or ():
            if not edit.is_by_value or self._expected[element] > self._named[element]:
                self._named[element] += 1
                self.proofs.setdefault(element, []).append(update)
        claimed, certain = self._removed_units(edit, removed)
        self._deleted += claimed
        if not edit.is_by_value:
            self.claimed, self.certain = self.claimed + claimed, self.certain + certain
        inserted = self._unit.split(edit.inserted)
        self._expected.update(inserted)
        self._length = max(0, self._length - certain) + sum(map(self._unit.size, inserted))

    def _removed_units(self, edit: Edit, removed: Sequence[Hashable] | None) -> tuple[int, int]:
        """Return how much an edit asked to remove, and how much is certainly gone after it.

        If the list has become shorter than the replica knows, then other deletes have removed the difference.
        """
        if removed is not None:
            size = sum(map(self._unit.size, removed))
            return size, size
        start = edit.index if edit.index is not None and edit.index >= 0 else 0
        within = max(0, min(edit.count, self._length - start))
        if edit.count == UNBOUNDED:
            return within, within
        may_miss = self._is_blind or self._has_read
        return edit.count, within if may_miss else max(within, min(edit.count, 1))


def _began(operation: Operation) -> int:
    return operation.began


def _span(edit: Edit, offsets: Sequence[int]) -> slice | None:
    """Return the elements that an edit replaces, given the offset of each, or None if its position is not plain."""
    if edit.index is None or edit.is_move or edit.is_by_value or (edit.index < 0 and not edit.count):
        return None
    start = offsets[-1] if edit.index == UNBOUNDED else edit.index + offsets[-1] * (edit.index < 0)
    first = bisect_left(offsets, start)
    if first == len(offsets) or offsets[first] != start:
        return None
    return slice(first, bisect_left(offsets, start + edit.count))


def _unmatched(
    inserts: Sequence[tuple[int, Hashable, Operation]], removals: Sequence[_Removal]
) -> list[tuple[int, Hashable, Operation]]:
    """Match inserts, which start with their time, with later removals. Return the earliest that must be left over."""
    later, capacity, rest = sorted(removals), 0, []
    for insert in sorted(inserts, key=lambda each: each[0], reverse=True):
        while later and later[-1].ended > insert[0]:
            capacity += later.pop().size
        if capacity:
            capacity -= 1
        else:
            rest.append(insert)
    return rest
