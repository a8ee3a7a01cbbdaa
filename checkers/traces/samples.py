"""Samples of how a mapping treats the lines of a log, which `probes` examines after validation."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, NamedTuple

from ...specs.protocols.rules import SpecStep
from .lines import Event


class Shape(NamedTuple):
    """A kind of event: its last action, or "" if it is no step, and the names of its logged and its expected fields."""

    action: str
    logged: tuple[str, ...]
    expected: tuple[str, ...]


class Sample(NamedTuple):
    """An event as it was logged, a state in which it matched, and whether the mapping changed it meanwhile."""

    event: Event
    state: Any
    is_changed: bool


class Skipped(tuple[SpecStep, ...]):  # noqa: SLOT001  # a tuple cannot have slots with values
    """The steps of an event that is taken as no step although the mapping also offered one: only unlogged ones, if any.

    Attributes:
        event: The event.
        action: The last action of the first interpretation that was offered.
    """

    event: Event
    action: str

    def __radd__(self, unlogged: tuple[SpecStep, ...]) -> Skipped:
        return skipped(self.event, self.action, unlogged)


def skipped(event: Event, action: str, unlogged: tuple[SpecStep, ...] = ()) -> Skipped:
    steps = Skipped(unlogged)
    steps.event, steps.action = event, action
    return steps


class Samples:
    """The first, second, fourth, eighth and so on of the matches of each shape."""

    def __init__(self) -> None:
        self._counts: dict[tuple[Any, ...], int] = {}
        self.by_shape: dict[Shape, list[Sample]] = {}

    def add(self, logged: Event, event: Event, state: Any, action: str, expected: Mapping[str, Any]) -> None:
        """Count a match of `event`. `logged` is a copy of it from before the mapping saw it."""
        key = (action, len(logged), *logged, *expected)
        count = self._counts[key] = self._counts.get(key, 0) + 1
        if not count & (count - 1):
            shape = Shape(action, tuple(logged), tuple(expected))
            self.by_shape.setdefault(shape, []).append(Sample(logged, state, logged != event))
