"""A history as a timeline: time runs down, processes are columns, faults cross the page.

    event      time     0            1
        0  0.000 ms     ┌ write(7)
        1  1.200 ms     │            ┏ read()
        2  2.000 ms  ░░ ═ partition n1 | n2 n3
        3  2.500 ms  ░░ │            ┗ ok null
                        ┊ no answer

An operation stands in its column from its invocation to its completion; those of an anomaly have heavy lines, and one whose
outcome nobody knows has an open end. A process that ends with an `info` leaves its column to a new one; where several stand,
each operation names its own. The band at the left is shaded while faults are in force: darker for two, and for more.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import groupby
from typing import Any, Final

import msgspec
from rich.console import Console, ConsoleOptions
from rich.text import Text

from ..histories.event import PHASES, Event, Kind, Operation
from ..histories.history import History
from ..histories.trace import Note
from ..histories.values import to_json
from .columns import RETRIES, Owners
from .faults import faults_in
from .sheet import FACTS, Sheet
from .words import counted, shortened

WHOLE_MAX: Final = 200
"""A history of at most so many events is drawn whole; of a longer one without an anomaly, the first so many."""

NEAR_ANOMALY: Final = 5
NEAR_EVENT: Final = 20
"""How many events are drawn before and after an end of a marked operation, and the event that somebody asked for."""


class View(msgspec.Struct, frozen=True, kw_only=True):
    """What to look at.

    Attributes:
        processes: only these processes or sessions; none means all.
        nodes: only operations that these nodes answered, or were asked for; none means all.
        key: only operations on this key, as JSON or as its bare text; None means all.
        since_ns, until_ns: only events between these times; None means from the start, and to the end.
        around: only what is near the event with this index; None means all.
        whole: everything, however long it is.
    """

    processes: tuple[str, ...] = ()
    nodes: tuple[str, ...] = ()
    key: str | None = None
    since_ns: int | None = None
    until_ns: int | None = None
    around: int | None = None
    whole: bool = False

    def admits(self, operation: Operation) -> bool:
        """Whether this operation is to be drawn."""
        mine = {str(operation.process), str(operation.session)}
        if self.processes and not mine & set(self.processes):
            return False
        if self.nodes and operation.node not in self.nodes:
            return False
        return self.key is None or self.key in {to_json(operation.key), str(operation.key)}

    def is_in_time(self, event: Event) -> bool:
        """Whether an event lies between the times; one without a time lies between none."""
        if self.since_ns is None and self.until_ns is None:
            return True
        if event.time is None:
            return False
        return (self.since_ns or 0) <= event.time and (self.until_ns is None or event.time <= self.until_ns)


EVERYTHING: Final = View()


@dataclass(frozen=True)
class DrawnHistory:
    """The history, drawn as wide as there is room.

    Attributes:
        history: what to draw.
        marked: the operations of the anomaly, by the indices of their invocations.
        facts: the notes of the trace that the anomaly is about.
        view: what to leave out.
    """

    history: History
    marked: Collection[int] = ()
    facts: Sequence[Note] = ()
    view: View = EVERYTHING

    def __rich_console__(self, console: Console, options: ConsoleOptions) -> Iterator[Text]:
        """What rich prints."""
        yield Text("\n").join(self.lines(options.max_width))

    def _is_of_the_world(self, event: Event) -> bool:
        return event.process not in self.history.clients and event.process != RETRIES

    def lines(self, width: int) -> list[Text]:
        """The lines, none of them wider than this as long as it leaves room for a column.

        Raises:
            MalformedHistory: its events cannot be paired.
        """
        every = _until_the_last_word(list(self.history))  # once: they are made when somebody looks
        owners = _owners(self.history.operations, every, self.view)
        seen = [event for event in every if event.index in owners or self._is_of_the_world(event)]
        events = _with_facts(seen, self.facts)
        near = _near(events, owners, self.marked, self.view) - (set() if self.view.whole else _monotonous(events))
        faults = faults_in(event for event in seen if self._is_of_the_world(event) and event.process != PHASES)
        shown = [event for event in events if event.index in near]
        sheet = Sheet(owners, frozenset(self.marked), shown, faults, width)
        lines = [sheet.heading()]
        for is_shown, group in groupby(filter(sheet.has, events), key=lambda event: event.index in near):
            together = list(group)
            lines += [sheet.line(event) for event in together] if is_shown else [sheet.gap(together)]
        end = sheet.end()
        lines += [] if end is None else [end]
        return lines + [Text(line, style="dim") for line in _left_out(shown, events, sheet)]


def _until_the_last_word(events: Sequence[Event]) -> Sequence[Event]:
    """Without the phases at the end of a run in which nothing happened any more."""
    last = max((place for place, event in enumerate(events) if event.process != PHASES), default=-1)
    return events[: max(last, 0) + 1]


def _left_out(shown: Sequence[Event], events: Sequence[Event], sheet: Sheet) -> Iterator[str]:
    """How much is not drawn, and how to see it."""
    if len(shown) < len(events):
        drawn = f"{sum(map(sheet.has, shown)):,} of {counted(len(events), 'event')}"
        yield f"{drawn} drawn; --around N, --time, --process, --key, --node choose, --all draws all"
    if sheet.absent:
        names = shortened(", ".join(column.name for column in sheet.absent), 40)
        one = sheet.absent[0].processes[0]
        yield f"no room for {counted(len(sheet.absent), 'column')}: {names}; --process {one} draws one"


def _owners(operations: Iterable[Operation], events: Sequence[Event], view: View) -> Owners:
    """The operations to draw, by the indices of their ends, and of the retries in between."""
    found: Owners = {}
    for operation in operations:
        if view.admits(operation):
            found[operation.invocation] = operation
            if operation.completion is not None:
                found[operation.completion] = operation
    last: dict[Any, Operation] = {}
    for event in events:
        if event.index in found:
            last[event.process] = found[event.index]
        elif event.process == RETRIES and event.value in last:
            found[event.index] = last[event.value]
    return found


def _with_facts(events: Sequence[Event], facts: Sequence[Note]) -> list[Event]:
    """The events with the notes among them, each before the first event that is later."""
    noted = [
        Event(index=-1 - number, process=FACTS, kind=Kind.INFO, action=str(note), time=note.time)
        for number, note in enumerate(sorted(facts, key=lambda note: note.time))
    ]
    merged: list[Event] = []
    for event in events:
        while noted and event.time is not None and noted[0].time is not None and noted[0].time < event.time:
            merged.append(noted.pop(0))
        merged.append(event)
    return [*merged, *noted]


def _monotonous(events: Sequence[Event]) -> set[int]:
    """The retries between two others of the same client: the first and the last of a row say enough."""
    rows = zip(events, events[1:], events[2:], strict=False)
    return {row[1].index for row in rows if {(each.process, each.value) for each in row} == {(RETRIES, row[1].value)}}


def _near(events: Sequence[Event], owners: Owners, marked: Collection[int], view: View) -> set[int]:
    """The indices of the events to draw: near what was asked for, near the anomaly in a long history, otherwise all."""
    if view.around is not None:
        centers, reach = [place for place, event in enumerate(events) if event.index >= view.around][:1], NEAR_EVENT
        return {event.index for center in centers for event in events[max(0, center - reach) : center + reach + 1]}
    asked = [event for event in events if view.is_in_time(event)]
    if view.whole or len(asked) <= WHOLE_MAX:
        return {event.index for event in asked}
    wanted = {index for index, operation in owners.items() if operation.invocation in marked}
    centers = [place for place, event in enumerate(asked) if event.index in wanted or event.process == FACTS]
    near = {
        event.index for center in centers for event in asked[max(0, center - NEAR_ANOMALY) : center + NEAR_ANOMALY + 1]
    }
    return near or {event.index for event in asked[:WHOLE_MAX]}
