"""Validation of one log, and the check of a witness."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from ..garbage import collector_paused
from .lines import Event
from .mapping import TraceMapping
lazy from ...specs.protocols.rules import SpecStep, rules_of
lazy from .backtracking import search_with_backtracking
lazy from .errors import MappingError
lazy from .fields import agrees
lazy from .orders import LineOrder
lazy from .prepared import Entry, as_prepared
lazy from .progress import Progress
lazy from .validator import StopReason, Validator, new_validator

__all__ = ["Validator", "new_validator", "try_entry", "validate", "verify_witness"]


def validate(mapping: TraceMapping, events: Iterable[Event], progress: Progress | None = None) -> Validator:
    """Validate events until the log ends or one is rejected.

    Raises:
        UsageError: The mapping or the protocol failed. The message has the file and line if `events` come from `open_log`.
    """
    validator, log, progress = new_validator(mapping), as_prepared(events), progress or Progress()
    validator.log = log
    start, has_unlogged = validator.fork(), validator.relation.unlogged_steps is not None
    kept: list[Event] = []
    with collector_paused():
        for position, event in enumerate(log):
            progress.reach(position, (event, log, position))
            if has_unlogged:
                kept.append(event)
            try:
                if not validator.follow(event):
                    break
            except MappingError as error:
                error.at(log.place(position, event) or f"event {position + 1:,}")
                raise
        stop = validator.stop_reason
        if stop is None or not (has_unlogged or stop.limit):
            return validator
        if has_unlogged:
            return _reconsider(start, validator, LineOrder(log, kept), progress)
        return _reconsider(validator, validator, LineOrder(log, [stop.event], validator.events), progress)


def _reconsider(start: Validator, stopped: Validator, order: LineOrder, progress: Progress) -> Validator:
    """Decide a log in which the validator `stopped`, by a depth-first search from `start`."""
    assert stopped.stop_reason is not None
    found = search_with_backtracking(start, order, progress, is_late=stopped.stop_reason.limit == "unlogged-states")
    if found.validator.events < stopped.events:
        validator, stop = stopped, stopped.stop_reason
    else:
        validator = found.validator
        validator.peak_states = stopped.peak_states
        if not (candidates := order.candidates(found.positions)):
            return validator
        entry = candidates[0][0]
        rejected = None if found.undecided_reason else try_entry(validator, entry).stop_reason
        stop = rejected or StopReason(event=entry.event)
    validator.stop_reason = StopReason(event=stop.event, broken=stop.broken, undecided_reason=found.undecided_reason)
    return validator


def try_entry(validator: Validator, entry: Entry) -> Validator:
    """Return a copy of `validator` that has accepted or rejected one more event."""
    fork = validator.fork()
    try:
        fork.follow(entry.event)
    except MappingError as error:
        error.at(entry.place())
        raise
    return fork


def verify_witness(mapping: TraceMapping, events: Iterable[Event], steps: Iterable[Iterable[SpecStep]]) -> bool:
    """Verify a witness without a search: replay the steps of each event from some initial state, and compare its fields."""
    protocol = mapping.protocol
    expected_fields = mapping.expected_fields
    states: list[Any] = list(rules_of(protocol).initial_states)
    for event, event_steps in zip(events, steps, strict=True):
        for each in event_steps:
            successors = (getattr(protocol, each.action)(state, *each.chosen) for state in states)
            states = [state for state in successors if state is not None]
        states = [
            state
            for state in states
            if all(agrees(event.get(name, value), value) for name, value in expected_fields(event, state).items())
        ]
        if not states:
            return False
    return True
