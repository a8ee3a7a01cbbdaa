"""The specification of CRDT counters: a read returns the sum of the visible increments."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from ..subset_sums import SubsetSums
from ..verdict import Anomaly, CheckResult
from .execution import CrdtExecution, LocalOperation
from .specification import CrdtSpecification


@dataclass(frozen=True, kw_only=True)
class CounterSum(CrdtSpecification):
    """Counter specification: a read returns the sum of the visible increments. Decrements are negative increments.

    Each pending increment may or may not count. If the pending increments have too many sums for `SubsetSums`, a
    value within their range is undecided.
    """

    increment: str = "add"
    name = "counter"

    def check_read(self, execution: CrdtExecution, read: LocalOperation) -> CheckResult:
        """Check that the read returned a possible sum of the visible increments."""
        visible = execution.seen_by(read, self.increment)
        non_integer = next((each for each in (*visible, read) if type(self._number(each)) is not int), None)
        if non_integer is not None:
            return f"not applicable: the value of {non_integer} is not an integer"
        completed_sum = sum(self._number(each) for each in visible if not each.is_pending)
        pending = [self._number(each) for each in visible if each.is_pending]
        remainder = self._number(read) - completed_sum
        sums = SubsetSums().with_optional(pending)
        low, high, is_possible = sums.minimum, sums.maximum, sums.allows(remainder)
        if is_possible is None:
            return f"{read}: too many pending increments to determine whether a subset has this sum"
        if is_possible:
            return None
        bounds = (
            f"{completed_sum + low}" if low == high else f"between {completed_sum + low} and {completed_sum + high}"
        )
        gap = ", and no subset of the pending increments gives the returned value" if low <= remainder <= high else ""
        return Anomaly(
            kind="wrong-sum",
            explanation=(
                f"{read}",
                f"The {len(visible) - len(pending)} completed increments visible to it add up to {completed_sum}",
                f"{len(pending)} more are pending and may or may not count" if pending else "None is pending",
                f"The result must be {bounds}{gap}",
            ),
        )

    def sources(self, execution: CrdtExecution, read: LocalOperation) -> list[LocalOperation]:
        """Return the increments that are visible to `read`."""
        return execution.seen_by(read, self.increment)

    def _number(self, operation: LocalOperation) -> Any:
        return operation.result if operation.action == self.read else operation.argument
