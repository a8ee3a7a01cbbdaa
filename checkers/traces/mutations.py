"""Mutation testing of a log, which measures how tightly trace validation constrains it.

Each mutation changes the log in one place, and validation should reject the result. Mutations that lead to the same set
of states, such as swapping two independent events, are skipped.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, KeysView, Sequence
from contextlib import suppress
from dataclasses import dataclass
from random import Random
from typing import NamedTuple

from .errors import MappingError
from .lines import Event, Place
from .mapping import TraceMapping
from .validate import validate
from .validator import Validator, new_validator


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


def run_mutations(
    mapping: TraceMapping,
    events: Sequence[Event],
    *,
    count: int,
    seed: int = 0,
    place_of: Callable[[int], Place | None] = lambda _: None,
) -> MutationResult:
    """Mutate a valid log at `count` random positions, or at all positions if there are fewer.

    `place_of` returns the file and line of the event with an index.
    """
    rng = Random(seed)  # noqa: S311  # not used for security
    positions = set(rng.sample(range(len(events)), min(count, len(events))))
    validator = new_validator(mapping)
    noticed, missed = 0, {}
    for position, event in enumerate(events):
        mutations = list(_mutations(validator, events, position)) if position in positions else []
        if mutations:
            mutation = rng.choice(mutations)
            if _is_detected(validator, events, position, mutation):
                noticed += 1
            else:
                missed[position] = mutation.description
        if not validator.follow(event):  # only the depth-first search gets past it
            validator = validate(mapping, events[: position + 1])
    places = {position: place_of(position) for position in missed}
    return MutationResult(noticed, tuple(text + f" ({places[at]})" * bool(places[at]) for at, text in missed.items()))


def _is_detected(validator: Validator, events: Sequence[Event], position: int, mutation: LogMutation) -> bool:
    """Return whether the mutated log would not be upheld. `validator` has followed the events before `position`."""
    rest = [*mutation.after, *events[position + len(mutation.before) :]]
    try:
        fork = validator.fork()
        if all(map(fork.follow, rest)):
            return False
        assert fork.stop_reason is not None
        is_final = fork.relation.unlogged_steps is None and fork.has_all_states and not fork.stop_reason.limit
        return is_final or validate(validator.mapping, [*events[:position], *rest]).stop_reason is not None
    except MappingError:
        return True


def _mutations(validator: Validator, events: Sequence[Event], position: int) -> Iterator[LogMutation]:
    """Return the mutations at `position` that change the set of possible states, possibly to the empty set."""
    event, number = events[position], position + 1
    candidates = [LogMutation(f"event {number:,} duplicated", [event], [event, event])]
    if position + 1 < len(events):  # a prefix of a valid log is also valid
        both = [event, events[position + 1]]
        candidates.append(LogMutation(f"event {number:,} removed", [event], []))
        candidates.append(LogMutation(f"events {number:,} and {number + 1:,} swapped", both, both[::-1]))
    states = _states_after(validator, [event])
    expected = validator.relation.expected_fields(event, next(iter(states))) if states else {}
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


def _states_after(validator: Validator, events: Sequence[Event]) -> KeysView[object]:
    """Return the possible states after `events`, which are none if they are rejected or the mapping fails on them."""
    fork = validator.fork()
    with suppress(MappingError):
        if all(map(fork.follow, events)):
            return fork.states.keys()
    return {}.keys()
