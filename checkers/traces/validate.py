"""Follows a log with all states that the protocol may be in; there are several where the log does not tell everything.

An event leads from each of them to those that its steps come to, and that show what it shows. Where there is none, steps that nobody
logs are tried first, as few as possible. The log is rejected where nothing leads on.
"""

from __future__ import annotations

import gc
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import Any, Final, TypeAlias

from msgspec import Struct, structs

from ...specs.protocols.rules import Rules, SpecStep, rules_of
from .growing import grown_from
from .mapping import Event, LogMap, Way

SILENT_MAX: Final = 12
"""No more steps that nobody logged are tried in a row."""

STATES_MAX: Final = 5_000
"""Where more states are possible at a time, a log says too little."""

Trail: TypeAlias = "tuple[Trail, tuple[SpecStep, ...]] | None"
"""The steps of the last event, those before it that nobody logged included, behind the trail of all earlier events."""

_Layer: TypeAlias = "dict[Any, tuple[Trail, tuple[SpecStep, ...]]]"
"""States between two events: the trail up to the first, and what was done since then."""

_Found: TypeAlias = "dict[Any, tuple[Trail, list[str]]]"
"""States after an event: the trail that leads there, and the fields of the event that were compared."""


@dataclass(frozen=True, kw_only=True)
class End:
    """Why a log was followed no further.

    Attributes:
        event: as it was logged.
        broken: the invariant that fails after it, whatever happened; "" where nothing can have happened.
        doubt: why nobody knows; "" where the log is rejected.
    """

    event: Event
    broken: str = ""
    doubt: str = ""


@dataclass
class Validator:
    """A log that is being followed.

    Attributes:
        states: those that the protocol may be in, each with a trail that leads there.
        events: how many were followed.
        states_most: how many states were possible at a time.
        compared: how often each field of the log was as the protocol says.
        end: why it went no further.
    """

    mapping: LogMap
    rules: Rules
    states: Mapping[Any, Trail]
    events: int = 0
    states_most: int = 1
    compared: Counter[str] = field(default_factory=Counter)
    end: End | None = None

    def __post_init__(self) -> None:
        self._rules = {action.name: action.rule for action in self.rules.actions}
        self._silent = getattr(self.mapping, "silent", _nothing)

    def fork(self) -> Validator:
        """The same place in the log, to go on from in another way."""
        return replace(self, compared=Counter(self.compared))

    def follow(self, event: Event) -> bool:
        """Take one more event; answers whether it can have happened."""
        layer: _Layer = {state: (trail, ()) for state, trail in self.states.items()}
        known = set(layer)
        for _ in range(SILENT_MAX + 1):
            if found := self._after(event, layer):
                return self._enter(event, found)
            layer = {state: way for state, way in self._silently(event, layer) if state not in known}
            known.update(layer)
            if not layer:
                return self._stop(event)
        return self._stop(event, doubt=f"more than {SILENT_MAX} steps that nobody logged may have been taken in a row")

    def taken(self, state: Any, steps: Iterable[SpecStep]) -> Any:
        """The state that steps lead to; None where one of them is not possible."""
        for each in steps:
            state = self._rules[each.action](state, *each.chosen)
            if state is None:
                return None
        return state

    def _after(self, event: Event, layer: _Layer) -> _Found:
        found: _Found = {}
        for state, (trail, done) in layer.items():
            for way in self.mapping.steps(event, state):
                steps = steps_of(way)
                after = self.taken(state, steps)
                if after is not None and (fields := self._agreeing(event, after)) is not None:
                    found[after] = (trail, done + steps), fields
        return found

    def _agreeing(self, event: Event, state: Any) -> list[str] | None:
        """The fields of the event that the protocol speaks of; None where one is not as it says in this state."""
        fields = []
        for name, value in self.mapping.shown(event, state).items():
            if name in event:
                if event[name] != value:
                    return None
                fields.append(name)
        return fields

    def _silently(self, event: Event, layer: _Layer) -> Iterator[tuple[Any, tuple[Trail, tuple[SpecStep, ...]]]]:
        for state, (trail, done) in layer.items():
            for each in self._silent(event, state):
                after = self.taken(state, (each,))
                if after is not None:
                    yield after, (trail, (*done, each))

    def _enter(self, event: Event, found: _Found) -> bool:
        """Go on from these states, but for those in which an invariant fails."""
        right = {state: trail for state, (trail, _) in found.items() if not self._broken_in(state)}
        if not right:
            return self._stop(event, broken=self._broken_in(next(iter(found))))
        if len(right) > STATES_MAX:
            return self._stop(event, doubt=f"the protocol may be in more than {STATES_MAX:,} states; log more")
        self.events += 1
        self.states, self.states_most = right, max(self.states_most, len(right))
        for name in found[next(iter(right))][1]:
            self.compared[name] += 1
        return True

    def _broken_in(self, state: Any) -> str:
        if self.events and state in self.states:  # it was asked after the event before
            return ""
        for name, holds in self.rules.invariants.items():
            if not holds(state):
                return name
        return ""

    def _stop(self, event: Event, **why: str) -> bool:
        self.end = End(event=event, **why)
        return False


def begun(mapping: LogMap) -> Validator:
    """Before the first event of a log."""
    rules = rules_of(mapping.protocol)
    first, messages = rules.initial, getattr(rules.initial, "messages", None)
    if isinstance(first, Struct) and isinstance(messages, frozenset):  # there will be many
        first = structs.replace(first, messages=grown_from(messages))
    return Validator(mapping, rules, {first: None})


def validate(mapping: LogMap, events: Iterable[Event]) -> Validator:
    """Follow a log to its end, or to where it can be followed no further.

    No garbage is looked for meanwhile: each search would go through the whole trail, which only grows.
    """
    validator, was_collecting = begun(mapping), gc.isenabled()
    gc.disable()
    try:
        for event in events:
            if not validator.follow(event):
                break
    finally:
        if was_collecting:
            gc.enable()
    return validator


def steps_of(way: Way) -> tuple[SpecStep, ...]:
    """The steps that are meant: one, or several."""
    return (way,) if isinstance(way, SpecStep) else tuple(way)


def witness(trail: Trail) -> tuple[tuple[SpecStep, ...], ...]:
    """For each event, the steps that led to it."""
    found = []
    while trail is not None:
        trail, steps = trail
        found.append(steps)
    return tuple(reversed(found))


def proves(mapping: LogMap, events: Iterable[Event], steps: Iterable[Iterable[SpecStep]]) -> bool:
    """Whether a log is a behaviour because of these steps for each of its events: taken one by one, without any search."""
    protocol, state = mapping.protocol, mapping.protocol.initial()
    for event, ways in zip(events, steps, strict=True):
        for each in ways:
            state = getattr(protocol, each.action)(state, *each.chosen)
            if state is None:
                return False
        if any(event.get(name, value) != value for name, value in mapping.shown(event, state).items()):
            return False
    return True


def _nothing(_event: Event, _state: Any) -> tuple[SpecStep, ...]:
    return ()
