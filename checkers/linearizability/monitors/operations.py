"""The input and output types of a monitor."""

from __future__ import annotations

from collections.abc import Sequence
from enum import Enum, auto
from typing import Final, NamedTuple

import msgspec

NEVER: Final = 2**32 - 1
"""The completion position of a pending operation."""

UNKNOWN: Final = 2**32 - 1
"""The result of a pending operation."""

NULL: Final = 0
"""The code of null, or of the initial value if the model has one."""


class Encoding(Enum):
    """The encoding of an argument or result as integers."""

    NOTHING = auto()
    """Ignored, because it carries no information."""
    EMPTY = auto()
    """Must be null; otherwise the history is left to the search."""
    VALUE = auto()
    """The value's code. Codes are dense."""
    ELEMENT = auto()
    """The code of a value that must not be null."""
    ONE = auto()
    """Must be null or 1; otherwise the history is left to the search."""
    RANKED = auto()
    """The code of a non-null value, with the rank of its priority in `second`."""
    NUMBER = auto()
    """A non-negative integer, passed unchanged."""
    BOOLEAN = auto()
    """A boolean, as 1 or 0."""
    PAIR = auto()
    """The codes of two values, in `first` and `second`."""
    LIST = auto()
    """The index of a list in `lists`."""
    PART = auto()
    """The code of a string that is put or appended."""
    TEXT = auto()
    """The index of the list of parts that make up a string."""


class OpKind(NamedTuple):
    """A kind of operation that a monitor supports.

    Attributes:
        number: The kind's code, shared with the Rust core.
        argument: The encoding of the argument.
        result: The encoding of the result.
        by_process: Whether `second` holds the number of the invoking process.
    """

    number: int
    argument: Encoding = Encoding.NOTHING
    result: Encoding = Encoding.NOTHING
    by_process: bool = False


class Operations(msgspec.Struct):
    """The operations on one object, as columns in invocation order. Failed operations are excluded.

    Attributes:
        kind: The `OpKind.number` of each operation.
        first: The encoded first argument.
        second: The encoded second argument.
        result: The encoded result, or UNKNOWN if pending.
        began: The position of each invocation in real-time order. Events are numbered from 1 without gaps.
        ended: The position of each completion, or NEVER if pending.
        lists: The value codes of each list that a result refers to by index.
        size: The object's capacity in permits or elements, or 0 if it is unbounded.
    """

    kind: Sequence[int]
    first: Sequence[int]
    second: Sequence[int]
    result: Sequence[int]
    began: Sequence[int]
    ended: Sequence[int]
    lists: Sequence[Sequence[int]] = ()
    size: int = 0

    def __len__(self) -> int:
        return len(self.kind)

    def is_pending(self, operation: int) -> bool:
        return self.ended[operation] == NEVER


class Linearization(msgspec.Struct, frozen=True):
    """Operation indices in linearization order. Pending operations that took no effect are omitted."""

    operations: Sequence[int]


class Core(msgspec.Struct, frozen=True):
    """Ascending indices of operations whose results have no linearization, whatever the other operations did."""

    operations: Sequence[int]
