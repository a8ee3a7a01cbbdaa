"""Trace validation by tracking the set of states that the protocol may be in.

An event leads from each state to the results of its steps that agree with the event's fields. If there are none,
unlogged steps are inserted breadth first, as few as possible. That can miss a run, so a rejection is final only if the
mapping has no unlogged steps or the validator is thorough. Otherwise `backtracking` decides.

Cost: linear in the events times the possible states. Beyond `trace-states` of them (`checkers.limits`), `backtracking`
takes over too.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any, Final, TypeAlias

from ...specs.protocols.rules import Rules
from ..limits import search_limit
from .errors import blaming_mapping, mapping_error
from .lines import Event
from .mapping import TraceMapping
from .prepared import PreparedLog
from .relation import Relation, Steps

MATCHES_PER_STATE: Final = 4
"""By this factor an event's matches may exceed `trace-states` before those that violate an invariant are removed."""

Trail: TypeAlias = "tuple[Trail, Steps] | int | None"
"""A linked list: the trail of the earlier events, and the steps of the last event including preceding unlogged steps.

It starts with the index of the initial state, or with None if that is not recorded.
"""

_Matches: TypeAlias = "dict[Any, tuple[Trail, Mapping[str, Any]]]"
"""The states after an event, each with its trail and its expected fields."""


@dataclass(frozen=True, kw_only=True)
class StopReason:
    """The reason why validation stopped.

    Attributes:
        event: The event at which it stopped.
        broken: The invariant that is violated after every interpretation of the event, or "".
        undecided_reason: The reason why the result is undecided, or "" if the log is rejected.
        limit: The name of the limit that was reached, or "".
    """

    event: Event
    broken: str = ""
    undecided_reason: str = ""
    limit: str = ""


