"""The counter invariant: every read returns a sum that the preceding and concurrent additions can produce."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import ClassVar

from ...histories.event import Kind, Operation
from ...histories.history import History
from ...histories.text import counted
from ..effects import ActionEffects, Effects
from ..grouping import by_key
from ..subset_sums import SubsetSums
from ..verdict import Anomaly
from .invariant import (
    QUOTED_MAX,
    Invariant,
    ScanResult,
    endpoints,
    format_share,
    key_suffix,
    require_integer,
    result_of,
)


@dataclass(frozen=True, kw_only=True)
class Counter(Invariant):
    """Checks that each read equals the sum of all additions that precede it, plus some of the concurrent or pending ones.

    If there are too many possible sums for `SubsetSums`, a read between the smallest and the largest is undecided.
    Each read is checked on its own; whether the reads agree on one order is a question of linearizability.
    O(n log n + n p) for p clients.

    Attributes:
        adds: The actions that add their argument, or 1 if they have none.
        subtracts: The actions that subtract it.
        read: The action that reads the counter.
    """

    adds: Sequence[str] = ("add", "increment")
    subtracts: Sequence[str] = ("subtract", "decrement")
    read: str = "read"

    name: ClassVar[str] = "counter"
    rule: ClassVar[str] = (
        "A read must count every addition that completed before it, and none that failed or began after it; others are optional."
    )
    requires: ClassVar[str] = "completed read"
    _counted_reads: ClassVar[str] = "read"

    def _effects(self) -> Effects:
        return ActionEffects((*self.adds, *self.subtracts), (self.read,), stores_values=False)

    def scan(self, history: History) -> ScanResult:
        checked, inexact = 0, 0
        for key_operations in self._by_counter(history):
            for bounds in self._read_bounds(key_operations, history):
                checked += 1
                value, sums = self._value(bounds.read, history), bounds.sums()
                is_possible = self._allows(sums, value)
                if is_possible is False:
                    return ScanResult(
                        anomaly=self._explain_wrong_sum(bounds, value, sums, key_operations, history), checked=checked
                    )
                inexact += is_possible is None
        evidence = {"reads": checked, "reads_between_bounds": inexact}
        undecided_reason = (
            ""
            if not inexact
            else f"too many sums are possible: {inexact} reads were only checked against the minimum and maximum"
        )
        return ScanResult(checked=checked, undecided_reason=undecided_reason, evidence=evidence)

    def _allows(self, sums: SubsetSums, value: int) -> bool | None:
        return sums.allows(value)

    def extent(self, history: History, anomaly: Anomaly) -> str:  # noqa: ARG002
        """Count the reads that return an impossible sum."""
        is_wrong = [
            self._allows(bounds.sums(), self._value(bounds.read, history)) is False
            for operations in self._by_counter(history)
            for bounds in self._read_bounds(operations, history)
        ]
        return format_share(sum(is_wrong), len(is_wrong), self._counted_reads, "is wrong", "are wrong")

    def _by_counter(self, history: History) -> Iterable[Sequence[Operation]]:
        actions = {*self.adds, *self.subtracts, self.read}
        return by_key(
            [each for each in history.operations if each.action in actions and self._is_relevant(each, history)]
        ).values()

    def _is_relevant(self, operation: Operation, history: History) -> bool:
        if operation.action != self.read:
            return operation.outcome is not Kind.FAIL
        is_uninformative = operation.result is None and history.header.nil_read == "unknown"
        return operation.outcome is Kind.OK and not is_uninformative

    def _read_bounds(self, operations: Sequence[Operation], history: History) -> Iterator[_ReadBounds]:
        """Yield each read at its completion, with the additions that it must and may count."""
        certain = _initial_value(history)
        pending = SubsetSums()
        in_flight: dict[int, int] = {}
        open_reads: dict[int, _ReadBounds] = {}
        for is_invocation, operation in endpoints(operations):
            number = operation.invocation
            if operation.action == self.read:
                if is_invocation:
                    open_reads[number] = _ReadBounds(operation, certain, list(in_flight.values()))
                else:
                    bounds = open_reads.pop(number)
                    bounds.pending = pending
                    yield bounds
            elif not is_invocation:
                certain += in_flight.pop(number)
            else:
                delta = self._delta(operation, history)
                if operation.ended is None:
                    pending = pending.with_optional([delta])
                    continue
                in_flight[number] = delta
                for each in open_reads.values():
                    each.optional.append(delta)

    def _delta(self, operation: Operation, history: History) -> int:
        amount = (
            1 if operation.argument is None else require_integer(operation.argument, operation, history, "its amount")
        )
        return -amount if operation.action in self.subtracts else amount

    @staticmethod
    def _value(read: Operation, history: History) -> int:
        result = result_of(read, history, "counter value")
        return _initial_value(history) if result is None else require_integer(result, read, history, "the counter")

    def _explain_wrong_sum(
        self, bounds: _ReadBounds, value: int, sums: SubsetSums, operations: Sequence[Operation], history: History
    ) -> Anomaly:
        read, low, high = bounds.read, sums.minimum, sums.maximum
        additions = [each for each in operations if each.action != self.read and not read.precedes(each)]
        allowed = f"{low}" if low == high else f"{low} to {high}"
        headline = f"A read{key_suffix(read)} returned {value}, but must return {allowed}:"
        if low < value < high:
            return self.violation(
                "impossible-sum",
                f"A read{key_suffix(read)} returned {value}, which is not a possible sum:",
                *additions,
                read,
            )
        sign = 1 if value < low else -1
        completed = [(sign * self._delta(each, history), each) for each in additions if each.precedes(read)]
        needed = _fewest_exceeding(completed, sign * (value - _initial_value(history)))
        more = []
        if len(completed) > min(len(needed), QUOTED_MAX - 1):  # some are not listed
            number, total = counted(len(completed), "addition"), bounds.certain - _initial_value(history)
            more.append(f"In all, {number} completed before the read, with a sum of {total}.")
        return self.violation("too-low" if sign == 1 else "too-high", headline, *needed, read, more=more)


@dataclass(slots=True)
class _ReadBounds:
    """A read, with the sum that it must count, the concurrent additions, and the possible sums of pending ones."""

    read: Operation
    certain: int
    optional: list[int]
    pending: SubsetSums = field(default_factory=SubsetSums)

    def sums(self) -> SubsetSums:
        """Return the values that the read may return."""
        return self.pending.shift(self.certain).with_optional(self.optional)


def _initial_value(history: History) -> int:
    initial = history.header.initial
    return initial if type(initial) is int else 0


def _fewest_exceeding(deltas: Sequence[tuple[int, Operation]], value: int) -> list[Operation]:
    """Return the fewest operations whose deltas sum to more than `value`, in invocation order."""
    total, chosen = 0, []
    for delta, operation in sorted(deltas, key=lambda pair: (-pair[0], pair[1].began)):
        if total > value or delta <= 0:
            break
        total += delta
        chosen.append(operation)
    return sorted(chosen, key=lambda operation: operation.began)
