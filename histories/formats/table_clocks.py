"""How the times of a table are to be understood, as all of its parts together tell."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Any, Final, TypeAlias

from .cells import is_empty
from .clocks import TableClock
from .dates import First
from .headings import Headings

Parts: TypeAlias = Callable[[], Iterable[Mapping[str, Sequence[Any]]]]
"""Gives the columns by meaning, part by part, as often as it is called."""

_SAMPLE_MIN: Final = 10_000
"""So many times of a column tell its unit."""


class TableClocks:
    """The clocks by which the columns were told: one for each unit that their names say, or for all.

    Attributes:
        by_meaning: the clock of each column.
        notes: how they are understood, for people.
        are_absolute: whether times are told since 1970; those of a history are told since it began.
    """

    def __init__(
        self,
        headings: Headings,
        meanings: Sequence[str],
        parts: Parts,
        dates: First | None,
    ) -> None:
        told = [meaning for meaning in meanings if meaning in headings.places]
        usual = next((headings.units[meaning] for meaning in told if meaning in headings.units), None)
        units = {meaning: headings.units.get(meaning, usual) for meaning in told}
        samples = {meaning: _Sample() for meaning in told}
        for part in parts():
            for meaning, sample in samples.items():
                sample.take(part[meaning])
        clocks: dict[str | None, TableClock] = {}
        self.notes: list[str] = []
        for unit in dict.fromkeys(units.values()):
            alike = [meaning for meaning in told if units[meaning] == unit]
            cells = [cell for meaning in alike for cell in samples[meaning].cells]
            clocks[unit] = TableClock(cells, unit, dates, _all(parts, alike))
            self.notes += [clocks[unit].note] if cells else []
        self.by_meaning = {meaning: clocks[unit] for meaning, unit in units.items()}
        is_exact = told == ["time"] and usual == "ns"  # as in other files of events
        self.are_absolute = any(clock.is_absolute for clock in clocks.values()) and not is_exact


def _all(parts: Parts, meanings: Sequence[str]) -> Iterator[Any]:
    return (cell for part in parts() for meaning in meanings for cell in part[meaning])


class _Sample:
    """Some times of a column that is read part by part, evenly spaced; all where they are few."""

    def __init__(self) -> None:
        self.cells: list[Any] = []
        self._size, self._step = 0, 1

    def take(self, cells: Sequence[Any]) -> None:
        """Look at the next part."""
        told = [cell for cell in cells if not is_empty(cell)]
        self.cells += told[-self._size % self._step :: self._step]
        self._size += len(told)
        while len(self.cells) > 2 * _SAMPLE_MIN:
            del self.cells[1::2]
            self._step *= 2
