"""Real time as a row of moments: one just before each end of an operation, and one after all.

What happens between two ends may as well happen just before the later one, so no order needs more of them.
"""

from __future__ import annotations

from bisect import bisect_left
from typing import NamedTuple

from ..operations import Operations


class Window(NamedTuple):
    """The moments at which something may have happened, both included."""

    first: int
    last: int


class Moments:
    """The moments of these operations.

    Attributes:
        windows: when each operation may have taken effect.
        ends: the operation that ends right after each moment.
        last: the moment after all ends.
        never: later than any moment: when that happens which never does.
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
