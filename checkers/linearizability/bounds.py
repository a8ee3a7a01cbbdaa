"""Refutation of counters and banks by lower and upper bounds on their sums.

Between two reads, a sum changes by all updates that lie between them, and by any subset of the updates that overlap one
of them. A read outside the resulting interval refutes the history. Staying within the bounds proves nothing.

Precondition: the model describes its operations as shifts of sums, and the numbers are below 2**53.

Cost: O(n log n) for sorting, then O(n) for each sum.
"""

from __future__ import annotations

from collections.abc import Iterator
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

EXACT_FLOAT_MAX: Final = 2**53
"""Floating-point sums of integers are exact below this value."""


class OutOfBounds(NamedTuple):
    """A read of a sum that is outside its bounds. Operations are invocation indices; sums are relative to the initial sum.

    Attributes:
        ended: The read's completion time.
        place: The index of the sum.
        read, shown: The read, and the value that it observed.
        is_update: Whether the read is an update whose result reveals the sum.
        is_exact: Whether `shown` is the exact sum, and not just a bound on it.
        earlier, known, was_exact: The same for a read that completed before this one was invoked. `earlier` is None for
            the initial state.
        sign: 1 if the value is too high, -1 if it is too low.
        helping: How far the updates that may lie between the two reads can move the sum toward the observed value.
        hindering: How far some updates that certainly lie between them move it the other way.
        updates: The updates counted in `helping` and `hindering`.
    """

    ended: int
    place: int
    read: int
    shown: int
    is_update: bool
    is_exact: bool
    earlier: int | None
    known: int
    was_exact: bool
    sign: int
    helping: int
    hindering: int
    updates: Integers

    def anomaly(self, history: History, model: Any) -> Anomaly:
        """Return the counterexample and its explanation."""
        wanted = [*self.updates, self.read, *([] if self.earlier is None else [self.earlier])]
        pairing = history.pairing.take(np.isin(history.columns.index[history.pairing.invocation], wanted))
        by_invocation = {each.invocation: each for each in operations(history.columns, pairing)}
        (name, first), read = model.sums[self.place], by_invocation[self.read]
        since = "initially" if self.earlier is None else f"for process {by_invocation[self.earlier].process}"
        limit, opposite = ("most", "least")[:: self.sign]
        bound = first + self.known + self.sign * (self.helping - self.hindering)
        found = f"the result of its {read.action} shows that it found" if self.is_update else "it found"
        found += "" if self.is_exact else f" at {opposite}"
        was = "was" if self.was_exact else f"was at {limit}"
        opening = (
            f"{name[0].upper()}{name[1:]} {was} {first + self.known} {since}, so after that process {read.process} "
            f"must find at {limit} {bound}; {found} {first + self.shown}."
        )
        helps, hinders = ("added", "subtracted")[:: self.sign]
        certainly = (
            f"{self.hindering} {'was' if self.hindering == 1 else 'were'} certainly {hinders}, and "
            if self.hindering
            else ""
        )
        perhaps = f"at most {self.helping}" if self.helping else "nothing"
        explanation = (
            opening,
            *format_operations([*by_invocation.values()], model),
            f"In between, {certainly}{perhaps} can have been {helps}",
        )
        return Anomaly(
            "not-linearizable",
            explanation,
            tuple(by_invocation.values()),
            history.pinned().only(by_invocation.values()),
        )


def find_violation(case: Prepared) -> OutOfBounds | None:
    """Return the first read that is outside its bounds, if any. Only long histories of sums are examined."""
    size = sum(map(len, case.subhistories))
    long = [
        subhistory
        for subhistory in case.subhistories
        if len(subhistory) > SHORT_OPERATIONS_MAX
        or size > SHORT_OPERATIONS_MAX + EXPLAIN_OPERATIONS_MAX * len(case.subhistories)
    ]
    if not long or (sums := case.signatures.as_sums()) is None:
        return None
    signatures, count = sums
    added, lows, highs = np.zeros((count, len(signatures))), *np.full((2, count, len(signatures)), np.nan)
    for code, (shifts, is_pending, _) in enumerate(signatures):
        for place, amount, least, most in shifts if IMPOSSIBLE_SHIFT not in shifts else ():
            if 4 * (abs(amount) * size + abs(least or 0) + abs(most or 0)) >= EXACT_FLOAT_MAX:
                return None
            if amount:
                added[place, code] = amount
            if least is not None and not is_pending:
                lows[place, code] = least
            if most is not None and not is_pending:
                highs[place, code] = most
    is_unsure = np.array([is_pending for _, is_pending, _ in signatures], dtype=np.bool_)
    found = (
        violation
        for subhistory in long
        for violation in _Sums(subhistory, is_unsure[subhistory.signature]).violations(added, lows, highs)
    )
    return min(found, key=lambda each: (each.ended, len(each.updates)), default=None)


