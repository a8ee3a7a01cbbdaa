"""Refutation of counters and banks by lower and upper bounds on their sums.

Between two reads, a sum changes by all updates that lie between them, and by any subset of the updates that overlap one
of them. A read outside the resulting interval refutes the history. Staying within the bounds proves nothing.

Precondition: the model describes its operations as shifts of sums, and their total is below 2**50.

Cost: O(n log n) for sorting, then O(n) for each sum.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final, NamedTuple

import numpy as np

from ...histories.columnar.pairing import operations
from ...histories.history import History
from ...specs.consistency.lattice import Contradiction
from ...specs.model import IMPOSSIBLE_SHIFT
from ..verdict import Anomaly
from .formatting import format_operations
from .prepare import Prepared
from .progress import EXPLAIN_OPERATIONS_MAX, SHORT_OPERATIONS_MAX
from .subhistory import NEVER, Integers, Subhistory

BY_BOUNDS: Final = "bounds on a sum"

SHORT_PENDING_MAX: Final = 16
"""With more pending operations than this, the search of even a short history may not end: it tries all their subsets."""

SUM_MAX: Final = 2**50
"""Floating-point arithmetic on sums is exact up to this value. It stands for any larger observation, which no sum reaches."""


class OutOfBounds(NamedTuple):
    """A read of a sum that is outside its bounds.

    Operations are invocation indices, and sums are relative to the initial sum.

    Attributes:
        ended: The read's completion time.
        sum_index: The index of the sum.
        read: The read.
        observed: The value that it observed.
        is_update: Whether the read is an update whose result reveals the sum.
        is_exact: Whether `observed` is the exact sum, and not just a bound on it.
        earlier: A read that completed before this one was invoked, or None for the initial state.
        earlier_value: The value that `earlier` observed.
        was_exact: Whether `earlier_value` is the exact sum.
        sign: 1 if the value is too high, -1 if it is too low.
        change_toward: How far the updates that may lie between the reads can move the sum toward `observed`.
        change_away: How far some updates that certainly lie between them move it the other way.
        updates: The updates counted in `change_toward` and `change_away`.
    """

    ended: int
    sum_index: int
    read: int
    observed: int
    is_update: bool
    is_exact: bool
    earlier: int | None
    earlier_value: int
    was_exact: bool
    sign: int
    change_toward: int
    change_away: int
    updates: Integers

    def anomaly(self, history: History, model: Any) -> Anomaly:
        """Return the counterexample and its explanation."""
        wanted = [*self.updates, self.read, *([] if self.earlier is None else [self.earlier])]
        pairing = history.pairing.take(np.isin(history.columns.index[history.pairing.invocation], wanted))
        by_invocation = {each.invocation: each for each in operations(history.columns, pairing)}
        (name, initial), read = model.sums[self.sum_index], by_invocation[self.read]
        since = "initially" if self.earlier is None else f"for process {by_invocation[self.earlier].process}"
        limit, opposite = ("most", "least")[:: self.sign]
        bound = initial + self.earlier_value + self.sign * (self.change_toward - self.change_away)
        observation = f"the result of its {read.recorded_action} shows that it found" if self.is_update else "it found"
        observation += "" if self.is_exact else f" at {opposite}"
        was = "was" if self.was_exact else f"was at {limit}"
        opening = (
            f"{name[0].upper()}{name[1:]} {was} {initial + self.earlier_value} {since}, so after that process {read.process} "
            f"must find at {limit} {bound}; {observation} {initial + self.observed}."
        )
        verb_toward, verb_away = ("added", "subtracted")[:: self.sign]
        certainly = (
            f"{self.change_away} {'was' if self.change_away == 1 else 'were'} certainly {verb_away}, and "
            if self.change_away
            else ""
        )
        possibly = f"at most {self.change_toward}" if self.change_toward else "nothing"
        explanation = (
            opening,
            *format_operations([*by_invocation.values()], model, history),
            f"In between, {certainly}{possibly} can have been {verb_toward}.",
        )
        return Anomaly(
            "not-linearizable",
            explanation,
            tuple(by_invocation.values()),
            history.pinned().only(by_invocation.values()),
        )


def find_violation(case: Prepared) -> OutOfBounds | None:
    """Return the first read that is outside its bounds, if any. Histories that are easy to search are left out."""
    size = sum(map(len, case.subhistories))
    long = [
        subhistory
        for subhistory in case.subhistories
        if len(subhistory) > SHORT_OPERATIONS_MAX
        or np.count_nonzero(subhistory.ended == NEVER) > SHORT_PENDING_MAX
        or size > SHORT_OPERATIONS_MAX + EXPLAIN_OPERATIONS_MAX * len(case.subhistories)
    ]
    if not long or (sums := case.signatures.as_sums()) is None:
        return None
    signatures, count = sums
    added, lows, highs = np.zeros((count, len(signatures))), *np.full((2, count, len(signatures)), np.nan)
    observed: dict[tuple[int, int, int], int] = {}
    for code, (shifts, is_pending, _) in enumerate(signatures):
        for sum_index, amount, lower, upper in shifts if IMPOSSIBLE_SHIFT not in shifts else ():
            if abs(amount) * size >= SUM_MAX:
                return None
            if amount:
                added[sum_index, code] = amount
            if lower is not None and not is_pending:
                lows[sum_index, code] = max(-SUM_MAX, min(lower, SUM_MAX))
                observed[sum_index, code, 1] = lower
            if upper is not None and not is_pending:
                highs[sum_index, code] = max(-SUM_MAX, min(upper, SUM_MAX))
                observed[sum_index, code, -1] = upper
    may_be_skipped = np.array([is_pending for _, is_pending, _ in signatures], dtype=np.bool_)
    violations = (
        violation
        for subhistory in long
        for violation in _Sums(subhistory, may_be_skipped[subhistory.signature], observed).violations(
            added, lows, highs
        )
    )
    return min(violations, key=lambda each: (each.ended, len(each.updates)), default=None)


class _Sums:
    """The timing of the operations on one object. An operation that may have had no effect counts as never completing.

    Attributes:
        observed: The exact bounds that operations observed, by sum, signature and sign (1 for the lower bound).
        completed_before: For each operation, how many operations completed before its invocation.
        invoked_before: For each operation, how many operations were invoked before its completion.
    """

    def __init__(
        self, subhistory: Subhistory, may_be_skipped: Any, observed: Mapping[tuple[int, int, int], int]
    ) -> None:
        self.observed = observed
        self.subhistory, self.ended = subhistory, np.where(may_be_skipped, NEVER, subhistory.ended)
        self.by_end = np.argsort(self.ended, kind="stable")
        self.completed_before = np.searchsorted(self.ended[self.by_end], subhistory.began)
        self.invoked_before = np.searchsorted(subhistory.began, subhistory.ended)

    def violations(self, added: Any, lows: Any, highs: Any) -> Iterator[OutOfBounds]:
        """Yield, for each sum, the first read that is too high and the first that is too low."""
        for sum_index in range(len(added)):
            changes, low, high = (each[sum_index, self.subhistory.signature] for each in (added, lows, highs))
            for sign, lower, upper in ((1, low, high), (-1, high, low)):
                signed = sign * changes, sign * lower, sign * upper
                if (pair := self._find_too_high(*signed)) is not None:
                    yield self._build_violation(sum_index, sign, *signed, *pair)

    def _find_too_high(self, changes: Any, lower: Any, upper: Any) -> tuple[int, int | None] | None:
        """Return the first read that is too high, and the latest earlier read that proves it (None for the initial state).

        Between two reads, an increase may apply if it was invoked before the second completed and did not complete
        before the first. The total decrease is at least what completed before the second, minus what was invoked before
        the first completed. If a read also updates the sum, its update follows its observation.
        """
        gains, losses = np.maximum(changes, 0), np.where(self.ended == NEVER, 0, np.maximum(-changes, 0))
        high = lower + gains - _prefix_sums(gains)[self.invoked_before]
        lost = _prefix_sums(losses[self.by_end])[self.completed_before]
        base = upper - _prefix_sums(gains[self.by_end])[self.completed_before]
        bases = base, base + _prefix_sums(losses)[self.invoked_before] - losses
        lowest_base = [np.fmin.accumulate(np.append([0], read[self.by_end]))[self.completed_before] for read in bases]
        violations = np.flatnonzero((high > lowest_base[0]) | (high + lost > lowest_base[1]))
        if not len(violations):
            return None
        read = int(violations[np.argmin(self.ended[violations])])
        before = self.by_end[: self.completed_before[read]]
        proving = before[(high[read] > bases[0][before]) | (high[read] + lost[read] > bases[1][before])]
        return read, int(proving[-1]) if len(proving) else None

    def _build_violation(
        self, sum_index: int, sign: int, changes: Any, lower: Any, upper: Any, read: int, earlier: int | None
    ) -> OutOfBounds:
        """Build the violation from all possible increases and as few decreases as needed, recomputing their totals.

        Raises:
            Contradiction: The recomputed totals put the read within its bounds.
        """
        subhistory, earlier_value = self.subhistory, 0 if earlier is None else upper[earlier]
        began, ended = (-1, -1) if earlier is None else (subhistory.began[earlier], subhistory.ended[earlier])
        is_other, is_later = (
            subhistory.began != subhistory.began[read],
            (subhistory.began > ended) | (subhistory.began == began),
        )
        gains = np.flatnonzero(
            (changes > 0) & is_other & (subhistory.began < subhistory.ended[read]) & (self.ended > began)
        )
        losses = np.flatnonzero((changes < 0) & is_later & (self.ended < subhistory.began[read]))
        losses, gained = losses[np.argsort(changes[losses], kind="stable")], changes[gains].sum()
        lost = _prefix_sums(-changes[losses])
        losses_needed = np.searchsorted(lost, earlier_value + gained - lower[read], side="right")
        if losses_needed == len(lost):
            raise Contradiction("a sum was reported outside its bounds, but the updates around that read add up to it")
        return OutOfBounds(
            ended=int(subhistory.ended[read]),
            sum_index=sum_index,
            read=int(subhistory.invocation[read]),
            observed=self.observed[sum_index, int(subhistory.signature[read]), sign],
            is_update=bool(changes[read] or upper[read] != lower[read]),
            is_exact=bool(upper[read] == lower[read]),
            earlier=None if earlier is None else int(subhistory.invocation[earlier]),
            earlier_value=sign * int(earlier_value),
            was_exact=earlier is None or bool(lower[earlier] == earlier_value),
            sign=sign,
            change_toward=int(gained),
            change_away=int(lost[losses_needed]),
            updates=subhistory.invocation[np.concatenate((gains, losses[:losses_needed]))],
        )


def _prefix_sums(amounts: Any) -> Any:
    """Return the prefix sums, starting with 0."""
    return np.append([0], amounts).cumsum()
