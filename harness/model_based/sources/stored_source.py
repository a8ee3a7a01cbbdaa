"""A `Source` whose states and transitions have all been read from files."""

from __future__ import annotations

from collections.abc import Hashable, Mapping, Sequence
from typing import Any

from ....histories.coverage import CoverageEntry
from .labels import Label
from .source import Transition


class StoredSource:
    """A transition system in memory, which the loaders fill.

    Attributes:
        recorded: The given behaviors by name.
        coverage: What the loader interpreted or set aside.
    """

    def __init__(self) -> None:
        self.recorded: dict[str, list[Transition]] = {}
        self.coverage: list[CoverageEntry] = []
        self._variables: dict[Hashable, Mapping[str, Any]] = {}
        self._initial: dict[Transition, None] = {}
        self._transitions: dict[Hashable, list[Transition]] = {}
        self._added: set[tuple[Hashable, Transition]] = set()
        self._actions: dict[str, None] = {}

    def add_state(self, state: Hashable, variables: Mapping[str, Any]) -> None:
        self._variables[state] = variables

    def add_initial(self, label: Label, target: Hashable) -> Transition:
        transition = Transition(*label, target)
        self._initial[transition] = None
        return transition

    def add_transition(self, state: Hashable, label: Label, target: Hashable) -> Transition:
        """Add a transition unless `state` already has an equal one."""
        transition = Transition(*label, target)
        if (state, transition) not in self._added:
            self._added.add((state, transition))
            self._transitions.setdefault(state, []).append(transition)
            self._actions[label.action] = None
        return transition

    @property
    def actions(self) -> Sequence[str]:
        return list(self._actions)

    def initial(self) -> Sequence[Transition]:
        return list(self._initial)

    def transitions(self, state: Hashable, /) -> Sequence[Transition]:
        return self._transitions.get(state, ())

    def variables(self, state: Hashable, /) -> Mapping[str, Any]:
        return self._variables[state]


def differing_variables(states: Sequence[Mapping[str, Any]]) -> list[dict[str, Any]]:
    """Return each state with only the variables that do not have the same value in all of `states`."""
    differing = {name for state in states for name, value in state.items() if states[0].get(name, value) != value}
    return [{name: value for name, value in state.items() if name in differing} for state in states]
