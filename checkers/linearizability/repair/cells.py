"""Cells that are read, written and appended to, several at once if need be.

A reader finds a value only if, of any write of another one that stands before it, it comes before that write, or a writer of its
value comes between them. What an append leaves hangs on what it finds, so there the same question is asked again.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Sequence
from typing import Final

from .doers import Doers
from .lineup import NONE, Lineup, Times
from .remedies import Remedies

FINDS, MISSES, LEAVES, APPENDS = range(4)

ANY, OTHER = -1, -2
"""A value that may be any, and one that nobody speaks of."""

CHOOSY: Final = 200
"""What a writer costs more that has to find something itself."""

STALE: Final = 40
"""And again for each crowd of events since it began, if it is pending."""

OLD: Final = 8
OLD_MAX: Final = 400
"""The same for a pending writer that finds nothing, and the most that it comes to."""


class PlayedCells:
    """For each cell: who wrote it so far, what it held then, and what was appended for that, if anything."""

    def __init__(
        self, facts: Sequence[list[list[int]]], spans: Sequence[Times], start: int, joins: Sequence[Sequence[int]]
    ) -> None:
        self._facts = facts
        self._whole = {(before, part): whole for before, part, whole in joins}
        self._parts: dict[int, list[tuple[int, int]]] = defaultdict(list)
        for before, part, whole in joins:
            self._parts[whole].append((before, part))
        self._writes: dict[int, list[tuple[int, int, int | None]]] = defaultdict(lambda: [(NONE, start, None)])
        writing = ((fact, each) for each, mine in enumerate(facts) for fact in mine if fact[0] >= LEAVES)
        self._writers = Doers(((key, each) for fact, each in writing for key in (tuple(fact), fact[1])), spans)

    def play(self, each: int, remedies: Remedies) -> bool:
        """Let it take effect; or else say what would have to be otherwise, and answer False."""
        for kind, cell, value in self._facts[each]:
            writes = self._writes[cell]
            held = writes[-1][1]
            if kind == FINDS and held not in {value, ANY}:
                self._to_find(each, cell, value, remedies)
                return False
            if kind == MISSES and held == value:
                self._to_miss(each, cell, remedies)
                return False
            if kind == LEAVES:
                writes.append((each, value, None))
            elif kind == APPENDS:
                writes.append((each, self._whole.get((held, value), ANY if held == ANY else OTHER), value))
        return True

    def undo(self, each: int) -> None:
        """Take back the last one."""
        for kind, cell, _ in self._facts[each]:
            if kind >= LEAVES:
                self._writes[cell].pop()

    def about(self, each: int) -> int:
        """There are no other operations than those of the shard."""
        return each

    def witness(self, played: list[int]) -> list[int]:
        """Likewise."""
        return played

    def _to_find(self, each: int, cell: int, wanted: int, remedies: Remedies) -> None:
        """The rival is the write that replaced the value, or a later one before which the reader cannot come."""
        writes, lineup = self._writes[cell], remedies.lineup
        wishes = [(each, wanted, len(writes) - 1)]
        while wishes:
            reader, value, at = wishes.pop()
            parts = self._parts.get(value, ())
            while (
                at > 0
                and writes[at - 1][1] not in {value, ANY}
                and lineup.ended[writes[at][0]] > lineup.began[reader]
                and all(writes[at][2] != part for _, part in parts)
            ):
                at -= 1
            rival, _, appended = writes[at]
            keys = [*((APPENDS, cell, part) for _, part in parts), (LEAVES, cell, value)]
            self._to_part(rival, reader, keys, lineup.ended[each], remedies)
            wishes += [(rival, before, at - 1) for before, part in parts if part == appended]

    def _to_miss(self, reader: int, cell: int, remedies: Remedies) -> None:
        until = remedies.lineup.ended[reader]
        for rival, _, appended in reversed(self._writes[cell]):
            self._to_part(rival, reader, [cell], until, remedies)
            if appended is None:
                break
            reader = rival

    def _to_part(self, rival: int, reader: int, keys: Sequence[Hashable], until: int, remedies: Remedies) -> None:
        """The reader comes before the rival, or a writer of one of these keys between them.

        An append reads for whoever sees what it left, and that one ended `until`, even if nobody answered the append.
        """
        if rival != NONE:
            remedies.defer(rival, reader)
        times = 0 if rival == NONE else remedies.lineup.began[rival], min(remedies.lineup.ended[reader], until)
        for key in keys:
            for writer in self._writers.open(key, times, remedies):
                remedies.toll = self._toll(writer, remedies.lineup)
                remedies.between(rival, writer, reader)
        remedies.toll = 0

    def _toll(self, writer: int, lineup: Lineup) -> int:
        """What nobody answered has mostly happened soon or never; and what a writer had to find long ago is most likely gone."""
        age = max(lineup.now - lineup.began[writer], 0) // lineup.crowd if lineup.ended[writer] == NONE else 0
        return CHOOSY + STALE * age if self._facts[writer][0][0] == FINDS else min(OLD * age, OLD_MAX)
