"""The operations on some sums, and how far sums are from what each of them needs."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, TypeAlias

from .....specs.model import Shift
from ...prepare import NEVER, Shard

Postings: TypeAlias = Sequence[tuple[Sequence[Shift], bool, bool]]
"""What `Forms.as_sums` tells of each form; only the shifts count here."""

ADDED_MAX: Final = 2**31
BOUND_MAX: Final = 2**48
"""Below these, nothing that is computed leaves 64 bits."""


def are_small(forms: Postings) -> bool:
    """Whether their numbers allow a sweep."""
    return all(
        abs(added) < ADDED_MAX and abs(least or 0) < BOUND_MAX and abs(most or 0) < BOUND_MAX
        for shifts, _, _ in forms
        for _, added, least, most in shifts
    )


class SumsLedger:
    """A shard of so many sums.

    Attributes:
        shifts, adds: of each operation its shifts, and whether it is an update.
        span: how long a complete operation is open, on average.
        unit: by how much an update moves the sums, on average.
    """

    def __init__(self, shard: Shard, forms: Postings, count: int) -> None:
        self.count, self.began, self.ended = count, shard.began.tolist(), shard.ended.tolist()
        self.shifts = [tuple(forms[form][0]) for form in shard.form.tolist()]
        self.adds = [any(shift.added for shift in shifts) for shifts in self.shifts]
        spans = [ended - began for began, ended in zip(self.began, self.ended, strict=True) if ended != NEVER]
        moved = [shift for shifts in self.shifts for shift in shifts]
        self.span: int = 1 + sum(spans) // (1 + len(spans))
        self.unit = 1 + sum(abs(shift.added) for shift in moved) // (1 + sum(self.adds))
        self._rising = {shift.place for shift in moved if shift.added > 0}
        self._falling = {shift.place for shift in moved if shift.added < 0}

    def off(self, each: int, sums: Sequence[int]) -> int:
        """By how much the sums have to move until this operation is possible."""
        return sum(abs(_lacking(shift, sums)) for shift in self.shifts[each])

    def is_exact(self, each: int) -> bool:
        """Whether it tells what sums were, as a read does, and not only that one was too low."""
        return all(shift.least is not None and shift.least == shift.most for shift in self.shifts[each])

    def is_missed(self, each: int, sums: Sequence[int]) -> bool:
        """Whether it needs a sum to go where no update moves it."""
        ways = ((shift.place, _lacking(shift, sums)) for shift in self.shifts[each])
        return any(place not in (self._rising if way > 0 else self._falling) for place, way in ways if way)


def _lacking(shift: Shift, sums: Sequence[int]) -> int:
    held = sums[shift.place]
    if shift.least is not None and held < shift.least:
        return shift.least - held
    return shift.most - held if shift.most is not None and held > shift.most else 0