class _Sums:
    """The timing of the operations on one object. An operation that may have had no effect counts as never completing.

    Attributes:
        over: For each operation, how many operations completed before its invocation.
        begun: For each operation, how many operations were invoked before its completion.
    """

    def __init__(self, subhistory: Subhistory, is_unsure: Any) -> None:
        self.subhistory, self.ended = subhistory, np.where(is_unsure, NEVER, subhistory.ended)
        self.by_end = np.argsort(self.ended, kind="stable")
        self.over = np.searchsorted(self.ended[self.by_end], subhistory.began)
        self.begun = np.searchsorted(subhistory.began, subhistory.ended)

    def violations(self, added: Any, lows: Any, highs: Any) -> Iterator[OutOfBounds]:
        """Yield, for each sum, the first read that is too high and the first that is too low."""
        for place in range(len(added)):
            changes, low, high = (each[place, self.subhistory.signature] for each in (added, lows, highs))
            for sign, shown, most in ((1, low, high), (-1, high, low)):
                signed = sign * changes, sign * shown, sign * most
                if (pair := self._too_high(*signed)) is not None:
                    yield self._build_violation(place, sign, *signed, *pair)

    def _too_high(self, changes: Any, shown: Any, most: Any) -> tuple[int, int | None] | None:
        """Return the first read that is too high, and the latest earlier read that proves it (None for the initial state).

        Between two reads, an increase may apply if it was invoked before the second completed and did not complete
        before the first. The total decrease is at least what completed before the second, minus what was invoked before
        the first completed. If a read also updates the sum, its update follows its observation.
        """
        gains, losses = np.maximum(changes, 0), np.where(self.ended == NEVER, 0, np.maximum(-changes, 0))
        high = shown + gains - _prefix_sums(gains)[self.begun]
        lost = _prefix_sums(losses[self.by_end])[self.over]
        base = most - _prefix_sums(gains[self.by_end])[self.over]
        bases = base, base + _prefix_sums(losses)[self.begun] - losses
        least = [np.fmin.accumulate(np.append(0, each[self.by_end]))[self.over] for each in bases]
        violations = np.flatnonzero((high > least[0]) | (high + lost > least[1]))
        if not len(violations):
            return None
        each = int(violations[np.argmin(self.ended[violations])])
        before = self.by_end[: self.over[each]]
        proving = before[(high[each] > bases[0][before]) | (high[each] + lost[each] > bases[1][before])]
        return each, int(proving[-1]) if len(proving) else None

    def _build_violation(
        self, place: int, sign: int, changes: Any, shown: Any, most: Any, each: int, earlier: int | None
    ) -> OutOfBounds:
        """Build the violation from all possible increases and as few decreases as needed, recomputing their totals.

        Raises:
            Contradiction: The recomputed totals put the read within its bounds.
        """
        subhistory, known = self.subhistory, 0 if earlier is None else most[earlier]
        began, ended = (-1, -1) if earlier is None else (subhistory.began[earlier], subhistory.ended[earlier])
        is_other, is_later = (
            subhistory.began != subhistory.began[each],
            (subhistory.began > ended) | (subhistory.began == began),
        )
        gains = np.flatnonzero(
            (changes > 0) & is_other & (subhistory.began < subhistory.ended[each]) & (self.ended > began)
        )
        losses = np.flatnonzero((changes < 0) & is_later & (self.ended < subhistory.began[each]))
        losses, gained = losses[np.argsort(changes[losses], kind="stable")], changes[gains].sum()
        lost = _prefix_sums(-changes[losses])
        enough = np.searchsorted(lost, known + gained - shown[each], side="right")
        if enough == len(lost):
            raise Contradiction("a sum was reported outside its bounds, but the updates around that read add up to it")
        return OutOfBounds(
            ended=int(subhistory.ended[each]),
            place=place,
            read=int(subhistory.invocation[each]),
            shown=sign * int(shown[each]),
            is_update=bool(changes[each] or most[each] != shown[each]),
            is_exact=bool(most[each] == shown[each]),
            earlier=None if earlier is None else int(subhistory.invocation[earlier]),
            known=sign * int(known),
            was_exact=earlier is None or bool(shown[earlier] == known),
            sign=sign,
            helping=int(gained),
            hindering=int(lost[enough]),
            updates=subhistory.invocation[np.concatenate((gains, losses[:enough]))],
        )


def _prefix_sums(amounts: Any) -> Any:
    """Return the prefix sums, starting with 0."""
    return np.append(0, amounts).cumsum()
