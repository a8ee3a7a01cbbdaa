"""The sheet that a timeline is drawn on: columns for processes, a band for what is done to the system, line after line."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from rich.text import Text

from ..histories.event import PHASES, Event, Missing
from .columns import NO_ANSWER, Column, Owners, columns_of, fitted
from .faults import ShownFault
from .words import counted, plain, shortened

LIGHT: Final = "┌│└"
HEAVY: Final = "┏┃┗"
"""How an operation of an anomaly is drawn: from, through, to."""

OPEN: Final = NO_ANSWER[0]
"""The end of an operation whose outcome nobody knows."""

FACTS: Final = "facts"
"""The process under which notes of a trace are drawn among the events of a history."""

PHASE_WORDS: Final = {
    "storm": "the storm begins: faults may strike",
    "heal": "the storm is over: all faults end",
    "quiet": "quiet: clients ask for nothing more",
    "final": "the final reads begin",
}
"""What happens when a phase of a run begins."""

BAND: Final = " ░▒▓"
"""The band of a line on which no fault is in force, one, two, or more."""

TIMED_MIN: Final = 64
"""Sheets that are narrower have no times: the columns need the room."""

TEXT_MIN: Final = 12
"""What is left for a column on the narrowest sheet."""


class Sheet:
    """Draws line after line, and knows which operations and faults are open.

    Attributes:
        absent: the columns for which there is no room.
    """

    def __init__(
        self, owners: Owners, marked: frozenset[int], shown: Sequence[Event], faults: Sequence[ShownFault], width: int
    ) -> None:
        self._owners, self._marked, self._width = owners, marked, width
        seen = [event for event in shown if event.index in owners]
        self._of = columns_of(seen, owners, marked)
        self._faults = [fault for fault in faults if fault.end is not None or fault.lasts]
        self._last = -1
        self._open: dict[Column, int] = {}
        self._index_width = max(5, len(str(max((event.index for event in shown), default=0))))
        times = [len(_time(event)) for event in shown if event.time is not None]
        self._time_width = max(times) + 2 if times and width >= TIMED_MIN else 0
        every = sorted(set(self._of.values()), key=lambda column: str(column.processes[0]).zfill(20))
        room = max(width - len(self._gutter("", "")), TEXT_MIN)
        self._columns = fitted(every, room) if every else []
        self.absent = [column for column in every if column not in self._columns]

    def has(self, event: Event) -> bool:
        """Whether there is room for what an event belongs to."""
        owner = self._owners.get(event.index)
        return owner is None or self._of.get(owner.process) not in self.absent

    def heading(self) -> Text:
        """The names of the columns."""
        names = (" " * 2).join(shortened(column.name, column.width).ljust(column.width) for column in self._columns)
        return Text((str(self._gutter("event", "time")) + names).rstrip(), style="bold")

    def line(self, event: Event) -> Text:
        """One event, with whatever is open beside it."""
        self._pass(event, begins=True)
        index = "" if event.process == FACTS else str(event.index)
        line = self._gutter(index, _time(event))
        if event.index in self._owners:
            line.append_text(Text("  ").join(self._cell(column, event) for column in self._columns))
        else:
            told = shortened(_across(event), max(self._width - len(line), TEXT_MIN))
            line.append(told, style={FACTS: "bold red", "phases": "dim"}.get(str(event.process), "magenta"))
        line.rstrip()
        self._pass(event, begins=False)
        return line

    def gap(self, events: Sequence[Event]) -> Text:
        """A line in place of these events."""
        for event in events:
            self._pass(event, begins=True)
            self._pass(event, begins=False)
        return Text(f"⋮ {counted(len(events), 'event')} left out", style="dim")

    def end(self) -> Text | None:
        """What was never answered, if anything was."""
        if not any(column in self._open for column in self._columns):
            return None
        cells = [self._through(column, NO_ANSWER) for column in self._columns]
        line = self._gutter("", "").append_text(Text("  ").join(cells))
        line.rstrip()
        return line

    def _pass(self, event: Event, *, begins: bool) -> None:
        """Keep in mind what is open: an operation from its invocation on, until its completion is drawn."""
        if event.process != FACTS:
            self._last = event.index
        owner = self._owners.get(event.index)
        column = self._of.get(owner.process) if owner else None
        if owner is None or column is None:
            return
        if begins and event.index == owner.invocation:
            self._open[column] = owner.invocation
        elif not begins and event.index == owner.completion:
            self._open.pop(column, None)

    def _gutter(self, index: str, time: str) -> Text:
        """The index and the time of a line, and the band of the faults that are in force there."""
        line = Text(f"{index:>{self._index_width}}  ")
        if self._time_width:
            line.append(f"{time:>{self._time_width - 2}}  ", style="dim")
        if self._faults:
            line.append(BAND[min(self._in_force(), len(BAND) - 1)] * 2 + " ", style="magenta")
        return line

    def _in_force(self) -> int:
        return sum(
            fault.begin <= self._last and (fault.end is None or self._last < fault.end) for fault in self._faults
        )

    def _cell(self, column: Column, event: Event) -> Text:
        owner = self._owners[event.index]
        if self._of[owner.process] is not column:
            return self._through(column, LIGHT[1])
        begin, through, end = HEAVY if owner.invocation in self._marked else LIGHT
        end = OPEN if owner.is_pending else end
        line = {owner.invocation: begin, owner.completion: end}.get(event.index, through)
        return self._through(column, f"{line} {column.text(event, owner)}")

    def _through(self, column: Column, told: str) -> Text:
        """What stands in a column where an operation is open."""
        if column not in self._open:
            return Text(" " * column.width)
        is_marked = self._open[column] in self._marked
        told = HEAVY[1] if is_marked and told == LIGHT[1] else told
        return Text(shortened(told, column.width).ljust(column.width), style="bold red" if is_marked else "")


def _time(event: Event) -> str:
    return "" if event.time is None else f"{event.time / 1e6:,.3f} ms"


def _across(event: Event) -> str:
    """What crosses all columns: a fault, a phase, or a note of the trace."""
    if event.process == FACTS:
        return plain(f"▶ {event.action}")
    if event.process == PHASES:
        return plain(f"═ {PHASE_WORDS.get(event.action, event.action)}")
    value = None if isinstance(event.value, Missing) else event.value
    begun = event.action.removeprefix("undo-").removeprefix("stop-")
    return plain(f"═ {ShownFault(begun, value, event.index).name}" + (" ends" if begun != event.action else ""))
