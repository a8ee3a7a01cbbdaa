"""The zone algorithm for checking the linearizability of a register.

Source: Gibbons and Korach, "Testing Shared Memories" (1997).

Each write is grouped with the reads that returned its value. The group's zone is the interval between its earliest
completion and its latest invocation. It is a forward zone if that completion comes first, and a backward zone
otherwise. A forward zone has exclusive use of the register for its whole interval, and a backward zone needs only one
moment. The history is linearizable if and only if no two forward zones overlap and no forward zone contains a backward
zone.

Precondition: each read is matched to exactly one write, and each zone has a completed operation.

Cost: O(n log n) time and O(n) memory for n zones.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Sequence
from itertools import pairwise
from typing import Final, NamedTuple

from .operations import NEVER


class Zone(NamedTuple):
    """The earliest completion and the latest invocation of a group of operations."""

    first_end: int = NEVER
    last_beginning: int = 0

    @property
    def is_forward(self) -> bool:
        """Whether the zone needs a whole interval, not just one moment."""
        return self.first_end < self.last_beginning


class ZoneConflict(NamedTuple):
    """The indices of two zones that need the same moment. `one` is a forward zone."""

    one: int
    other: int


MOVE_CANDIDATES_MAX: Final = 64
"""The number of most recently invoked zones that `ZoneSchedule.fill` considers for a move."""


class ZoneSchedule:
    """The moment at which each zone takes effect, or for a forward zone the moment at which it starts.

    It is the earliest possible moment, unless `fill` has moved the zone. Each zone must have a completed operation.
    """

    def __init__(self, zones: Sequence[Zone]) -> None:
        self._zones, self._moved = zones, set[int]()
        self._forward = sorted((zone.first_end, number) for number, zone in enumerate(zones) if zone.is_forward)
        self._backward = sorted(
            (zone.last_beginning, number) for number, zone in enumerate(zones) if not zone.is_forward
        )
        self._moments = [zone.first_end if zone.is_forward else self._next_free(zone.last_beginning) for zone in zones]

    @property
    def conflict(self) -> ZoneConflict | None:
        """Two zones that cannot be ordered, or None."""
        for (_, one), (begins, other) in pairwise(self._forward):
            if self._zones[one].last_beginning > begins:
                return ZoneConflict(one, other)
        for number, (zone, moment) in enumerate(zip(self._zones, self._moments, strict=True)):
            if moment > zone.first_end:
                return ZoneConflict(self._last_forward(zone.last_beginning), number)
        return None

    def order(self) -> list[int]:
        """Return the zone indices in an order that respects real time."""
        return sorted(range(len(self._zones)), key=self._moments.__getitem__)

    def fill(self, spans: Iterable[tuple[int, int]]) -> bool:
        """Try to move one backward zone into each span, and return whether any moved. A zone moves at most once."""
        has_moved = False
        for began, ended in spans:
            invoked = bisect_left(self._backward, (ended, 0))
            for beginning, number in reversed(self._backward[max(0, invoked - MOVE_CANDIDATES_MAX) : invoked]):
                moment = self._next_free(max(beginning, began))
                if number not in self._moved and moment < min(ended, self._zones[number].first_end):
                    self._moments[number], has_moved = moment, True
                    self._moved.add(number)
                    break
        return has_moved

    def _last_forward(self, position: int) -> int:
        """Return the last forward zone that starts at or before `position`, or -1."""
        at = bisect_right(self._forward, (position, len(self._zones)))
        return self._forward[at - 1][1] if at else -1

    def _next_free(self, position: int) -> int:
        """Return the first position from `position` on that is not inside a forward zone."""
        enclosing = self._last_forward(position)
        return position if enclosing < 0 else max(position, self._zones[enclosing].last_beginning)


def order_zones(zones: Sequence[Zone]) -> list[int] | ZoneConflict:
    """Return the zone indices in an order that respects real time, or two zones that conflict."""
    schedule = ZoneSchedule(zones)
    return schedule.conflict or schedule.order()
