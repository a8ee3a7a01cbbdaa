"""A checker as an automaton. What it remembers is part of each state, so no schedules are merged that it could tell apart."""

from __future__ import annotations

from typing import NamedTuple, Protocol

from ..simulator.kernel import place_of
from .actor import Observation


class Halt(NamedTuple):
    """A checker follows a schedule no further: it has this doubt, or, without one, it is refuted."""

    doubt: str = ""


class Observer(Protocol):
    """Follows schedules; its states are numbers, and it begins in 0."""

    def heeds(self, seen: Observation, /) -> bool:
        """Whether this can mean anything to it, in any state."""
        ...

    def after(self, state: int, seen: tuple[Observation, ...], /) -> int | Halt:
        """Its state after what it heeds of one step."""
        ...


def failure_of_checker(error: Exception) -> str:
    """Why nobody knows, where a checker has raised this."""
    return f"its checker raised {type(error).__name__}: {error} ({place_of(error)})"


class StartOver(Exception):
    """An observer has merged states that its checker can tell apart after all, and will do so no more."""
