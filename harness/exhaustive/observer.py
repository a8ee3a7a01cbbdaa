"""Observers: checkers that follow a schedule step by step.

Their state is part of the search state, so schedules that they distinguish are never merged.
"""

from __future__ import annotations

from typing import Final, NamedTuple, Protocol

from ...histories.errors import occasion_of
from ..campaigns.checking import raise_checker_error
from ..simulator.kernel import locate_error
from .actor import Observation

UNTIMED_ADVICE: Final = "if it needs times or a complete run, which a schedule lacks, use `upheld run`"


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


def describe_checker_error(error: Exception, claim: str) -> str:
    """Return the reason for an undecided verdict after the checker of `claim` raised `error`.

    A checker may require a timed run, so its exception need not be a mistake. One during trace validation is raised,
    as it is in a simulated run.
    """
    if occasion_of(error):
        raise_checker_error(error, f"the checker of {claim}")
    return f"its checker raised {type(error).__name__}: {error} ({locate_error(error)}); {UNTIMED_ADVICE}"


class RestartSearch(Exception):
    """Raised to restart the search after an observer merged states that its checker turns out to distinguish."""
