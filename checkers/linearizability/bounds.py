"""Sums that were read out of their bounds: since an earlier read, what came between the two counts, and what overlaps one may."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final, NamedTuple

import numpy as np

from ...histories.history import History
from ...histories.pairing import operations
from ...specs.consistency.lattice import Contradiction
from ...specs.model import NO_SUCH_SUM
from ..verdict import Anomaly
from .lines import lines_of
from .prepare import NEVER, Integers, Prepared, Shard
from .shortcuts.attempts import FEW, SOME

BY_BOUNDS: Final = "the bounds of a sum"

EXACT: Final = 2**53
"""Below this, sums of floating-point numbers are those of integers."""


class OutOfBounds(NamedTuple):
    """A read of a sum that cannot be; operations are known by their invocations, and sums counted from what they were at first.

    Attributes:
        ended: where it ended.
        place: which sum.
        read, shown: the read, and what it showed.
        is_update: whether it is one, whose answer tells what it found.
        is_exact: whether it did show that; else it tells that the sum was so high, or so low.
        earlier, known, was_exact: likewise of one that had ended when it began; None for the start.
        sign: 1 where it is too high, -1 where it is too low.
        helping: by how much the updates can have moved the sum that way that may have come between the two.
        hindering: by how much some moved it the other way that certainly did.
        updates: both.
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
        """Its story."""
        wanted = [*self.updates, self.read, *([] if self.earlier is None else [self.earlier])]
        pairing = history.pairing.take(np.isin(history.columns.index[history.pairing.invocation], wanted))
        told = {each.invocation: each for each in operations(history.columns, pairing)}
        (name, first), read = model.sums[self.place], told[self.read]
        since = "at first" if self.earlier is None else f"for process {told[self.earlier].process}"
        limit, opposite = ("most", "least")[:: self.sign]
        bound = first + self.known + self.sign * (self.helping - self.hindering)
        found = f"by what its {read.action} answered, it found" if self.is_update else "it found"
        found += "" if self.is_exact else f" at {opposite}"
        was = "was" if self.was_exact else f"was at {limit}"
        opening = (
            f"{name[0].upper()}{name[1:]} {was} {first + self.known} {since}, so after that process {read.process} "
            f"must find at {limit} {bound}; {found} {first + self.shown}."
        )
        helps, hinders = ("added", "taken away")[:: self.sign]
        certainly = (
            f"{self.hindering} {'was' if self.hindering == 1 else 'were'} certainly {hinders}, and "
            if self.hindering
            else ""
        )
        perhaps = f"at most {self.helping}" if self.helping else "nothing"
        story = (opening, *lines_of([*told.values()], model), f"In between, {certainly}{perhaps} can have been {helps}")
        return Anomaly("not-linearizable", story, tuple(told.values()), history.pinned().only(told.values()))


def out_of_bounds(case: Prepared) -> OutOfBounds | None:
    """The first such read, where objects have many operations; None where there is none, or the objects are no sums."""
    size = sum(map(len, case.shards))
    long = [shard for shard in case.shards if len(shard) > SOME or size > SOME + FEW * len(case.shards)]
    if not long or (told := case.forms.as_sums()) is None:
        return None
    forms, count = told
    added, lows, highs = np.zeros((count, len(forms))), *np.full((2, count, len(forms)), np.nan)
    for code, (shifts, is_pending, _) in enumerate(forms):
        for place, amount, least, most in shifts if NO_SUCH_SUM not in shifts else ():
            if 4 * (abs(amount) * size + abs(least or 0) + abs(most or 0)) >= EXACT:
                return None
            if amount:
                added[place, code] = amount
            if least is not None and not is_pending:
                lows[place, code] = least
            if most is not None and not is_pending:
                highs[place, code] = most
    is_unsure = np.array([is_pending for _, is_pending, _ in forms], dtype=np.bool_)
    found = (wrong for shard in long for wrong in _Sums(shard, is_unsure[shard.form]).wrong(added, lows, highs))
    return min(found, key=lambda each: (each.ended, len(each.updates)), default=None)


