"""Operations that belong together, since nobody can have come between them: a value, whoever wrote it, and all who saw it.

Zones are those of Gibbons and Korach, "Testing shared memories" (1997). One that lasts (an operation of it ended before
another began) has the object to itself in between. Any other fits into a moment that it has to spare.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Sequence
from itertools import pairwise
from typing import Final, NamedTuple

from .operations import NEVER


class Zone(NamedTuple):
    """When an operation of a zone ended first, and when one began last."""

    first_end: int = NEVER
    last_beginning: int = 0

    @property
    def lasts(self) -> bool:
        """Whether it needs more than a moment."""
        return self.first_end < self.last_beginning


class ZoneClash(NamedTuple):
    """Two zones, by their places, that need the same moment; the first one lasts."""

    one: int
    other: int


AT_ONCE: Final = 64
"""Among so many zones that began last one is looked for that can be moved."""


class Timetable:
    """When each zone has the object to itself, from that moment on if it lasts: as early as can be, unless it was moved.

    At least one operation of each zone ended.
    """

    def __init__(self, zones: Sequence[Zone]) -> None:
        self._zones, self._moved = zones, set[int]()
        self._lasting = sorted((zone.first_end, number) for number, zone in enumerate(zones) if zone.lasts)
        self._brief = sorted((zone.last_beginning, number) for number, zone in enumerate(zones) if not zone.lasts)
        self._moments = [zone.first_end if zone.lasts else self._spared(zone.last_beginning) for zone in zones]

    @property
    def clash(self) -> ZoneClash | None:
        """Two that have no order."""
        for (_, one), (begins, other) in pairwise(self._lasting):
            if self._zones[one].last_beginning > begins:
                return ZoneClash(one, other)
        for number, (zone, moment) in enumerate(zip(self._zones, self._moments, strict=True)):
            if moment > zone.first_end:
                return ZoneClash(self._around(zone.last_beginning), number)
        return None

    def order(self) -> list[int]:
        """The places of the zones in an order that real time allows."""
        return sorted(range(len(self._zones)), key=self._moments.__getitem__)

    def fill(self, spans: Iterable[tuple[int, int]]) -> bool:
        """Move for each of these spans a zone into it that can be there, and has not been moved yet; whether there was any."""
        has_moved = False
        for began, ended in spans:
            begun = bisect_left(self._brief, (ended, 0))
            for beginning, number in reversed(self._brief[max(0, begun - AT_ONCE) : begun]):
                moment = self._spared(max(beginning, began))
                if number not in self._moved and moment < min(ended, self._zones[number].first_end):
                    self._moments[number], has_moved = moment, True
                    self._moved.add(number)
                    break
        return has_moved

    def _around(self, place: int) -> int:
        """The last zone that began to last by then, or -1."""
        at = bisect_right(self._lasting, (place, len(self._zones)))
        return self._lasting[at - 1][1] if at else -1

    def _spared(self, place: int) -> int:
        """The first place from this one on at which no zone lasts."""
        around = self._around(place)
        return place if around < 0 else max(place, self._zones[around].last_beginning)


def ordered(zones: Sequence[Zone]) -> list[int] | ZoneClash:
    """The places of the zones in an order that real time allows, or two that have none; at least one of each ended."""
    timetable = Timetable(zones)
    return timetable.clash or timetable.order()
