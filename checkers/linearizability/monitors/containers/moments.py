"""Discretizes real time into moments: one just before each completion, and one after the last.

Anything that happens between two completions can be delayed until just before the later one, so these moments are
enough to express every linearization.
"""

from __future__ import annotations

from bisect import bisect_left
from typing import NamedTuple

from ..operations import Operations


class Window(NamedTuple):
    """An inclusive range of moments."""

    first: int
    last: int


class Moments:
    """The moments of a set of operations.

    Attributes:
        windows: The moments at which each operation can take effect.
        ends: The operation that completes right after each moment.
        last: The moment after all completions.
        never: A sentinel later than every moment, for something that does not happen.
    """

    def __init__(self, operations: Operations) -> None:
        completed = (each for each in range(len(operations)) if not operations.is_pending(each))
        self.ends = sorted(completed, key=operations.ended.__getitem__)
        self.last = len(self.ends)
        self.never = self.last + 1
        moment = {each: at for at, each in enumerate(self.ends)}
        ended = [operations.ended[each] for each in self.ends]
        self.windows = [
            Window(bisect_left(ended, began), moment.get(each, self.last))
            for each, began in enumerate(operations.began)
        ]
