"""How much a log tells: it is changed in one place at a time, and that should be noticed.

A change after which the protocol may be in the same states as before is none: two events that have nothing to do with each other may come in
either order. Another one that is not noticed makes another behaviour, or the log does not tell what it should.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from random import Random
from typing import NamedTuple

from .mapping import Event, LogMap
from .validate import Validator, begun


class LogMutation(NamedTuple):
    """Some events of a log, in words, and what stands in their place."""

    what: str
    before: Sequence[Event]
    after: Sequence[Event]


@dataclass(frozen=True)
class Power:
    """What came of changing a log.

    Attributes:
        noticed: after how many changes it was no behaviour.
        missed: the others, in words.
    """

    noticed: int
    missed: tuple[str, ...]


def power(mapping: LogMap, events: Sequence[Event], *, count: int, seed: int = 0) -> Power:
    """Change a log that is a behaviour in so many places, or in all of them if there are fewer."""
    rng = Random(seed)  # noqa: S311  # no secret
    places = set(rng.sample(range(len(events)), min(count, len(events))))
    validator = begun(mapping)
    noticed, missed = 0, []
    for place, event in enumerate(events):
        changes = list(_changes(validator, events, place)) if place in places else []
        if changes:
            change = rng.choice(changes)
            if _is_noticed(validator, change, events[place + len(change.before) :]):
                noticed += 1
            else:
                missed.append(change.what)
        validator.follow(event)
    return Power(noticed, tuple(missed))


def _is_noticed(validator: Validator, change: LogMutation, rest: Sequence[Event]) -> bool:
    return not all(map(validator.fork().follow, [*change.after, *rest]))


def _changes(validator: Validator, events: Sequence[Event], place: int) -> Iterator[LogMutation]:
    """What can be changed at an event so that it makes a difference, if only that it is no behaviour any more."""
    event, number = events[place], place + 1
    found = [LogMutation(f"event {number:,} twice", [event], [event, event])]
    if place + 1 < len(events):  # a log without its end is a behaviour, too
        both = [event, events[place + 1]]
        found.append(LogMutation(f"event {number:,} left out", [event], []))
        found.append(LogMutation(f"events {number:,} and {number + 1:,} in the other order", both, both[::-1]))
    shown = validator.mapping.shown(event, next(iter(validator.states)))
    found += [
        LogMutation(f"{name} of event {number:,} one higher", [event], [{**event, name: event[name] + 1}])
        for name in shown
        if type(event.get(name)) is int
    ]
    return (change for change in found if _leads_to(validator, change.before) != _leads_to(validator, change.after))


def _leads_to(validator: Validator, events: Sequence[Event]) -> set[object]:
    """The states that the protocol may be in after these events; none where they cannot happen."""
    fork = validator.fork()
    return set(fork.states) if all(map(fork.follow, events)) else set()
