"""The counts that a search keeps about actions, bounds and deadlocks."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any, Final

from ...specs.protocols.rules import Rules
from .audit import Auditor

__all__ = ["Tally"]

FIRST_STEPS: Final = 2
SPACING: Final = 3
"""An action's first steps are all audited. After that, the gaps between audited steps grow by this factor."""


@dataclass
class Tally:
    """The counts of a search, or of one worker's part of it.

    Attributes:
        fired: The number of steps taken by each action.
        due: For each action, the value of `fired` from which `note_step` must be called.
        changing: The indices of the actions that have changed a state.
        cut_off: The number of steps that left the bounds.
        deadlocks: The number of deadlocks found.
    """

    fired: list[int]
    due: list[int]
    changing: set[int] = field(default_factory=set)
    cut_off: int = 0
    deadlocks: int = 0

    @classmethod
    def for_rules(cls, rules: Rules) -> Tally:
        """Return an empty tally."""
        return cls([0] * len(rules.actions), [0] * len(rules.actions))

    def note_step(self, auditor: Auditor, action: int, chosen: Any, state: Any, successor: Any) -> None:
        """Audit an action's first step, its first that changes the state, and then ever fewer of its steps."""
        count = self.fired[action]
        if action in self.changing or successor != state:
            self.changing.add(action)
            self.due[action] = count + 1 if count < FIRST_STEPS else SPACING * count
        elif count > 1:
            return
        auditor.check_action(action, chosen, state, successor)

    def add_difference(self, later: Tally, earlier: Tally) -> None:
        """Add what a worker has counted since it started with a copy of `earlier`."""
        self.fired[:] = [own + new - old for own, new, old in zip(self.fired, later.fired, earlier.fired, strict=True)]
        self.changing |= later.changing
        self.cut_off += later.cut_off - earlier.cut_off
        self.deadlocks += later.deadlocks - earlier.deadlocks

    def result_fields(self, rules: Rules) -> dict[str, Any]:
        """Return the fields of `ExplorationResult` that follow from the counts."""
        names = [action.name for action in rules.actions]
        stuttering = (name for index, name in enumerate(names) if self.fired[index] and index not in self.changing)
        return {
            "fired": dict(zip(names, self.fired, strict=True)),
            "stuttering": tuple(stuttering),
            "cut_off": self.cut_off,
            "deadlocks": self.deadlocks,
        }
