"""What values hold that are lists."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np
import numpy.typing as npt

Integers = npt.NDArray[np.int64]

Narrow = npt.NDArray[np.int32]
"""What there is one of for each operation or element. A long history costs more in fresh memory than in all that is computed."""


class Lists(NamedTuple):
    """The elements of lists by their codes, one list after the other, and where each list begins, with the end."""

    elements: Narrow
    starts: Integers

    def of(self, number: int) -> list[int]:
        """The elements of this list."""
        found: list[int] = self.elements[self.starts[number] : self.starts[number + 1]].tolist()
        return found

    @property
    def size(self) -> int:
        """How many lists there are."""
        return len(self.starts) - 1


def joined(many: Sequence[Lists]) -> Lists:
    """All of these lists."""
    if len(many) == 1:
        return many[0]
    sizes = [np.diff(each.starts) for each in many]
    starts = np.cumsum(np.concatenate([np.zeros(1, dtype=np.int64), *sizes]))
    return Lists(np.concatenate([np.zeros(0, dtype=np.int32), *(each.elements for each in many)]), starts)
