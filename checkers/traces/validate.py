"""Trace validation by tracking the set of states that the protocol may be in.

An event leads from each state to the results of its steps that agree with the event's fields. If there are none,
unlogged steps are inserted breadth first, as few as possible. The log is rejected when no state remains.

Cost: linear in the events times the possible states, of which there are at most `trace-states` (`checkers.limits`).
"""

from __future__ import annotations

import gc
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import Any, TypeAlias

from msgspec import Struct, structs

from ...specs.protocols.rules import Rules, SpecStep, rules_of
from ..limits import search_limit
from .growing_set import growing_set_of
from .mapping import (
    Event,
    ExpectedFields,
    Interpretation,
    TraceMapping,
    UnloggedSteps,
    get_expected_fields,
    get_unlogged_steps,
)

Trail: TypeAlias = "tuple[Trail, tuple[SpecStep, ...]] | None"
"""A linked list: the trail of the earlier events, and the steps of the last event including preceding unlogged steps."""

_Layer: TypeAlias = "dict[Any, tuple[Trail, tuple[SpecStep, ...]]]"
"""The states between two events, each with its trail up to the first event and the unlogged steps since then."""

_Matches: TypeAlias = "dict[Any, tuple[Trail, list[str]]]"
"""The states after an event, each with its trail and the names of the fields that were compared."""


@dataclass(frozen=True, kw_only=True)
class StopReason:
    """The reason why validation stopped.

    Attributes:
        event: The event at which it stopped.
        broken: The invariant that is violated after every interpretation of the event, or "".
        undecided_reason: The reason why the result is undecided, or "" if the log is rejected.
    """

    event: Event
    broken: str = ""
    undecided_reason: str = ""


@dataclass
class Validator:
    """The state of validation after a prefix of a log.

    Attributes:
        expected_fields: The mapping's method of that name.
        unlogged_steps: The mapping's method of that name.
        states: The states that the protocol may be in, each with a trail that leads to it.
        events: The number of events accepted.
        peak_states: The largest number of states that were possible at once.
        compared: How often each field was compared and matched.
        stop_reason: The reason why validation stopped, or None.
    """

    mapping: TraceMapping
    rules: Rules
    expected_fields: ExpectedFields
    unlogged_steps: UnloggedSteps
    states: Mapping[Any, Trail]
    events: int = 0
    peak_states: int = 1
    compared: Counter[str] = field(default_factory=Counter)
    stop_reason: StopReason | None = None

    def __post_init__(self) -> None:
        self._rules = {action.name: action.rule for action in self.rules.actions}

    def fork(self) -> Validator:
        """Return a copy that can continue with different events."""
        return replace(self, compared=Counter(self.compared))

    def follow(self, event: Event) -> bool:
        """Consume one event, and return whether it was accepted."""
        layer: _Layer = {state: (trail, ()) for state, trail in self.states.items()}
        seen = set(layer)
        steps_max = search_limit("unlogged-steps")
        for _ in range(steps_max + 1):
            if matches := self._match_event(event, layer):
                return self._advance(event, matches)
            layer = {state: entry for state, entry in self._after_unlogged(event, layer) if state not in seen}
            seen.update(layer)
            if not layer:
                return self._stop(event)
        reason = f"more than {steps_max} consecutive unlogged steps may have been taken; raise --limit unlogged-steps=N"
        return self._stop(event, undecided_reason=reason)

    def apply_steps(self, state: Any, steps: Iterable[SpecStep]) -> Any:
        """Return the state after `steps`, or None if one of them is not enabled."""
        for each in steps:
            state = self._rules[each.action](state, *each.chosen)
            if state is None:
                return None
        return state

    def _match_event(self, event: Event, layer: _Layer) -> _Matches:
        matches: _Matches = {}
        for state, (trail, unlogged) in layer.items():
            for interpretation in self.mapping.steps(event, state):
                steps = steps_of(interpretation)
                after = self.apply_steps(state, steps)
                if after is not None and (fields := self._matching_fields(event, after)) is not None:
                    matches[after] = (trail, unlogged + steps), fields
        return matches

    def _matching_fields(self, event: Event, state: Any) -> list[str] | None:
        """Return the names of the compared fields, or None if one does not match `state`."""
        fields = []
        for name, value in self.expected_fields(event, state).items():
            if name in event:
                if event[name] != value:
                    return None
                fields.append(name)
        return fields

    def _after_unlogged(self, event: Event, layer: _Layer) -> Iterator[tuple[Any, tuple[Trail, tuple[SpecStep, ...]]]]:
        for state, (trail, unlogged) in layer.items():
            for each in self.unlogged_steps(event, state):
                after = self.apply_steps(state, (each,))
                if after is not None:
                    yield after, (trail, (*unlogged, each))

    def _advance(self, event: Event, matches: _Matches) -> bool:
        """Advance to the states in `matches` that satisfy the invariants."""
        valid = {state: trail for state, (trail, _) in matches.items() if not self._violated_invariant(state)}
        if not valid:
            return self._stop(event, broken=self._violated_invariant(next(iter(matches))))
        if len(valid) > (states_max := search_limit("trace-states")):
            reason = (
                f"the protocol may be in more than {states_max:,} states; log more, or raise --limit trace-states=N"
            )
            return self._stop(event, undecided_reason=reason)
        self.events += 1
        self.states, self.peak_states = valid, max(self.peak_states, len(valid))
        for name in matches[next(iter(valid))][1]:
            self.compared[name] += 1
        return True

    def _violated_invariant(self, state: Any) -> str:
        if self.events and state in self.states:  # already checked after the previous event
            return ""
        for name, holds in self.rules.invariants.items():
            if not holds(state):
                return name
        return ""

    def _stop(self, event: Event, *, broken: str = "", undecided_reason: str = "") -> bool:
        self.stop_reason = StopReason(event=event, broken=broken, undecided_reason=undecided_reason)
        return False


