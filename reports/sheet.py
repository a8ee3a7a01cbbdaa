"""The line-by-line renderer of a timeline, with a column per process and a band for active faults."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from rich.text import Text

from ..histories.event import PHASES, Event, Missing
from ..histories.text import counted, escape
from ..histories.trace import format_direction
from .columns import PENDING_LABEL, Column, Owners, columns_of, fit_columns
from .faults import ShownFault
from .text import pad, truncate

LIGHT: Final = "┌│└"
HEAVY: Final = "┏┃┗"
"""The start, middle and end characters of an operation of the anomaly; `LIGHT` has those of other operations."""

OPEN: Final = PENDING_LABEL[0]
"""The end character of an indeterminate operation."""

FACTS: Final = "facts"
"""The pseudo-process under which trace notes are merged into the events of a history."""

PHASE_LABELS: Final = {
    "storm": "fault injection begins",
    "heal": "fault injection ends: all faults heal",
    "quiet": "quiet: clients send no more requests",
    "probes": "probes: a client tests whether writes still succeed",
    "final": "final reads begin",
}
"""The label for the start of each phase of a run."""

RESTARTS: Final = frozenset({"undo-crash", "undo-kill"})
"""The nemesis actions that end a fault by restarting its nodes."""
BAND: Final = " ░▒▓"
"""The shade of the band for zero, one, two and more active faults."""

TIMED_MIN: Final = 64
"""Minimum width at which the time column is shown."""

TEXT_MIN: Final = 12
"""Minimum width of a column."""


class Sheet:
    """Renders the lines of a timeline in order, and tracks the open operations and faults.

    Attributes:
        hidden_columns: The columns that do not fit.
    """

    def __init__(
        self, owners: Owners, marked: frozenset[int], shown: Sequence[Event], faults: Sequence[ShownFault], width: int
    ) -> None:
        self._owners, self._marked, self._width = owners, marked, width
        client_events = [event for event in shown if event.index in owners]
        self._column_of = columns_of(client_events, owners, marked)
        self._faults = [fault for fault in faults if fault.end is not None or fault.lasts]
        self._last = -1
        self._open: dict[Column, int] = {}
        self._index_width = max(5, len(str(max((event.index for event in shown), default=0))))
        times = [len(_time(event)) for event in shown if event.time is not None]
        self._time_width = max(times) + 2 if times and width >= TIMED_MIN else 0
        columns = sorted(set(self._column_of.values()), key=lambda column: str(column.processes[0]).zfill(20))
        available = max(width - len(self._gutter("", "")), TEXT_MIN)
        self._columns = fit_columns(columns, available) if columns else []
        self.hidden_columns = [column for column in columns if column not in self._columns]

    def has(self, event: Event) -> bool:
        """Return whether the event's column is shown."""
        owner = self._owners.get(event.index)
        return owner is None or self._column_of.get(owner.process) not in self.hidden_columns

    def heading(self) -> Text:
        """Return the line of column names."""
        names = (" " * 2).join(pad(truncate(column.heading, column.width), column.width) for column in self._columns)
        return Text((str(self._gutter("event", "time")) + names).rstrip(), style="bold")

    def line(self, event: Event) -> Text:
        """Return the line of one event, with the open operations of the other columns."""
        self._pass(event, begins=True)
        line = self._event_gutter(event)
        if event.index in self._owners:
            line.append_text(Text("  ").join(self._cell(column, event) for column in self._columns))
        else:
            text = truncate(_format_spanning_event(event), max(self._width - len(line), TEXT_MIN))
            line.append(text, style={FACTS: "bold red", "phases": "dim"}.get(str(event.process), "magenta"))
        line.rstrip()
        self._pass(event, begins=False)
        return line

    def gap(self, events: Sequence[Event]) -> Text:
        """Return a line that replaces omitted events."""
        for event in events:
            self._pass(event, begins=True)
            self._pass(event, begins=False)
        return Text(f"⋮ {counted(len(events), 'event')} omitted", style="dim")

    def end(self) -> Text | None:
        """Return the line that marks pending operations, if there are any."""
        if not any(column in self._open for column in self._columns):
            return None
        cells = [self._through(column, PENDING_LABEL) for column in self._columns]
        line = self._gutter("", "").append_text(Text("  ").join(cells))
        line.rstrip()
        return line

    def _pass(self, event: Event, *, begins: bool) -> None:
        """Update the open operations. An operation is open from its invocation until its completion is drawn."""
        if event.process != FACTS:
            self._last = event.index
        owner = self._owners.get(event.index)
        column = self._column_of.get(owner.process) if owner else None
        if owner is None or column is None:
            return
        if begins and event.index == owner.invocation:
            self._open[column] = owner.invocation
        elif not begins and event.index == owner.completion:
            self._open.pop(column, None)

    def _event_gutter(self, event: Event) -> Text:
        return self._gutter("" if event.process == FACTS else str(event.index), _time(event))

    def _gutter(self, index: str, time: str) -> Text:
        """Return the left margin of a line: index, time and fault band."""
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
        if self._column_of[owner.process] is not column:
            return self._through(column, LIGHT[1])
        begin, through, end = HEAVY if owner.invocation in self._marked else LIGHT
        end = OPEN if owner.is_pending else end
        line = {owner.invocation: begin, owner.completion: end}.get(event.index, through)
        return self._through(column, f"{line} {column.text(event, owner)}")

    def _through(self, column: Column, text: str) -> Text:
        """Return the cell of a column: `text` if an operation is open there, or else blank."""
        if column not in self._open:
            return Text(" " * column.width)
        is_marked = self._open[column] in self._marked
        text = HEAVY[1] if is_marked and text == LIGHT[1] else text
        return Text(pad(truncate(text, column.width), column.width), style="bold red" if is_marked else "")


def _time(event: Event) -> str:
    return "" if event.time is None else f"{event.time / 1e6:,.3f} ms"


def _format_spanning_event(event: Event) -> str:
    """Return the text of an event that spans all columns: a fault, a phase or a trace note."""
    if event.process == FACTS:
        return escape(f"▶ {event.action}")
    if event.process == PHASES:
        return escape(f"═ {PHASE_LABELS.get(event.action, event.action)}")
    value = None if isinstance(event.value, Missing) else event.value
    kind = event.action.removeprefix("undo-").removeprefix("stop-")
    if event.action in RESTARTS:
        return escape(f"═ {kind} ends: {ShownFault('restart', value, event.index).name}")
    name = ShownFault(kind, value, event.index, selection=format_direction(event.extra)).name
    return escape(f"═ {name}" + (" ends" if kind != event.action else ""))
