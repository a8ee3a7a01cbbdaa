"""Flat storage for list values."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np
import numpy.typing as npt

Integers = npt.NDArray[np.int64]

Narrow = npt.NDArray[np.int32]
"""A column with one entry per operation or element. It is 32-bit because allocation dominates on long histories."""


class Lists(NamedTuple):
    """Lists of value codes, concatenated in `elements`; list i spans `starts[i]` to `starts[i + 1]`."""

    elements: Narrow
    starts: Integers

    def of(self, number: int) -> list[int]:
        """Return the elements of the list with this index."""
        elements: list[int] = self.elements[self.starts[number] : self.starts[number + 1]].tolist()
        return elements

    @property
    def size(self) -> int:
        """The number of lists."""
        return len(self.starts) - 1


def concatenate_lists(parts: Sequence[Lists]) -> Lists:
    if not parts:
        return Lists(np.zeros(0, dtype=np.int32), np.zeros(1, dtype=np.int64))
    if len(parts) == 1:
        return parts[0]
    sizes = [np.diff(each.starts) for each in parts]
    starts = np.cumsum(np.concatenate([np.zeros(1, dtype=np.int64), *sizes]))
    return Lists(np.concatenate([each.elements for each in parts]), starts)
