"""Rendering of a history as a timeline: time runs down, processes are columns, and faults span all columns.

    event      time     process 0    process 1
        0  0.000 ms     ┌ write(7)
        1  1.200 ms     │            ┏ read()
        2  2.000 ms  ░░ ═ partition n1 | n2 n3
        3  2.500 ms  ░░ │            ┗ ok null
                        ┊ pending

A process that ends with `info` leaves its column to a new process; in a shared column, each operation names its
process.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import groupby
from typing import Any, Final

import msgspec
from rich.console import Console, ConsoleOptions
from rich.text import Text

from ..histories.event import PHASES, RETRIES, Event, Kind, Operation
from ..histories.history import History
from ..histories.queries import single_key_steps
from ..histories.session_names import client_of_session
from ..histories.text import counted
from ..histories.trace import Note
from ..histories.values import to_json
from .columns import Owners
from .faults import faults_in
from .sheet import FACTS, Sheet
from .text import truncate
from .transaction_sheet import TransactionSheet
from .transactions import has_only_transactions, micro_operations

WHOLE_MAX: Final = 200
"""Maximum number of events drawn in full. A longer history without an anomaly is cut off there."""

NEAR_ANOMALY: Final = 5
NEAR_EVENT: Final = 20
"""Number of events drawn on each side of a marked operation's events, and of the event chosen with `--around`."""


class View(msgspec.Struct, frozen=True, kw_only=True):
    """The filters of a timeline.

    Attributes:
        processes: Show only these processes or sessions; all if empty.
        nodes: Show only operations at these nodes; all if empty.
        key: Show only operations on this key, given as JSON or as bare text; all if None.
        since_ns: Show only events at or after this time, if it is not None.
        until_ns: Show only events at or before this time, if it is not None.
        around: Show only events near the one with this index; all if None.
        whole: Do not shorten a long history.
    """

    processes: tuple[str, ...] = ()
    nodes: tuple[str, ...] = ()
    key: str | None = None
    since_ns: int | None = None
    until_ns: int | None = None
    around: int | None = None
    whole: bool = False

    def admits(self, operation: Operation) -> bool:
        """Return whether the operation passes the filters."""
        names = {str(operation.process), str(operation.session), str(client_of_session(operation.session))}
        if self.processes and not names & set(self.processes):
            return False
        if self.nodes and operation.node not in self.nodes:
            return False
        if self.key is None:
            return True
        keys = (operation.key, *(key for _, key, _ in single_key_steps(micro_operations(operation.argument))))
        return any(self.key in {to_json(key), str(key)} for key in keys)

    def is_in_time(self, event: Event) -> bool:
        """Return whether an event is in the time interval. An event without a time is in no interval."""
        if self.since_ns is None and self.until_ns is None:
            return True
        if event.time is None:
            return False
        return (self.since_ns or 0) <= event.time and (self.until_ns is None or event.time <= self.until_ns)


EVERYTHING: Final = View()


@dataclass(frozen=True)
class HistoryTimeline:
    """A timeline that adapts to the terminal width.

    Attributes:
        history: The history to draw.
        marked: The invocation indices of the anomaly's operations.
        facts: The trace notes that the anomaly refers to.
        view: The filters.
        names: The names that the explanation gives to transactions, by invocation index.
        positions: For a run without time, the position in the schedule of each event, by index. The times of `facts`
            are then positions, too.
    """

    history: History
    marked: Collection[int] = ()
    facts: Sequence[Note] = ()
    view: View = EVERYTHING
    names: Mapping[int, str] = field(default_factory=dict)
    positions: Mapping[int, int] = field(default_factory=dict)

    def __rich_console__(self, console: Console, options: ConsoleOptions) -> Iterator[Text]:
        yield Text("\n").join(self.lines(options.max_width))

    def _is_fault_or_phase(self, event: Event) -> bool:
        return event.process not in self.history.clients and event.process != RETRIES

    def lines(self, width: int) -> list[Text]:
        """Return the lines. None is wider than `width`, provided that one column fits.

        Raises:
            MalformedHistory: The events cannot be paired.
        """
        all_events = _without_trailing_phases(list(self.history))  # events are created lazily, so iterate only once
        owners = _owners(self.history.operations, all_events, self.view)
        relevant = [event for event in all_events if event.index in owners or self._is_fault_or_phase(event)]
        events = _with_facts(relevant, self.facts, self.positions)
        visible = _visible_indices(events, owners, self.marked, self.view) - (
            set() if self.view.whole else _inner_retries(events)
        )
        faults = faults_in(event for event in relevant if self._is_fault_or_phase(event) and event.process != PHASES)
        shown = [event for event in events if event.index in visible]
        layout = (owners, frozenset(self.marked), shown, faults, width)
        sheet = TransactionSheet(*layout, names=self.names) if has_only_transactions(self.history) else Sheet(*layout)
        lines = [sheet.heading()]
        for is_shown, group in groupby(filter(sheet.has, events), key=lambda event: event.index in visible):
            stretch = list(group)
            lines += (
                [line for event in stretch for line in sheet.line(event).split()] if is_shown else [sheet.gap(stretch)]
            )
        end = sheet.end()
        lines += [] if end is None else [end]
        return lines + [Text(line, style="dim") for line in _omission_notes(shown, events, sheet)]


