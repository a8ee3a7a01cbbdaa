"""Linearizability monitor for a log: `append` returns the entry's offset and `read` returns an entry or null.

The append of entry k has rank 2k + 1. Reads of that entry come later, and reads that found the offset empty come
earlier, each as early as real-time order allows. An offset that no completed append returned is assigned to a pending
append: one with the value that was read there, or else the lowest offset to the earliest append. If this assignment is
ambiguous and leads to a conflict, the history is left to `log_matching`.

Cost: nearly linear time.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from .events import events
from .operations import NULL, Core, Encoding, Linearization, Operations, OpKind
from .ranks import Inversion, order_by_rank

METHOD: Final = "the returned offsets"
RULE: Final = "offsets must number the appends in order, and a read must find any entry appended before it"
APPEND, READ = range(2)
OP_KINDS: Final = {
    "append": OpKind(APPEND, Encoding.ELEMENT, Encoding.NUMBER),
    "read": OpKind(READ, Encoding.NUMBER, Encoding.VALUE),
}


class OffsetConflict(Exception):  # a result, not an error
    """Raised with operations whose results contradict each other."""

    def __init__(self, *operations: int) -> None:
        super().__init__(operations)
        self.core = Core(sorted(set(operations)))


class AmbiguousAppend(Exception):  # a result, not an error
    """Raised if a conflict depends on a guess about which pending append wrote an entry."""


def decide(operations: Operations) -> Linearization | Core | None:
    try:
        return Linearization(Entries(operations).order())
    except OffsetConflict as conflict:
        return conflict.core
    except AmbiguousAppend:
        return None


class Entries:
    """The append for each offset, and the first reader of each offset that no completed append returned."""

    def __init__(self, operations: Operations) -> None:
        self.operations = operations
        self.adder: dict[int, int] = {}
        self.reader: dict[int, int] = {}
        lengths = [0 if offset is None else offset + 1 for offset in map(self.entry_offset, range(len(operations)))]
        self.count = max(lengths, default=0)
        if self.count > sum(kind == APPEND for kind in operations.kind):
            raise OffsetConflict(lengths.index(self.count))
        self.assign_completed()
        self.check_reads()
        self.is_guess = self.assign_pending()
        """Whether several pending appends could have written an entry that was read."""

    def entry_offset(self, each: int) -> int | None:
        """Return the offset at which an operation proves that there is an entry, if any."""
        operations = self.operations
        if operations.is_pending(each):
            return None
        if operations.kind[each] == APPEND:
            return operations.result[each]
        return None if operations.result[each] == NULL else operations.first[each]

    def with_offsets(self, kind: int) -> Iterator[tuple[int, int]]:
        """Yield each operation of this kind that proves an entry, with the entry's offset."""
        for each, actual_kind in enumerate(self.operations.kind):
            if actual_kind == kind and (offset := self.entry_offset(each)) is not None:
                yield each, offset

    def assign_completed(self) -> None:
        """Assign each completed append to the offset that it returned."""
        for each, offset in self.with_offsets(APPEND):
            if self.adder.setdefault(offset, each) != each:
                raise OffsetConflict(self.adder[offset], each)

    def check_reads(self) -> None:
        """Check that all reads of an offset agree with each other and with its append."""
        first, result = self.operations.first, self.operations.result
        for each, offset in self.with_offsets(READ):
            if offset in self.adder:
                source, entry = self.adder[offset], first[self.adder[offset]]
            else:
                source = self.reader.setdefault(offset, each)
                entry = result[source]
            if entry != result[each]:
                raise OffsetConflict(source, each)

    def assign_pending(self) -> bool:
        """Assign pending appends to the remaining offsets, and return whether the choice was ambiguous."""
        operations = self.operations
        unassigned = [
            each for each, kind in enumerate(operations.kind) if kind == APPEND and operations.is_pending(each)
        ]
        values = {offset: operations.result[reader] for offset, reader in self.reader.items()}
        for offset in sorted(values):
            adder = next((each for each in unassigned if operations.first[each] == values[offset]), None)
            if adder is None:
                raise OffsetConflict(*self.operations_on(values[offset]))
            self.adder[offset] = adder
            unassigned.remove(adder)
        free = iter(unassigned)
        self.adder.update((offset, next(free)) for offset in range(self.count) if offset not in self.adder)
        return not {*values.values()}.isdisjoint(operations.first[each] for each in unassigned)

    def operations_on(self, value: int) -> list[int]:
        """Return the completed appends of `value`, and the reads of it at offsets that no append returned."""
        appends = [each for each, _ in self.with_offsets(APPEND) if self.operations.first[each] == value]
        return appends + [each for each in self.reader.values() if self.operations.result[each] == value]

    def order(self) -> list[int]:
        operations, cause = self.operations, dict[int, int]()  # the operation that forces each rank
        rank, reached = {each: 2 * offset + 1 for offset, each in self.adder.items()}, (0, 0)
        for _, each, is_end in events(operations):
            if is_end:
                reached = max(reached, (rank[each], cause.get(each, each)))
            elif operations.kind[each] == READ and not operations.is_pending(each):
                offset = self.entry_offset(each)
                rank[each], cause[each] = max((0 if offset is None else 2 * offset + 2, each), reached)
                if offset is None and rank[each] > 2 * operations.first[each]:
                    raise OffsetConflict(cause[each], each)
        order = order_by_rank(operations, rank)
        if isinstance(order, Inversion):
            raise self.conflict(cause.get(order.first, order.first), order.second, rank[order.second] // 2)
        return order

    def conflict(self, first: int, second: int, offset: int) -> OffsetConflict | AmbiguousAppend:
        """Explain an inversion: `first` proves an entry at or after `offset`, but completed before `second` began."""
        if not self.operations.is_pending(second):
            return OffsetConflict(first, second)
        if offset in self.reader and not self.is_guess:
            return OffsetConflict(*self.operations_on(self.operations.result[self.reader[offset]]), first)
        if self.reader:
            return AmbiguousAppend()
        proven_offset = self.entry_offset(first)
        assert proven_offset is not None
        return OffsetConflict(
            first, *(each for each, at in self.with_offsets(APPEND) if each < second and at > proven_offset)
        )
