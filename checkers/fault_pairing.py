"""Pairs the events that begin and end faults by their names, for the checks of convergence, explanations and reports.

See docs/reference/check-files.md.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Sequence
from dataclasses import dataclass
from typing import Final, NamedTuple

from ..histories.event import PHASES, RETRIES, Event

_PERMANENT: Final = "forsake"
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
_STOPS: Final = frozenset({"stop", "end", "undo", "reset", "restore", "heal"})
_VERBS: Final = _STARTS | _STOPS | {"kill", "crash", "recover"}
_PROCESSES: Final = frozenset({"node", "nodes", "db", "server", "servers", "process", "replica"})
_ENDS_ALL: Final = (["heal"], ["heal", "all"], ["recover"], ["recover", "all"])
_OBSERVATIONS: Final = frozenset({"check", "log", "sleep", "noop"})
"""The first words of events that change nothing, such as `check-clock-offsets`."""


def words_of(name: str) -> list[str]:
    """Split a name in kebab, snake or camel case into lowercase words."""
    return re.findall(r"[a-z0-9]+", re.sub(r"(?<=[a-z0-9])(?=[A-Z])", "-", name).lower())


def is_fault_event(event: Event) -> bool:
    """Return whether an event of a process that is not a client injects or heals a fault."""
    if event.process == PHASES:
        return event.action == "heal"
    return event.process != RETRIES and _OBSERVATIONS.isdisjoint(words_of(event.action)[:1])


@dataclass
class PairedFault:
    """A fault of a history. `is_lasting` is whether its name implies an effect until its end, unlike `bump-clock`."""

    begin: Event
    is_lasting: bool
    stops_nodes: bool
    end: Event | None = None


class _Meaning(NamedTuple):
    """What an action does. `family` is None if its name implies no lasting fault."""

    words: list[str]
    family: str | None
    begins: bool

    def ends(self, fault: _Meaning) -> bool:
        """Return whether this action ends a fault with that name."""
        if fault.words == [_PERMANENT]:
            return False
        if self.words in _ENDS_ALL:
            return True
        if self.words == ["stop"]:  # Jepsen's original nemeses have one `stop` for whatever they started
            return fault.family != _DOWN
        subject = _subject(self.words)
        if fault.family is None:  # `reset-clock` ends `bump-clock`
            return subject in {_subject(fault.words), *fault.words[-1:]}
        return fault.family == self.family or (bool(subject) and fault.family == subject)


def pair_faults(events: Sequence[Event]) -> list[PairedFault]:
    """Return the faults that these events begin. Both are in real-time order."""
    meanings = _interpret(dict.fromkeys(event.action for event in events))
    faults = []
    active: dict[str, list[PairedFault]] = {}
    for event in events:
        meaning = meanings[event.action]
        if meaning.begins:
            fault = PairedFault(event, is_lasting=meaning.family is not None, stops_nodes=meaning.family == _DOWN)
            faults.append(fault)
            active.setdefault(event.action, []).append(fault)
            continue
        undone = event.action.removeprefix("undo-")
        actions = [undone] if undone in active else [action for action in active if meaning.ends(meanings[action])]
        candidates = [fault for action in actions for fault in active.pop(action)]
        for fault in _select_by_target(event, candidates):
            fault.end = event
        for fault in candidates:
            if fault.end is None:
                active.setdefault(fault.begin.action, []).append(fault)
    return faults


def _select_by_target(end: Event, faults: list[PairedFault]) -> list[PairedFault]:
    """Return those of the faults that `end` is about, which is all of them unless its value identifies some."""
    if end.action.startswith("undo-") and isinstance(end.value, str | tuple):
        for fault in faults:
            is_alike = all(fault.begin.extra.get(name) == end.extra.get(name) for name in ("messages", "one_way"))
            if fault.begin.value == end.value and is_alike:
                return [fault]
    nodes = _listed_nodes(end)
    if not any(nodes & _listed_nodes(fault.begin) for fault in faults):
        return faults
    return [fault for fault in faults if not _listed_nodes(fault.begin) or nodes & _listed_nodes(fault.begin)]


def _listed_nodes(event: Event) -> set[str]:
    return {each for each in event.value if isinstance(each, str)} if isinstance(event.value, tuple) else set()


def _interpret(actions: Collection[str]) -> dict[str, _Meaning]:
    """Return the meaning of each action of a history, which can depend on the others and on their order."""
    killed = {_subject(words) for words in map(words_of, actions) if "kill" in words or "crash" in words}
    if _is_start_a_fault(actions):
        killed.discard("")
    meanings = {}
    for action in actions:
        words = words_of(action)
        family, begins = _classify(words, killed)
        if not begins and f"undo-{action}" in actions:  # such as `delivery-after-restart`
            family, begins = None, True
        meanings[action] = _Meaning(words, family, begins)
    return meanings


def _is_start_a_fault(actions: Collection[str]) -> bool:
    """Return whether a bare `start` begins what `stop` ends, instead of restarting killed and stopped nodes."""
    if "stop" not in actions:
        return False
    first = next(action for action in actions if action in {"start", "stop", "kill", "crash"})
    return first == "start" or "restart" in actions


def _subject(words: Collection[str]) -> str:
    """Return what an action is about, without its verbs."""
    return "-".join(word for word in words if word not in _VERBS)


def _classify(words: list[str], killed: Collection[str]) -> tuple[str | None, bool]:
    """Return the family of an action, and whether it begins a fault. `killed` holds the subjects of the history's kills."""
    family, subject = next((_FAMILIES[word] for word in words if word in _FAMILIES), None), _subject(words)
    starts, stops = not _STARTS.isdisjoint(words), not _STOPS.isdisjoint(words)
    ended = next((_ENDS[word] for word in words if word in _ENDS), None)
    if family is not None:
        return family, not stops and ended is None
    if ended is not None:
        return ended, False
    if not starts and not stops:
        return None, True
    is_about_nodes = subject in killed or not _PROCESSES.isdisjoint(words)
    if is_about_nodes and "restore" not in words:  # restoring a backup starts no node
        return _DOWN, "stop" in words and "undo" not in words and bool(subject)
    return (_PARTITION if subject == "network" else subject), starts and "undo" not in words