def _without_trailing_phases(events: Sequence[Event]) -> Sequence[Event]:
    """Drop the trailing phase events, after which nothing happened."""
    last = max((place for place, event in enumerate(events) if event.process != PHASES), default=-1)
    return events[: max(last, 0) + 1]


def _omission_notes(shown: Sequence[Event], events: Sequence[Event], sheet: Sheet) -> Iterator[str]:
    """Yield notes on what is omitted and how to show it."""
    if len(shown) < len(events):
        drawn = f"{sum(map(sheet.has, shown)):,} of {counted(len(events), 'event')}"
        yield f"{drawn} shown; select with --around N, --time, --process, --key, --node or --all"
    if sheet.hidden_columns:
        names = truncate(", ".join(column.name for column in sheet.hidden_columns), 40)
        example = sheet.hidden_columns[0].processes[0]
        yield f"{counted(len(sheet.hidden_columns), 'column')} hidden: {names}; select one with --process {example}"


def _owners(operations: Iterable[Operation], events: Sequence[Event], view: View) -> Owners:
    """Return the operations to draw, by the indices of their invocations, completions and retries."""
    owners: Owners = {}
    for operation in operations:
        if view.admits(operation):
            owners[operation.invocation] = operation
            if operation.completion is not None:
                owners[operation.completion] = operation
    latest: dict[Any, Operation] = {}
    for event in events:
        if event.index in owners:
            latest[event.process] = owners[event.index]
        elif event.process == RETRIES and event.value in latest:
            owners[event.index] = latest[event.value]
    return owners


def _with_facts(events: Sequence[Event], facts: Sequence[Note], positions: Mapping[int, int]) -> list[Event]:
    """Merge trace notes into the events, each before the first later event."""
    notes = deque(sorted(facts, key=lambda note: note.time))
    merged: list[Event] = []

    def add_note() -> None:
        note = notes.popleft()
        time = None if positions else note.time
        merged.append(Event(index=-1 - len(notes), process=FACTS, kind=Kind.INFO, action=str(note), time=time))

    for event in events:
        time = positions.get(event.index, event.time)
        while notes and time is not None and notes[0].time < time:
            add_note()
        merged.append(event)
    while notes:
        add_note()
    return merged


def _inner_retries(events: Sequence[Event]) -> set[int]:
    """Return the indices of the inner retries in a run of retries by one client; the first and last suffice."""
    rows = zip(events, events[1:], events[2:], strict=False)
    return {row[1].index for row in rows if {(each.process, each.value) for each in row} == {(RETRIES, row[1].value)}}


def _visible_indices(events: Sequence[Event], owners: Owners, marked: Collection[int], view: View) -> set[int]:
    """Return the indices of the events to draw: near `view.around`, near the anomaly in a long history, or else all."""
    if view.around is not None:
        centers, radius = (
            [position for position, event in enumerate(events) if event.index >= view.around][:1],
            NEAR_EVENT,
        )
        return {event.index for center in centers for event in events[max(0, center - radius) : center + radius + 1]}
    selected = [event for event in events if view.is_in_time(event)]
    if view.whole or len(selected) <= WHOLE_MAX:
        return {event.index for event in selected}
    anomaly_events = {index for index, operation in owners.items() if operation.invocation in marked}
    centers = [
        position for position, event in enumerate(selected) if event.index in anomaly_events or event.process == FACTS
    ]
    near = {
        event.index
        for center in centers
        for event in selected[max(0, center - NEAR_ANOMALY) : center + NEAR_ANOMALY + 1]
    }
    return near or {event.index for event in selected[:WHOLE_MAX]}
