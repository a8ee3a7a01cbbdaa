"""Which states of a protocol logs came through, and the nearest one that they never did.

Terms and logs grow without end, so that nearly every state of a long run is new. States count as one where their `outline` is the same.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator
from dataclasses import replace
from functools import lru_cache
from typing import Any, Final, NamedTuple

import msgspec

from ...specs.protocols.rules import rules_of
from ...specs.protocols.values import told
from ..exploration import explore
from .mapping import Event, LogMap, opened
from .runs import runs_in
from .validate import begun, validate, witness

NEAR: Final = 5_000
"""So many states are near the first one."""

PLACE: Final = "place in the log"
"""A field that events are given here, since a map may join them and leave some out."""

_told: Final = lru_cache(maxsize=1 << 12)(told)


class Arrival(NamedTuple):
    """A log has come to a state.

    Attributes:
        state: its outline, as text, which is the same in every process.
        step: the name of the action that led there; "" for the first state.
        place: of the event that stands for that step, from 0; None where there is none.
        times: how often such a step led to such a state.
    """

    state: str
    step: str
    place: int | None
    times: int


class StatesReached(msgspec.Struct, frozen=True, kw_only=True):
    """How much of a protocol was seen; states are counted by their outlines.

    Attributes:
        protocol: its name.
        reached: how many states.
        near, near_reached: how many are near the first one, and how many of these were reached.
        nearest: the fewest steps to one that was not; None: all that are near were.
    """

    protocol: str
    reached: int
    near: int
    near_reached: int
    nearest: tuple[str, ...] | None


def came_through(mapping: LogMap, events: Iterable[Event]) -> list[Arrival]:
    """The first time that each kind of step led to each kind of state, as far as a log can be followed."""
    placed = ({**event, PLACE: place} for place, event in enumerate(events))
    logs = [run[""] for run in runs_in(mapping, {"": placed}).values()] if hasattr(mapping, "run_of") else [placed]
    found: dict[tuple[Hashable, str], int | None] = {}
    times: Counter[tuple[Hashable, str]] = Counter()
    for log in logs:
        for outline, step, place in _arrivals(*opened(mapping, log)):
            found.setdefault((outline, step), place)
            times[outline, step] += 1
    return [Arrival(_told(outline), step, place, times[outline, step]) for (outline, step), place in found.items()]


def _arrivals(mapping: LogMap, events: Iterable[Event]) -> Iterator[tuple[Hashable, str, int | None]]:
    read = list(events)
    followed, outline = validate(mapping, read), _outline_of(mapping.protocol)
    (state,) = begun(mapping).states
    yield outline(state), "", None
    for event, steps in zip(read, witness(next(iter(followed.states.values()))), strict=False):
        for step in steps:
            state = followed.taken(state, (step,))
            yield outline(state), step.action, event.get(PLACE)


def states_reached(protocol: Any, reached: Collection[str]) -> StatesReached:
    """These outlines, held against those of the states that the fewest steps of a protocol lead to."""
    rules, outline, near = rules_of(protocol), _outline_of(protocol), set[str]()

    def is_noted(state: Any) -> bool:
        near.add(_told(outline(state)))
        return True

    def is_reached(state: Any) -> bool:
        return _told(outline(state)) in reached

    explore(replace(rules, invariants={"noted": is_noted}), states_max=NEAR)
    run = explore(replace(rules, invariants={"reached": is_reached}), states_max=NEAR).run
    return StatesReached(
        protocol=type(protocol).__name__,
        reached=len(reached),
        near=len(near),
        near_reached=len(near.intersection(reached)),
        nearest=None if run is None else tuple(map(str, run.steps)),
    )


def _outline_of(protocol: Any) -> Callable[[Any], Hashable]:
    found: Callable[[Any], Hashable] = getattr(protocol, "outline", getattr(protocol, "unnamed", lambda state: state))
    return found