class _Sums:
    """The operations of one object in time. One that may have had no effect is never over.

    Attributes:
        over, begun: for the beginning and the end of each: how many were over by then, and how many had begun.
    """

    def __init__(self, shard: Shard, is_unsure: Any) -> None:
        self.shard, self.ended = shard, np.where(is_unsure, NEVER, shard.ended)
        self.by_end = np.argsort(self.ended, kind="stable")
        self.over = np.searchsorted(self.ended[self.by_end], shard.began)
        self.begun = np.searchsorted(shard.began, shard.ended)

    def wrong(self, added: Any, lows: Any, highs: Any) -> Iterator[OutOfBounds]:
        """Of each sum: the first read that is too high, and the first that is too low. O(operations) for each."""
        for place in range(len(added)):
            changes, low, high = (each[place, self.shard.form] for each in (added, lows, highs))
            for sign, shown, most in ((1, low, high), (-1, high, low)):
                told = sign * changes, sign * shown, sign * most
                if (pair := self._too_high(*told)) is not None:
                    yield self._told(place, sign, *told, *pair)

    def _too_high(self, changes: Any, shown: Any, most: Any) -> tuple[int, int | None] | None:
        """The first such read, and the last one before it that tells so; None for the start.

        Between two reads, the gains may have come that had begun by the end of the second and were not over before the first.
        At least so much was lost as is over before the second, less what had begun by the end of the first.
        What one of the two adds itself comes after what it found.
        """
        gains, losses = np.maximum(changes, 0), np.where(self.ended == NEVER, 0, np.maximum(-changes, 0))
        high = shown + gains - _running(gains)[self.begun]
        lost = _running(losses[self.by_end])[self.over]
        base = most - _running(gains[self.by_end])[self.over]
        bases = base, base + _running(losses)[self.begun] - losses
        least = [np.fmin.accumulate(np.append(0, each[self.by_end]))[self.over] for each in bases]
        wrong = np.flatnonzero((high > least[0]) | (high + lost > least[1]))
        if not len(wrong):
            return None
        each = int(wrong[np.argmin(self.ended[wrong])])
        before = self.by_end[: self.over[each]]
        telling = before[(high[each] > bases[0][before]) | (high[each] + lost[each] > bases[1][before])]
        return each, int(telling[-1]) if len(telling) else None

    def _told(
        self, place: int, sign: int, changes: Any, shown: Any, most: Any, each: int, earlier: int | None
    ) -> OutOfBounds:
        """With all gains that may have come between the two, and as few losses as it takes; they are added up anew.

        Raises:
            Contradiction: so the read is within its bounds.
        """
        shard, known = self.shard, 0 if earlier is None else most[earlier]
        began, ended = (-1, -1) if earlier is None else (shard.began[earlier], shard.ended[earlier])
        is_other, is_later = shard.began != shard.began[each], (shard.began > ended) | (shard.began == began)
        gains = np.flatnonzero((changes > 0) & is_other & (shard.began < shard.ended[each]) & (self.ended > began))
        losses = np.flatnonzero((changes < 0) & is_later & (self.ended < shard.began[each]))
        losses, gained = losses[np.argsort(changes[losses], kind="stable")], changes[gains].sum()
        lost = _running(-changes[losses])
        enough = np.searchsorted(lost, known + gained - shown[each], side="right")
        if enough == len(lost):
            raise Contradiction("a sum is out of its bounds, and the updates around that read add up to it")
        return OutOfBounds(
            ended=int(shard.ended[each]),
            place=place,
            read=int(shard.invocation[each]),
            shown=sign * int(shown[each]),
            is_update=bool(changes[each] or most[each] != shown[each]),
            is_exact=bool(most[each] == shown[each]),
            earlier=None if earlier is None else int(shard.invocation[earlier]),
            known=sign * int(known),
            was_exact=earlier is None or bool(shown[earlier] == known),
            sign=sign,
            helping=int(gained),
            hindering=int(lost[enough]),
            updates=shard.invocation[np.concatenate((gains, losses[:enough]))],
        )


def _running(amounts: Any) -> Any:
    """The sum of the first none of them, of the first one, and so on."""
    return np.append(0, amounts).cumsum()
