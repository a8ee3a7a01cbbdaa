"""A log: `append` puts an entry at the end and answers its offset, `read` answers the entry at an offset, or null.

The append of entry k has rank 2k + 1. Whoever read it comes later, and whoever found nothing there earlier; both as early as
what had ended before they began allows. Entries that nobody is known to have appended are by those who never heard their
answer: by one who gave what was read, or else the lowest by the earliest.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from .events import events
from .operations import NULL, Core, Deed, Linearization, Operations, Told
from .ranks import Reversed, by_rank

METHOD: Final = "the offsets that were answered"
RULE: Final = "offsets count the appends in the order in which they took effect, and a read finds what is there by then"
APPEND, READ = range(2)
DEEDS: Final = {
    "append": Deed(APPEND, Told.ELEMENT, Told.NUMBER),
    "read": Deed(READ, Told.NUMBER, Told.VALUE),
}


class OffsetClash(Exception):  # it is an answer, and no error
    """These operations cannot all have answered so."""

    def __init__(self, *operations: int) -> None:
        super().__init__(operations)
        self.core = Core(sorted(set(operations)))


class Doubtful(Exception):  # likewise
    """Nobody can say who appended what was read."""


def decide(operations: Operations) -> Linearization | Core | None:
    """In time linear in the operations; None where it is doubtful who appended what was read."""
    try:
        return Linearization(_Entries(operations).order())
    except OffsetClash as found:
        return found.core
    except Doubtful:
        return None


class _Entries:
    """Who appended the entry at each offset, and who read it first where nobody answered that it is there."""

    def __init__(self, operations: Operations) -> None:
        self.operations = operations
        self.adder: dict[int, int] = {}
        self.reader: dict[int, int] = {}
        shown = [0 if offset is None else offset + 1 for offset in map(self.shows, range(len(operations)))]
        self.count = max(shown, default=0)
        if self.count > sum(deed == APPEND for deed in operations.deed):
            raise OffsetClash(shown.index(self.count))
        self.place()
        self.read()
        self.is_guess = self.guess()
        """Whether one of several may have appended what was read."""

    def shows(self, each: int) -> int | None:
        """The offset at which an operation says that there is an entry."""
        operations = self.operations
        if operations.is_pending(each):
            return None
        if operations.deed[each] == APPEND:
            return operations.answer[each]
        return None if operations.answer[each] == NULL else operations.first[each]

    def told(self, deed: int) -> Iterator[tuple[int, int]]:
        """The operations that say so, with that offset."""
        for each, done in enumerate(self.operations.deed):
            if done == deed and (offset := self.shows(each)) is not None:
                yield each, offset

    def place(self) -> None:
        """Those who answered an offset appended the entry there."""
        for each, offset in self.told(APPEND):
            if self.adder.setdefault(offset, each) != each:
                raise OffsetClash(self.adder[offset], each)

    def read(self) -> None:
        """Everybody reads the same at an offset: what was appended there."""
        first, answer = self.operations.first, self.operations.answer
        for each, offset in self.told(READ):
            if offset in self.adder:
                by, entry = self.adder[offset], first[self.adder[offset]]
            else:
                by = self.reader.setdefault(offset, each)
                entry = answer[by]
            if entry != answer[each]:
                raise OffsetClash(by, each)

    def guess(self) -> bool:
        """Find out about entries of which nobody answered that they are there."""
        operations = self.operations
        left = [each for each, deed in enumerate(operations.deed) if deed == APPEND and operations.is_pending(each)]
        values = {offset: operations.answer[reader] for offset, reader in self.reader.items()}
        for offset in sorted(values):
            adder = next((each for each in left if operations.first[each] == values[offset]), None)
            if adder is None:
                raise OffsetClash(*self.all_about(values[offset]))
            self.adder[offset] = adder
            left.remove(adder)
        free = iter(left)
        self.adder.update((offset, next(free)) for offset in range(self.count) if offset not in self.adder)
        return any(operations.first[each] in values.values() for each in left)

    def all_about(self, value: int) -> list[int]:
        """Who read this value where nobody answered that it is there, and who appended it elsewhere."""
        appends = [each for each, _ in self.told(APPEND) if self.operations.first[each] == value]
        return appends + [each for each in self.reader.values() if self.operations.answer[each] == value]

    def order(self) -> list[int]:
        """The operations in order."""
        operations, why = self.operations, dict[int, int]()  # who comes as late as that by itself
        rank, reached = {each: 2 * offset + 1 for offset, each in self.adder.items()}, (0, 0)
        for _, each, is_end in events(operations):
            if is_end:
                reached = max(reached, (rank[each], why.get(each, each)))
            elif operations.deed[each] == READ and not operations.is_pending(each):
                offset = self.shows(each)
                rank[each], why[each] = max((0 if offset is None else 2 * offset + 2, each), reached)
                if offset is None and rank[each] > 2 * operations.first[each]:
                    raise OffsetClash(why[each], each)
        found = by_rank(operations, rank)
        if isinstance(found, Reversed):
            raise self.clash(why.get(found.first, found.first), found.second, rank[found.second] // 2)
        return found

    def clash(self, first: int, second: int, offset: int) -> OffsetClash | Doubtful:
        """Of one who showed an entry, and ended before somebody began who appended an earlier one, or that."""
        if not self.operations.is_pending(second):
            return OffsetClash(first, second)
        if offset in self.reader and not self.is_guess:
            return OffsetClash(*self.all_about(self.operations.answer[self.reader[offset]]), first)
        if self.reader:
            return Doubtful()
        known = self.shows(first)
        assert known is not None
        return OffsetClash(first, *(each for each, at in self.told(APPEND) if each < second and at > known))
