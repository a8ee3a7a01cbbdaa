"""Sums that were read out of their bounds: what ended before a read counts, and what overlaps it may."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import chain
from typing import Any, Final, NamedTuple

import numpy as np

from ...histories.history import History
from ...histories.pairing import operations
from ..verdict import Anomaly
from .cells import as_sums
from .prepare import NEVER, Integers, Prepared, Shard
from .shortcuts.attempts import FEW, SOME
from .story import shortened

BY_BOUNDS: Final = "the bounds of a sum"

EXACT: Final = 2**53
"""Below this, sums of floating-point numbers are those of integers."""


class OutOfBounds(NamedTuple):
    """Where a read ended and its invocation, by how much it is too high at least, and the updates of its sum so far."""

    ended: int
    read: int
    excess: int
    updates: Integers

    def anomaly(self, history: History) -> Anomaly:
        """Its story."""
        pairing = history.pairing
        is_told = np.isin(history.columns.index[pairing.invocation], [*self.updates, self.read])
        told = operations(history.columns, pairing.take(is_told))
        (read,) = (each for each in told if each.invocation == self.read)
        opening = (
            f"The {read.action} of process {read.process} has a sum that is at least {abs(self.excess)} too {'high' if self.excess > 0 else 'low'}, "
            "whichever of the updates that were open took effect."
        )
        lines = [f"  {each}" for each in (*(each for each in told if each is not read), read)]
        return Anomaly("not-linearizable", (opening, *shortened(lines)), told, history.only(told))


def out_of_bounds(case: Prepared) -> OutOfBounds | None:
    """The first such read, where objects have many operations; None where there is none, or the objects are no sums."""
    told = as_sums(case.forms)
    if told is None:
        return None
    (forms, count), size = told, sum(map(len, case.shards))
    added, read = np.zeros((count, len(forms))), np.full((count, len(forms)), np.nan)
    for code, (shifts, _, _) in enumerate(forms):
        for place, amount, least, most in shifts:
            if abs(amount) * size + abs(least or 0) >= EXACT:
                return None
            if amount:
                added[place, code] = amount
            elif least is not None and least == most:
                read[place, code] = least
    is_unsure = np.array([is_pending for _, is_pending, _ in forms], dtype=np.bool_)
    found = (
        _first(shard, added[place, shard.form], read[place, shard.form], is_unsure[shard.form])
        for shard in case.shards
        for place in range(count if len(shard) > SOME or size > SOME + FEW * len(case.shards) else 0)
    )
    return min(chain.from_iterable(found), key=lambda each: each.ended, default=None)


def _first(shard: Shard, added: Any, read: Any, is_unsure: Any) -> Iterator[OutOfBounds]:
    """Of one sum: the first read that is too high, and the first that is too low."""
    certain = np.where(is_unsure, NEVER, shard.ended)
    by_end = np.argsort(certain, kind="stable")
    over, begun = np.searchsorted(certain[by_end], shard.began), np.searchsorted(shard.began, shard.ended)
    for sign in (1, -1):
        gains, losses = np.maximum(sign * added, 0), np.minimum(sign * added, 0)[by_end]
        excess = sign * read - np.append(0, gains).cumsum()[begun] - np.append(0, losses).cumsum()[over]
        if len(wrong := np.flatnonzero(excess > 0)):
            each = wrong[np.argmin(shard.ended[wrong])]
            updates = shard.invocation[np.flatnonzero(added[: begun[each]])]
            yield OutOfBounds(int(shard.ended[each]), int(shard.invocation[each]), sign * int(excess[each]), updates)
