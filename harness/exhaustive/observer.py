"""Observers: checkers that follow a schedule step by step.

Their state is part of the search state, so schedules that they distinguish are never merged.
"""

from __future__ import annotations

from typing import NamedTuple, Protocol

from ..simulator.kernel import locate_error
from .actor import Observation


class Halt(NamedTuple):
    """The end of checking for a schedule: undecided for the given reason, or refuted if the reason is empty."""

    undecided_reason: str = ""


class Observer(Protocol):
    """A checker that follows schedules step by step. Its states are numbers, starting at 0."""

    def is_relevant(self, observation: Observation, /) -> bool:
        """Return whether this observation can affect the observer in any state."""
        ...

    def advance(self, state: int, observations: tuple[Observation, ...], /) -> int | Halt:
        """Return the state after the relevant observations of one step."""
        ...


def describe_checker_error(error: Exception) -> str:
    """Return the reason for an undecided verdict after a checker raised `error`."""
    return f"its checker raised {type(error).__name__}: {error} ({locate_error(error)})"


class RestartSearch(Exception):
    """Raised to restart the search after an observer merged states that its checker turns out to distinguish."""