@dataclass
class Validator:
    """The state of validation after a prefix of a log.

    Attributes:
        states: The states that the protocol may be in, each with a trail that leads to it.
        is_thorough: Whether unlogged steps are also inserted before an event that matches without them.
        has_all_states: False if a depth-first search chose `states`, so that others may be possible.
        log: The origin of the events, if they are those of one log in order.
        events: The number of events accepted.
        peak_states: The largest number of states that were possible at once.
        compared: How often each field was compared and matched.
        expected: The names of all fields that the mapping expected. Forks share it.
        logged: The names of all fields that the events had. Forks share it.
        uncompared: The events before the first comparison of a field, as a linked list like a trail.
        stop_reason: The reason why validation stopped, or None.
    """

    relation: Relation
    states: Mapping[Any, Trail]
    is_thorough: bool = False
    has_all_states: bool = True
    log: PreparedLog | None = None
    events: int = 0
    peak_states: int = 1
    compared: dict[str, int] = field(default_factory=dict)
    expected: set[str] = field(default_factory=set)
    logged: set[str] = field(default_factory=set)
    uncompared: tuple[Any, Event] | None = None
    stop_reason: StopReason | None = None

    @property
    def mapping(self) -> TraceMapping:
        return self.relation.mapping

    @property
    def rules(self) -> Rules:
        return self.relation.rules

    @property
    def trail(self) -> Trail:
        """A trail of the accepted events."""
        return next(iter(self.states.values()))

    def fork(self) -> Validator:
        """Return a copy that can continue with different events."""
        return replace(self, compared=dict(self.compared))

    def follow(self, event: Event) -> bool:
        """Consume one event, and return whether it was accepted.

        Raises:
            MappingError: The mapping or the protocol failed.
        """
        try:
            matches: _Matches = {}
            for state, trail in self.states.items():
                for after, steps, expected in self.relation.matches(event, state):
                    if not (self.relation.has_skips and after in matches):  # the first trail skips latest
                        matches[after] = (trail, steps), expected
                if len(matches) > 1 and len(matches) > MATCHES_PER_STATE * search_limit("trace-states"):
                    return self._stop_at_limit(event, "trace-states")
            if (self.is_thorough or not matches) and (limit := self._insert_unlogged(event, matches)):
                return self._stop_at_limit(event, limit)
            return self._advance(event, matches)
        except Exception as error:  # noqa: BLE001  # the user's code may raise anything
            raise mapping_error(error, event, self.mapping.steps)  # noqa: B904  # the cause is set

    def record(self, event: Event, expected: Mapping[str, Any]) -> None:
        """Count an accepted event and its fields."""
        self.events += 1
        compared = self.compared
        for name in expected:
            if name in event:
                compared[name] = compared.get(name, 0) + 1
        self.expected.update(expected)
        if type(event) is dict:
            self.logged.update(event)
        if not compared:
            self.uncompared = self.uncompared, event

    def _insert_unlogged(self, event: Event, matches: _Matches) -> str:
        """Add the matches that follow unlogged steps. Return the name of the limit that prevented it, or ""."""
        layer: dict[Any, tuple[Trail, Steps]] = {state: (trail, ()) for state, trail in self.states.items()}
        seen, steps_left = set(layer), search_limit("unlogged-steps")
        states_max = len(seen) + search_limit("unlogged-states")
        while layer and (self.is_thorough or not matches):
            previous, layer = layer, {}
            for state, (trail, unlogged) in previous.items():
                for successor, each in self.relation.after_unlogged(event, state):
                    if successor in seen:
                        continue
                    if not steps_left or len(seen) >= states_max:
                        return "unlogged-states" if steps_left else "unlogged-steps"
                    seen.add(successor)
                    layer[successor] = trail, (*unlogged, each)
                    for after, steps, expected in self.relation.matches(event, successor):
                        matches.setdefault(after, ((trail, (*unlogged, each) + steps), expected))  # noqa: RUF005  # keeps `Skipped`
            steps_left -= 1
        return ""

    def _advance(self, event: Event, matches: _Matches) -> bool:
        """Advance to the states in `matches` that satisfy the invariants."""
        valid, broken = {}, ""
        for state, (trail, _) in matches.items():
            is_checked = self.events and state in self.states
            if is_checked or not (violated := self.relation.violated_invariant(state)):
                valid[state] = trail
            else:
                broken = broken or violated
        if not valid:
            self.stop_reason = StopReason(event=event, broken=broken)
            return False
        if len(valid) > 1:
            if len(valid) > search_limit("trace-states"):
                return self._stop_at_limit(event, "trace-states")
            self.peak_states = max(self.peak_states, len(valid))
        self.states = valid
        self.record(event, matches[next(iter(valid))][1])
        return True

    def _stop_at_limit(self, event: Event, limit: str) -> bool:
        self.stop_reason = StopReason(event=event, undecided_reason=limit_reason(limit), limit=limit)
        return False


def limit_reason(limit: str) -> str:
    """Return the reason of an undecided verdict for the search limit with this name."""
    value = f"{search_limit(limit):,}"
    problem = {
        "unlogged-steps": f"more than {value} consecutive unlogged steps may have been taken;",
        "unlogged-states": f"unlogged steps lead to more than {value} states; yield fewer from unlogged_steps, or",
        "trace-states": f"the protocol may be in more than {value} states; log more, or",
        "interleavings": f"there are more than {value} interleavings of the events; set `independent = True` in the "
        "mapping if no event can disable a concurrent one, or",
    }[limit]
    return f"{problem} raise --limit {limit}=N"


def new_validator(mapping: TraceMapping, *, is_thorough: bool = False) -> Validator:
    """Return a validator at the start of a log, in all initial states."""
    with blaming_mapping():
        relation = Relation(mapping)
        states = {state: index for index, state in enumerate(relation.initial_states)}
    return Validator(relation, states, is_thorough)


def unlink(linked: Any) -> tuple[Any, list[Any]]:
    """Return the start of a linked list of (earlier, last) pairs, and its elements in order."""
    elements = []
    while isinstance(linked, tuple):
        linked, last = linked
        elements.append(last)
    return linked, elements[::-1]


def run_of_trail(validator: Validator) -> tuple[Any, tuple[Steps, ...]]:
    """Return the initial state of a run that explains the accepted events, and the steps of each event."""
    index, steps = unlink(validator.trail)
    return validator.relation.initial_states[index or 0], tuple(steps)


def count_actions(steps: Iterable[Steps]) -> Counter[str]:
    return Counter(step.action for each in steps for step in each)
