"""The operations of one object, as an algorithm gets them, and what it answers."""

from __future__ import annotations

from collections.abc import Sequence
from enum import Enum, auto
from typing import Final, NamedTuple

import msgspec

NEVER: Final = 2**32 - 1
"""Where a pending operation ends."""

UNTOLD: Final = 2**32 - 1
"""In place of an answer that nobody knows."""

NULL: Final = 0
"""The code of null, or of what was there at first."""


class Told(Enum):
    """How an argument or an answer is told to an algorithm."""

    NOTHING = auto()
    """Not at all: it says nothing."""
    EMPTY = auto()
    """Not at all, and the search decides where it is not null."""
    VALUE = auto()
    """By a code of the value; codes are dense."""
    ELEMENT = auto()
    """Likewise, and it is never null."""
    ONE = auto()
    """Not at all, and the search decides where it is neither null nor 1."""
    RANKED = auto()
    """Likewise, and `second` has its place in the order of priorities."""
    NUMBER = auto()
    """As it is: a whole number from 0."""
    YES = auto()
    """As 1 or 0."""
    PAIR = auto()
    """Two values, the second one in `second`."""
    LIST = auto()
    """By the number of a list in `lists`."""
    PART = auto()
    """By a code of the string, which is put or appended."""
    TEXT = auto()
    """By the number of the list of such parts, of which the string was put together."""


class Deed(NamedTuple):
    """What can be done to an object.

    Attributes:
        number: what it is called in the native core.
        argument, answer: how they are told.
        by_process: whether `second` has the number of the process that does it.
    """

    number: int
    argument: Told = Told.NOTHING
    answer: Told = Told.NOTHING
    by_process: bool = False


class Operations(msgspec.Struct):
    """The operations of one object, in the order in which they began; one that certainly took no effect is none of them.

    Attributes:
        deed: what was done, by the number of the `Deed`.
        first, second: what was given to it.
        answer: what it answered; UNTOLD while pending.
        began, ended: places in real-time order, from 1 and without gaps; NEVER while pending.
        lists: the values in each list that is told by its number.
        size: how much there is room for: permits, elements; 0 where that is not limited.
    """

    deed: Sequence[int]
    first: Sequence[int]
    second: Sequence[int]
    answer: Sequence[int]
    began: Sequence[int]
    ended: Sequence[int]
    lists: Sequence[Sequence[int]] = ()
    size: int = 0

    def __len__(self) -> int:
        return len(self.deed)

    def is_pending(self, operation: int) -> bool:
        """Whether nobody knows what became of that one."""
        return self.ended[operation] == NEVER


class Linearization(msgspec.Struct, frozen=True):
    """The numbers of operations in an order that explains every answer; pending ones that took no effect are not in it."""

    operations: Sequence[int]


class Core(msgspec.Struct, frozen=True):
    """The numbers, ascending, of operations whose answers no order explains, whatever the others did and answered."""

    operations: Sequence[int]
