"""Counters: the value is the sum of the visible increments."""

from __future__ import annotations

from collections.abc import Hashable
from operator import add
from typing import Any

from ....histories.values import Value
from ...bit_sets import ascending
from ...runs.notes import malformed_note
from ...subset_sums import SubsetSums
from ...verdict import Anomaly
from .explain import explain, show
from .kind import Kind
from .run import Edit, Fold, Read, Run


class Counter(Kind):
    """A counter of integers. A library may show them as floats."""

    types = (int, float)
    type_name = "a number"
    actions = ("add",)

    def __init__(self, run: Run, policy: str = "") -> None:
        super().__init__(run, policy)
        self._amounts: list[int] = []
        for edit in run.edits:
            if type(edit.argument) is not int:
                raise malformed_note(run.trace[edit.at], "argument", "is not an integer")
            self._amounts.append(edit.argument)

    @classmethod
    def is_value(cls, value: Value) -> bool:
        """Return whether the value is a number. Python would take true for 1."""
        return type(value) in cls.types

    def canonical(self, value: Any) -> Hashable:
        """Return the number itself, so that 1 equals 1.0."""
        number: float = value
        return number

    def apply(self, value: Any, edit: Edit) -> Value:
        """Return the sum."""
        total: float = value + edit.argument
        return total

    def may_differ(self, edit: Edit, expected: Any, found: Any) -> bool:
        """Return whether the difference is a sum of increments that may have been held back."""
        return self._is_subset_sum(found - expected, edit.before.uncertain)

    def check_exactly_once(self) -> Anomaly | None:
        """Check that each value is the sum of the lower bound and any of the uncertain increments."""
        sums = Fold(self._amounts, add)
        previous: dict[int, Read] = {}
        for read in self.run.reads:
            total = sums.over(read, read.lower)
            value: Any = read.value
            if not self._is_subset_sum(value - total, read.uncertain):
                return self._wrong_sum(read, total, previous.get(read.start))
            previous[read.start] = read
        return None

    def check_conflicts(self) -> None:
        """Return None, because increments commute."""

    def _is_subset_sum(self, target: float, updates: int) -> bool:
        """Return whether some of the increments add up to `target`. With too many sums, the check is undecided."""
        if not target:
            return True
        sums = SubsetSums().with_optional(self._amounts[index] for index in ascending(updates))
        is_sum = target == int(target) and sums.allows(int(target))
        if is_sum is None:
            self.undecided_reason = "the increments that may be held back have too many sums; add smaller amounts"
        return is_sum is not False

    def _wrong_sum(self, read: Read, total: int, previous: Read | None) -> Anomaly:
        optional = [self._amounts[index] for index in ascending(read.uncertain)]
        expected = f"{total} plus any of {show(tuple(optional))}" if optional else f"{total}"
        headline = f"{read.node} must show {expected}; it shows {show(read.value)}."
        because = [f"The increments that it has received, with all that they could depend on, add up to {total}."]
        if optional:
            because.append("The others may be held back.")
        reads = [previous, read] if previous else [read]
        return explain(self.run, "wrong-sum", headline, reads, read.upper, " ".join(because))
