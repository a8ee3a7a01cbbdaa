"""Which states of a protocol logs came through, and the nearest one that they never did.

Terms and logs grow without end, so that nearly every state of a long run is new. States count as one where their `outline` is the same.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Hashable, Iterable
from dataclasses import replace
from functools import lru_cache
from itertools import chain
from typing import Any, Final

import msgspec

from ...specs.protocols.rules import rules_of
from ...specs.protocols.values import told
from ..exploration import explore
from .mapping import Event, LogMap, opened
from .runs import runs_in
from .validate import begun, validate, witness

NEAR: Final = 5_000
"""So many states are near the first one."""

_told: Final = lru_cache(maxsize=1 << 12)(told)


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


def came_through(mapping: LogMap, events: Iterable[Event]) -> frozenset[str]:
    """The outlines of the states of a log, as far as it can be followed; as text, which is the same in every process."""
    logs = [run[""] for run in runs_in(mapping, {"": events}).values()] if hasattr(mapping, "run_of") else [events]
    found = set()
    for log in logs:
        followed = validate(*opened(mapping, log))
        outline = _outline_of(followed.mapping.protocol)
        (state,) = begun(followed.mapping).states
        found.add(outline(state))
        for step in chain.from_iterable(witness(next(iter(followed.states.values())))):
            state = followed.taken(state, (step,))
            found.add(outline(state))
    return frozenset(map(_told, found))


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
