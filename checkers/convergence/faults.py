"""When the faults of a recorded history began and ended, according to the names of its nemesis events.

See docs/reference/check-files.md.
"""

from __future__ import annotations

import re
from bisect import bisect_right
from collections.abc import Collection
from typing import Final, NamedTuple

from ...histories.event import PHASES, Event
from ...histories.history import History

__all__ = ["Faults", "position_of", "words_of"]

_PARTITION: Final = "partition"
_PAUSE: Final = "pause"
_DOWN: Final = "down"

_FAMILIES: Final = {
    **dict.fromkeys(("partition", "partitions", "isolate", "split", "netsplit", "disconnect"), _PARTITION),
    **dict.fromkeys(("pause", "suspend", "freeze"), _PAUSE),
    **dict.fromkeys(("kill", "crash"), _DOWN),
}
_ENDS: Final = {
    **dict.fromkeys(("heal", "reconnect", "unpartition", "rejoin"), _PARTITION),
    **dict.fromkeys(("resume", "unpause", "unfreeze"), _PAUSE),
    **dict.fromkeys(("restart", "recover", "revive"), _DOWN),
}
_STARTS: Final = frozenset({"start", "begin"})
_STOPS: Final = frozenset({"stop", "end", "undo", "reset", "heal"})
_PROCESSES: Final = frozenset({"node", "nodes", "db", "server", "servers", "process", "replica"})
_ENDS_ALL: Final = (["heal"], ["heal", "all"], ["recover"], ["recover", "all"])
_OBSERVATIONS: Final = frozenset({"check", "log", "sleep", "noop"})
"""The first words of events that change nothing, such as `check-clock-offsets`."""


def words_of(name: str) -> list[str]:
    """Split a name in kebab, snake or camel case into lowercase words."""
    return re.findall(r"[a-z0-9]+", re.sub(r"(?<=[a-z0-9])(?=[A-Z])", "-", name).lower())


def position_of(history: History, index: int, time: int | None) -> int:
    """Return an event's place in real-time order: its timestamp if the header orders by time, or else its index."""
    return time if history.header.order == "time" and time is not None else index


class _State(NamedTuple):
    """The faults that are active after an event: the event that began each, by family."""

    position: int
    active: dict[str, Event]


class Faults:
    """The faults of a history, up to its last client event.

    Attributes:
        last_event: The last event that injected or healed a fault, or None.
    """

    def __init__(self, history: History) -> None:
        events = _fault_events(history)
        killed = {_subject(words) for each in events if {"kill", "crash"} & {*(words := words_of(each.action))}}
        self.last_event = events[-1] if events else None
        self._states = [_State(-(2**63), {})]
        for event in events:
            active = _apply(self._states[-1].active, event, killed)
            self._states.append(_State(position_of(history, event.index, event.time), active))

    @property
    def unhealed(self) -> Event | None:
        """The event that began a fault that never ended, or None."""
        return next(iter(self._states[-1].active.values()), None)

    def separating_at(self, position: int) -> Event | None:
        """Return the event that began a fault that may keep live replicas apart at `position`, or None."""
        state = self._states[bisect_right(self._states, position, key=lambda each: each.position) - 1]
        return next((event for family, event in state.active.items() if family != _DOWN), None)


def _fault_events(history: History) -> list[Event]:
    """Return the events that inject or heal faults, in real-time order. Those after the clients have finished are moot."""
    columns = history.columns
    positions = (columns.time if history.header.order == "time" else columns.index)[columns.is_client()]
    end = int(positions.max()) if len(positions) else 0
    events = [
        (position_of(history, event.index, event.time), event)
        for event in history.nemesis()
        if event.process != "retries"
        and (event.process != PHASES or event.action == "heal")
        and _OBSERVATIONS.isdisjoint(words_of(event.action)[:1])
    ]
    return [event for position, event in sorted(events, key=lambda pair: pair[0]) if position <= end]


def _subject(words: Collection[str]) -> str:
    """Return what an action is about, without its verbs."""
    return "-".join(word for word in words if word not in {*_STARTS, *_STOPS, "kill", "crash"})


def _apply(active: dict[str, Event], event: Event, killed: Collection[str]) -> dict[str, Event]:
    """Return the active faults after `event`. `killed` holds the subjects of the history's kills."""
    words = words_of(event.action)
    if words in _ENDS_ALL:
        return {}
    family, begins = _classify(words, killed)
    if begins and family is not None:
        return {family: event, **active}
    if words == ["stop"]:  # Jepsen's original nemeses have one `stop` for whatever they started
        return {each: began for each, began in active.items() if each == _DOWN}
    return {each: began for each, began in active.items() if each != family}


def _classify(words: list[str], killed: Collection[str]) -> tuple[str | None, bool]:
    """Return the family of faults that an action concerns (None if it has no lasting effect), and whether it begins one."""
    family, subject = next((_FAMILIES[word] for word in words if word in _FAMILIES), None), _subject(words)
    starts, stops = not _STARTS.isdisjoint(words), not _STOPS.isdisjoint(words)
    ended = next((_ENDS[word] for word in words if word in _ENDS), None)
    if family is not None:
        return family, not stops and ended is None
    if ended is not None:
        return ended, False
    if not starts and not stops:
        return None, False
    if subject in killed or not _PROCESSES.isdisjoint(words):
        return _DOWN, "stop" in words and bool(subject)
    return (_PARTITION if subject == "network" else subject), starts