def new_validator(mapping: TraceMapping) -> Validator:
    """Return a validator at the start of a log."""
    rules = rules_of(mapping.protocol)
    first, messages = rules.initial, getattr(rules.initial, "messages", None)
    if isinstance(first, Struct) and isinstance(messages, frozenset):  # the set of messages will grow large
        first = structs.replace(first, messages=growing_set_of(messages))
    return Validator(mapping, rules, get_expected_fields(mapping), get_unlogged_steps(mapping), {first: None})


def validate(mapping: TraceMapping, events: Iterable[Event]) -> Validator:
    """Validate events until the log ends or one is rejected.

    Garbage collection is disabled meanwhile, because each collection would traverse the ever-growing trail.
    """
    validator, was_collecting = new_validator(mapping), gc.isenabled()
    gc.disable()
    try:
        for event in events:
            if not validator.follow(event):
                break
    finally:
        if was_collecting:
            gc.enable()
    return validator


def steps_of(interpretation: Interpretation) -> tuple[SpecStep, ...]:
    return (interpretation,) if isinstance(interpretation, SpecStep) else tuple(interpretation)


def witness(trail: Trail) -> tuple[tuple[SpecStep, ...], ...]:
    """Return the steps of each event in a trail."""
    per_event = []
    while trail is not None:
        trail, steps = trail
        per_event.append(steps)
    return tuple(reversed(per_event))


def verify_witness(mapping: TraceMapping, events: Iterable[Event], steps: Iterable[Iterable[SpecStep]]) -> bool:
    """Verify a witness without a search: replay the steps of each event and compare its fields."""
    protocol, state = mapping.protocol, mapping.protocol.initial()
    expected_fields = get_expected_fields(mapping)
    for event, event_steps in zip(events, steps, strict=True):
        for each in event_steps:
            state = getattr(protocol, each.action)(state, *each.chosen)
            if state is None:
                return False
        if any(event.get(name, value) != value for name, value in expected_fields(event, state).items()):
            return False
    return True
