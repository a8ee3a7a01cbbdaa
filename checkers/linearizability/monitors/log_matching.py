"""Linearizability of a log with repeated entries and pending appends, by bipartite matching.

A *gap* is an offset that holds an entry, but that no completed append returned. Each gap needs its own pending append.
That append must be invoked before the gap's *deadline*: the first completion that proves an entry at that offset or a
later one. If the gap was read, it must also have the value that was read. No other constraint depends on the choice, so
the log is linearizable with any such matching or with none.

Deadlines do not decrease with the offset, so the candidates for a gap include those for every earlier gap with the same
value. A greedy matching is therefore maximum. Each gap that was read takes the last-invoked candidate, which leaves the
earliest appends for the other gaps. Those take the remaining appends in order of invocation.

`log` tries a simpler assignment first, in both backends. This module decides the logs that it leaves undecided.

Cost: nearly linear time.
"""

from __future__ import annotations

from collections.abc import Collection

from .log import APPEND, Entries, OffsetConflict
from .operations import Core, Linearization, Operations


def decide(operations: Operations) -> Linearization | Core:
    """Return a linearization, or operations whose results contradict each other."""
    try:
        return Linearization(_MatchedEntries(operations).order())
    except OffsetConflict as conflict:
        return conflict.core


class _MatchedEntries(Entries):
    def assign_pending(self) -> bool:
        """Match every gap with a pending append, and return False because no conflict can depend on the choice."""
        operations, deadlines = self.operations, self._deadlines()
        gaps = [offset for offset in range(self.count) if offset not in self.adder]
        pending = [each for each, kind in enumerate(operations.kind) if kind == APPEND and operations.is_pending(each)]
        candidates: dict[int, list[int]] = {}  # the unmatched appends invoked so far, by value
        invoked = 0
        for offset in (gap for gap in gaps if gap in self.reader):
            while invoked < len(pending) and operations.began[pending[invoked]] < operations.ended[deadlines[offset]]:
                candidates.setdefault(operations.first[pending[invoked]], []).append(pending[invoked])
                invoked += 1
            value = operations.result[self.reader[offset]]
            if not candidates.get(value):
                raise OffsetConflict(*self._claims_on({value}, deadlines))
            self.adder[offset] = candidates[value].pop()
        matched = set(self.adder.values())
        remaining = (each for each in pending if each not in matched)
        for offset in (gap for gap in gaps if gap not in self.reader):
            self.adder[offset] = next(remaining)
            if operations.began[self.adder[offset]] > operations.ended[deadlines[offset]]:
                raise self._too_few_appends(offset, deadlines)
        return False

    def _deadlines(self) -> list[int]:
        """Return, for each offset, the first operation to complete that proves an entry there or at a later offset."""
        deadlines = [0] * self.count
        proven = 0
        for each in sorted(range(len(self.operations)), key=self.operations.ended.__getitem__):
            if (offset := self.entry_offset(each)) is not None and offset >= proven:
                deadlines[proven : offset + 1] = [each] * (offset + 1 - proven)
                proven = offset + 1
        return deadlines

    def _claims_on(self, values: Collection[int], deadlines: list[int]) -> list[int]:
        """Return the completed appends of these values, and the reads and deadlines of the gaps that hold them."""
        operations = self.operations
        gaps = [offset for offset, reader in self.reader.items() if operations.result[reader] in values]
        appends = [each for each, _ in self.with_offsets(APPEND) if operations.first[each] in values]
        return [*appends, *(self.reader[gap] for gap in gaps), *(deadlines[gap] for gap in gaps)]

    def _too_few_appends(self, offset: int, deadlines: list[int]) -> OffsetConflict:
        """Explain that too many of the appends invoked before the deadline of `offset` belong to later offsets."""
        operations, deadline = self.operations, deadlines[offset]
        early = {
            at: each
            for at, each in self.adder.items()
            if at > offset and operations.began[each] < operations.ended[deadline]
        }
        completed = [each for each in early.values() if not operations.is_pending(each)]
        values = {operations.first[each] for at, each in early.items() if at in self.reader}
        return OffsetConflict(deadline, *completed, *self._claims_on(values, deadlines))
