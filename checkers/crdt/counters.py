"""Counters: the sum of the increments that a read saw, where some of them may not have taken effect."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, Final

from ..verdict import Anomaly, Objection
from .execution import CrdtExecution, LocalOperation
from .judging import OfReads

SUMS_MAX: Final = 10_000
"""How many different sums of pending increments are told apart; beyond, only the interval is known."""


@dataclass(frozen=True, kw_only=True)
class SumOfSeen(OfReads):
    """Reads return the sum of the increments (decrements are negative) that they saw; each pending one counts or not.

    The sums of pending increments are known exactly while there are at most `SUMS_MAX` different ones; beyond that a value
    within their interval is undecided. O(n + pending times `SUMS_MAX`) for each read, whatever the size of the numbers.
    """

    increment: str = "add"
    name = "counter"

    def look(self, execution: CrdtExecution, read: LocalOperation) -> Objection:
        """What there is to say against a read."""
        seen = execution.seen_by(read, self.increment)
        strange = next((each for each in (*seen, read) if type(self._number(each)) is not int), None)
        if strange is not None:
            return f"not applicable: {strange} is about no integer"
        settled = sum(self._number(each) for each in seen if not each.is_pending)
        pending = [self._number(each) for each in seen if each.is_pending]
        rest = self._number(read) - settled
        low, high = sum(min(0, each) for each in pending), sum(max(0, each) for each in pending)
        sums = sums_of(pending)
        if sums is None and low <= rest <= high:
            return f"{read}: too many pending increments to tell whether some of them have this sum"
        if low <= rest <= high and sums is not None and rest in sums:
            return None
        bounds = f"{settled + low}" if low == high else f"between {settled + low} and {settled + high}"
        gap = ", and no choice of the pending ones gives the value" if low <= rest <= high else ""
        return Anomaly(
            kind="wrong-sum",
            story=(
                f"{read}",
                f"The {len(seen) - len(pending)} increments that it saw add up to {settled}",
                f"{len(pending)} more that it saw may count or not" if pending else "None that it saw is pending",
                f"So it has to be {bounds}{gap}",
            ),
        )

    def _number(self, operation: LocalOperation) -> Any:
        return operation.result if operation.action == self.read else operation.argument


def sums_of(amounts: Sequence[int]) -> frozenset[int] | None:
    """The sums of all choices from these numbers; None when there are more than `SUMS_MAX`."""
    sums = {0}
    for amount in amounts:
        sums |= {each + amount for each in sums}
        if len(sums) > SUMS_MAX:
            return None
    return frozenset(sums)
