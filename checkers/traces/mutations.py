"""Mutation testing of a log, which measures how tightly trace validation constrains it.

Each mutation changes the log in one place, and validation should reject the result. Mutations that lead to the same set
of states, such as swapping two independent events, are skipped. An undetected mutation either is another valid behavior
or shows that the log records too little.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from random import Random
from typing import NamedTuple

from .mapping import Event, TraceMapping
from .validate import Validator, new_validator


class LogMutation(NamedTuple):
    """A mutation: its description, the original events, and their replacement."""

    description: str
    before: Sequence[Event]
    after: Sequence[Event]


@dataclass(frozen=True)
class MutationResult:
    """The result of mutation testing.

    Attributes:
        noticed: The number of mutations that validation rejected.
        missed: The descriptions of the other mutations.
    """

    noticed: int
    missed: tuple[str, ...]


def run_mutations(mapping: TraceMapping, events: Sequence[Event], *, count: int, seed: int = 0) -> MutationResult:
    """Mutate a valid log at `count` random positions, or at all positions if there are fewer."""
    rng = Random(seed)  # noqa: S311  # not used for security
    positions = set(rng.sample(range(len(events)), min(count, len(events))))
    validator = new_validator(mapping)
    noticed, missed = 0, []
    for position, event in enumerate(events):
        mutations = list(_mutations(validator, events, position)) if position in positions else []
        if mutations:
            mutation = rng.choice(mutations)
            if _is_detected(validator, mutation, events[position + len(mutation.before) :]):
                noticed += 1
            else:
                missed.append(mutation.description)
        validator.follow(event)
    return MutationResult(noticed, tuple(missed))


def _is_detected(validator: Validator, mutation: LogMutation, rest: Sequence[Event]) -> bool:
    return not all(map(validator.fork().follow, [*mutation.after, *rest]))


def _mutations(validator: Validator, events: Sequence[Event], position: int) -> Iterator[LogMutation]:
    """Return the mutations at `position` that change the set of possible states, possibly to the empty set."""
    event, number = events[position], position + 1
    candidates = [LogMutation(f"event {number:,} duplicated", [event], [event, event])]
    if position + 1 < len(events):  # a prefix of a valid log is also valid
        both = [event, events[position + 1]]
        candidates.append(LogMutation(f"event {number:,} removed", [event], []))
        candidates.append(LogMutation(f"events {number:,} and {number + 1:,} swapped", both, both[::-1]))
    expected = validator.expected_fields(event, next(iter(validator.states)))
    candidates += [
        LogMutation(f"{name} of event {number:,} incremented", [event], [{**event, name: event[name] + 1}])
        for name in expected
        if type(event.get(name)) is int
    ]
    return (
        mutation
        for mutation in candidates
        if _states_after(validator, mutation.before) != _states_after(validator, mutation.after)
    )


def _states_after(validator: Validator, events: Sequence[Event]) -> set[object]:
    """Return the possible states after `events`, or an empty set if they are rejected."""
    fork = validator.fork()
    return set(fork.states) if all(map(fork.follow, events)) else set()
