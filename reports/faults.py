"""Extraction of fault intervals from the nemesis events of a history."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Any

from ..checkers.fault_listing import format_selection
from ..checkers.fault_pairing import pair_faults
from ..histories.event import Event, Missing
from ..histories.values import to_json


@dataclass
class ShownFault:
    """A fault to display.

    Attributes:
        action: Its kind.
        value: Its target, as recorded in the history.
        begin: The index of the event that started it.
        end: The index of the event that ended it, or None.
        selection: A suffix that names the direction or the kinds of message that it affects, or "".
        lasts: Whether it lasts until the end of the history. Any other fault without an end has only a start.
    """

    action: str
    value: Any
    begin: int
    end: int | None = None
    selection: str = ""
    lasts: bool = False

    @property
    def name(self) -> str:
        """A label such as `partition n1 | n2 n3`."""
        kind = "permanent crash" if self.action == "forsake" else self.action.removeprefix("start-")
        return f"{kind} {_format_target(self.value)}".rstrip() + self.selection

    @property
    def nodes(self) -> tuple[str, ...]:
        """The nodes that it targets by name; empty if it targets links or all nodes."""
        targets = self.value if isinstance(self.value, tuple) else ()
        return tuple(name for name in targets if isinstance(name, str) and ">" not in name)


def faults_in(events: Iterable[Event]) -> list[ShownFault]:
    """Return the faults in these nemesis events, in the order in which they started."""
    distinct = list(_without_echoes(events))
    paired = pair_faults(distinct)
    end_of = {fault.begin.index: None if fault.end is None else fault.end.index for fault in paired}
    lasting = {fault.begin.index for fault in paired if fault.is_lasting and fault.end is None}
    ends = set(end_of.values())
    faults = []
    for event in distinct:
        # An event that ends nothing, such as a restart without a kill, may be a fault itself.
        is_unpaired = event.index not in ends and not event.action.startswith(("undo-", "stop"))
        if event.index in end_of or is_unpaired:
            value = None if isinstance(event.value, Missing) else event.value
            end = end_of.get(event.index)
            lasts = event.index in lasting
            faults.append(ShownFault(event.action, value, event.index, end, format_selection(event), lasts))
    return faults


def _without_echoes(events: Iterable[Event]) -> Iterator[Event]:
    """Drop the first of Jepsen's two events for a nemesis operation; the second has more detail."""
    last: Event | None = None
    for event in events:
        is_echo = last is not None and last.action == event.action and not isinstance(last.value, tuple)
        if last is not None and not is_echo:
            yield last
        last = event
    if last is not None:
        yield last


def _format_target(value: Any) -> str:
    match value:
        case None:
            return ""
        case str():
            return value
        case tuple() if all(isinstance(side, tuple) for side in value):
            return " | ".join(_format_target(side) or "(none)" for side in value)
        case tuple():
            return " ".join(map(_format_target, value))
    return to_json(value)
