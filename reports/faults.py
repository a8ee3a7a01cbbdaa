"""What was done to a system, as a history tells it: faults with their begin and end, and phases."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Any, Final

from ..histories.event import Event, Missing
from ..histories.values import to_json

ENDS: Final = {"stop": "start", "resume": "pause", "start": "kill", "restart": "crash", "heal": "partition"}
"""What ends what, in the words of Jepsen's nemeses; there are `undo-X` and `stop-X`, too."""

LASTING_UNTIL_END: Final = ("crash", "kill", "partition", "pause")
"""Faults that last as long as the record when nothing ends them; of any other only the beginning is known."""


@dataclass
class ShownFault:
    """One fault.

    Attributes:
        action: its kind.
        value: whom it hit, as the history says it.
        begin: the index of the event that began it.
        end: that of the event that ended it; None where there is none.
    """

    action: str
    value: Any
    begin: int
    end: int | None = None

    @property
    def name(self) -> str:
        """`partition n1 | n2 n3`."""
        return f"{self.action.removeprefix('start-')} {_whom(self.value)}".rstrip()

    @property
    def nodes(self) -> tuple[str, ...]:
        """The nodes that it hit by name; nobody where it hit links, or all."""
        hit = self.value if isinstance(self.value, tuple) else ()
        return tuple(name for name in hit if isinstance(name, str) and ">" not in name)

    @property
    def lasts(self) -> bool:
        """Whether it went on until the record ends."""
        return self.end is None and self.action.removeprefix("start-") in LASTING_UNTIL_END


def faults_in(events: Iterable[Event]) -> list[ShownFault]:
    """The faults that these events of nemeses tell of, in the order in which they began."""
    found: list[ShownFault] = []
    for event in _without_echoes(events):
        value = None if isinstance(event.value, Missing) else event.value
        ended = [fault for fault in found if fault.end is None and fault.action in _ended_by(event.action)]
        same = [fault for fault in ended if fault.value == value]
        for fault in same[:1] or ended:
            fault.end = event.index
        if not ended and not event.action.startswith(("undo-", "stop")):
            found.append(ShownFault(event.action, value, event.index))
    return found


def _ended_by(action: str) -> tuple[str, ...]:
    head, dash, tail = action.partition("-")
    if dash and head in {"undo", "stop"}:
        return tail, f"start-{tail}"
    return (ENDS[action],) if action in ENDS else ()


def _without_echoes(events: Iterable[Event]) -> Iterator[Event]:
    """Jepsen writes down what a nemesis is to do, and again what it has done; the latter says more."""
    last: Event | None = None
    for event in events:
        is_echo = last is not None and last.action == event.action and not isinstance(last.value, tuple)
        if last is not None and not is_echo:
            yield last
        last = event
    if last is not None:
        yield last


def _whom(value: Any) -> str:
    match value:
        case None:
            return ""
        case str():
            return value
        case tuple() if all(isinstance(side, tuple) for side in value):
            return " | ".join(_whom(side) for side in value)
        case tuple():
            return " ".join(map(_whom, value))
    return to_json(value)
