"""The result of an exhaustive search or a random simulation."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final, Literal, TypeAlias

from ...histories.truth import require_upheld
from ...specs.protocols.rules import Rules
from .run import Behavior

__all__ = ["DEADLOCK", "DEADLOCK_DESCRIPTION", "DeadlockMode", "ExplorationResult", "deadlock_mode"]

DEADLOCK: Final = "deadlock"
"""The value of `ExplorationResult.broken` for a deadlock."""

DEADLOCK_DESCRIPTION: Final = "no action is enabled"
"""The description of an exported run to a deadlock."""

DeadlockMode: TypeAlias = Literal["refute", "report", "allow"]


def deadlock_mode(rules: Rules, *, deadlock: bool | None) -> DeadlockMode:
    """Return what a deadlock means, given the user's choice. Without one, it refutes if the protocol has final states."""
    if deadlock is None:
        return "report" if rules.is_final is None else "refute"
    return "refute" if deadlock else "allow"


@dataclass(frozen=True, kw_only=True)
class ExplorationResult:
    """The result of `explore` or `simulate`.

    Attributes:
        states: The number of distinct states found within the bounds. A simulation counts every visit.
        generated: The number of steps taken, including those that leave the bounds, plus the initial states.
        depth: The number of states in the longest of the shortest runs, or in the longest run of a simulation.
        fired: The number of steps taken, by action.
        broken: The name of the violated invariant, `DEADLOCK`, or "" if there is no counterexample.
        run: The counterexample, or None. That of an exhaustive search is a shortest one.
        cut_short: The reason why the search stopped early, or "" if it did not.
        stuttering: The actions that fired, but never changed the state.
        cut_off: The number of steps that led to a state outside the bounds.
        deadlock_mode: Whether a deadlock refutes, is only reported, or is allowed.
        deadlocks: The number of states found that are not final and have no enabled step.
        deadlock_run: A run to the first of them, or None.
        runs: The number of runs of a simulation, or None for an exhaustive search.
        has_invariants: Whether the protocol has an invariant to check.
    """

    states: int
    generated: int
    depth: int
    fired: Mapping[str, int]
    broken: str = ""
    run: Behavior | None = None
    cut_short: str = ""
    stuttering: tuple[str, ...] = ()
    cut_off: int = 0
    deadlock_mode: DeadlockMode = "report"
    deadlocks: int = 0
    deadlock_run: Behavior | None = None
    runs: int | None = None
    has_invariants: bool = True

    @property
    def is_vacuous(self) -> bool:
        """Whether there was nothing to check, or no action was enabled."""
        has_property = self.has_invariants or self.deadlock_mode == "refute"
        return not (has_property and any(self.fired.values()))

    def __bool__(self) -> bool:
        __tracebackhide__ = True
        if self.run is not None:
            return require_upheld(
                "refuted", "a deadlock is reachable" if self.broken == DEADLOCK else f"{self.broken} is violated"
            )
        if self.cut_short or self.runs is not None:
            return require_upheld("undecided", self.cut_short or "a simulation does not visit all states")
        return not self.is_vacuous or require_upheld("undecided", "there is no invariant, or no action was enabled")

    @property
    def never_fired(self) -> list[str]:
        """The actions that were never enabled."""
        return [name for name, steps in self.fired.items() if not steps]

    @property
    def is_deadlocked(self) -> bool:
        """Whether the counterexample is a deadlock."""
        return self.run is not None and self.run is self.deadlock_run
