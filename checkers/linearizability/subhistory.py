"""The operations on one independent object, as columns of integers."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, Final

import numpy as np
import numpy.typing as npt

from ...histories.values import Value
lazy from ..step_limits import scaled_limit

NEVER: Final = 2**63 - 1
"""The completion time of a pending operation."""

STEPS_MAX: Final = 10_000_000
"""Default step limit for one subhistory. Very long subhistories get more; see `step_limit`."""

Integers = npt.NDArray[np.int64]


@dataclass(frozen=True, slots=True)
class Subhistory:
    """The operations on one independent object in invocation order, without those that failed.

    Attributes:
        name: The object, such as a key.
        signature: The signature code of each operation.
        began: The position of each invocation in real-time order. All invocations and completions differ in position.
        ended: The position of each completion, or NEVER for a pending operation.
        invocation: The index of each operation's invocation event.
    """

    name: Value
    signature: Integers
    began: Integers
    ended: Integers
    invocation: Integers

    def __len__(self) -> int:
        return len(self.signature)

    def indices_of(self, invocations: Integers) -> Integers:
        """Return the indices of the operations that these events invoked."""
        in_order = np.argsort(self.invocation, kind="stable")
        return in_order[np.searchsorted(self.invocation, invocations, sorter=in_order)]

    def only(self, chosen: Any) -> Subhistory:
        """Return the operations selected by a mask or by ascending indices."""
        return Subhistory(
            self.name, self.signature[chosen], self.began[chosen], self.ended[chosen], self.invocation[chosen]
        )

    def with_order(self, order: Integers) -> Subhistory:
        """Return the operations in `order`, with completions moved earlier so that the search tries that order first.

        Intervals only shrink, so a linearization of the result is also one of this subhistory.
        """
        deadlines = np.minimum.accumulate(self.ended[order][::-1])[::-1]
        began, ended = np.split(
            np.argsort(np.argsort(np.concatenate((self.began[order], deadlines)), kind="stable")), 2
        )
        return Subhistory(self.name, self.signature[order], began, ended, self.invocation[order]).only(
            np.argsort(began)
        )

    def is_order(self, order: Integers, *, optional: Any = False) -> bool:
        """Return whether `order` respects real time, has no duplicates, and has all completed operations not `optional`."""
        counts = np.bincount(order, minlength=len(self))
        is_late = self.ended[order] < np.maximum.accumulate(self.began[order])
        return not (
            is_late.any() or np.any((counts > 1) | ((counts == 0) & (self.ended != NEVER) & np.logical_not(optional)))
        )

    def for_core(self, steps_max: int) -> tuple[Integers, Integers, Integers, int]:
        """Return the columns and the step limit in the form that the Rust core takes."""
        return self.signature, self.began, self.ended, steps_max

    @property
    def pending(self) -> int:
        """The number of pending operations."""
        return int(np.count_nonzero(self.ended == NEVER))


def step_limit(subhistory: Subhistory, steps_max: int | None) -> int:
    """Return `steps_max`, or the default step limit for `subhistory` if it is None."""
    return scaled_limit(max(STEPS_MAX, 8 * len(subhistory)) if steps_max is None else steps_max)
