"""Specification coverage: the protocol states that logs reached, and the nearest state that they did not reach.

Raft terms and log lengths grow without bound, so almost every state of a long run is new. Coverage therefore counts
*outlines*: the coarse summaries of states that the protocol's `outline` method returns.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator
from dataclasses import replace
from functools import lru_cache
from typing import Any, Final, NamedTuple

import msgspec

from ...specs.protocols.values import format_value
from .mapping import Event, TraceMapping, get_run_of, open_log
from .validate import validate
lazy from ...specs.protocols.rules import canonical_of, rules_of
lazy from ..exploration import explore
lazy from .runs import runs_in
lazy from .validator import run_of_trail

NEAR_STATES_MAX: Final = 5_000
"""The number of states nearest to the initial state that coverage is measured against."""

PLACE: Final = "place in the log"
"""The field that carries an event's original position, since a mapping may merge or skip events."""

_format_outline: Final = lru_cache(maxsize=1 << 12)(format_value)


class Arrival(NamedTuple):
    """The first time that an action led to a state outline in a log.

    Attributes:
        state: The outline as text, which is the same in every process.
        step: The name of the action, or "" for the initial state.
        place: The index of the corresponding event, or None if there is none.
        times: How often this action led to this outline.
    """

    state: str
    step: str
    place: int | None
    times: int


class StatesReached(msgspec.Struct, frozen=True, kw_only=True):
    """The coverage of a protocol, counted in state outlines.

    Attributes:
        protocol: The name of the protocol.
        reached: The number of outlines reached.
        near: The number of outlines near the initial state.
        near_reached: The number of those that were reached.
        nearest: A shortest run to an unreached outline, or None if all near ones were reached.
    """

    protocol: str
    reached: int
    near: int
    near_reached: int
    nearest: tuple[str, ...] | None


def find_arrivals(mapping: TraceMapping, events: Iterable[Event]) -> list[Arrival]:
    """Return the first occurrence of each pair of an action and a state outline, in the valid prefix of a log."""
    numbered = ({**event, PLACE: position} for position, event in enumerate(events))
    logs: list[Iterable[Event]] = [numbered]
    if get_run_of(mapping):
        logs = [parts["trace"] for run, parts in runs_in(mapping, {"trace": numbered}).items() if run is not None]
    first_positions: dict[tuple[Hashable, str], int | None] = {}
    counts: Counter[tuple[Hashable, str]] = Counter()
    for log in logs:
        for outline, step, position in _arrivals(*open_log(mapping, log)):
            first_positions.setdefault((outline, step), position)
            counts[outline, step] += 1
    return [
        Arrival(_format_outline(outline), step, position, counts[outline, step])
        for (outline, step), position in first_positions.items()
    ]


def _arrivals(mapping: TraceMapping, events: Iterable[Event]) -> Iterator[tuple[Hashable, str, int | None]]:
    preprocessed = list(events)
    validator, outline = validate(mapping, preprocessed), _outline_of(mapping.protocol)
    state, witness = run_of_trail(validator)
    yield outline(state), "", None
    for event, steps in zip(preprocessed, witness, strict=False):
        for step in steps:
            state = validator.relation.apply(state, (step,))
            yield outline(state), step.action, event.get(PLACE)


def states_reached(protocol: Any, reached: Collection[str]) -> StatesReached:
    """Compare the outlines in `reached` with those nearest to the protocol's initial state."""
    rules, outline, near = rules_of(protocol), _outline_of(protocol), set[str]()

    def record_outline(state: Any) -> bool:
        near.add(_format_outline(outline(state)))
        return True

    def is_reached(state: Any) -> bool:
        return _format_outline(outline(state)) in reached

    explore(replace(rules, invariants={"noted": record_outline}), states_max=NEAR_STATES_MAX, deadlock=False)
    run = explore(replace(rules, invariants={"reached": is_reached}), states_max=NEAR_STATES_MAX, deadlock=False).run
    return StatesReached(
        protocol=type(protocol).__name__,
        reached=len(reached),
        near=len(near),
        near_reached=len(near.intersection(reached)),
        nearest=None if run is None else tuple(map(str, run.steps)),
    )


def _outline_of(protocol: Any) -> Callable[[Any], Hashable]:
    canonical = canonical_of(protocol) or (lambda state: state)
    outline: Callable[[Any], Hashable] = getattr(protocol, "outline", canonical)
    return outline
