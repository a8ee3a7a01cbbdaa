"""The state graph of a source, indexed by step: computed on demand, or enumerated completely."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import lru_cache
from typing import Any, Final, TypeAlias

from ....specs.protocols.values import fields_of
from ..sources.source import Source

CACHED_STATES_MAX: Final = 1 << 12
"""The number of states whose transitions a graph keeps if it is not enumerated."""


@dataclass(frozen=True, eq=False, slots=True)
class Step:
    """An action with its arguments. A graph has one instance for each, so steps are compared by identity."""

    action: str
    arguments: Mapping[str, Any]


States: TypeAlias = tuple[Hashable, ...]
Moves: TypeAlias = Mapping[Step, States]
"""The steps that are enabled in a state, each with the states to which it may lead."""

ROOT: Final[Hashable] = object()
"""The state before a behavior begins. Its steps start the implementation, and lead to the initial states."""


class TooManyStates(Exception):
    """The source has more states than the limit allows."""


class Graph:
    """The transitions of a source, which are computed when they are needed.

    Attributes:
        source: The specification.
        size: The numbers of states and of transitions, or None unless the graph is enumerated.
        moves: Returns the moves of a state.
    """

    def __init__(self, source: Source) -> None:
        self.source = source
        self.size: tuple[int, int] | None = None
        self.moves: Callable[[Hashable], Moves] = lru_cache(CACHED_STATES_MAX)(self._compute_moves)
        self._steps: dict[Hashable, Step] = {}

    def variables(self, state: Hashable) -> Mapping[str, Any]:
        """Return the variables of a state."""
        return self.source.variables(state)

    def step_with(self, action: str, arguments: Mapping[str, Any]) -> Step:
        """Return the step with this action and these arguments."""
        try:
            key: Hashable = (action, *arguments.items())
            step = self._steps.get(key)
        except TypeError:
            key = (action, hashable(arguments))
            step = self._steps.get(key)
        if step is None:
            step = self._steps[key] = Step(action, arguments)
        return step

    def common_steps(self, states: States) -> list[Step]:
        """Return the steps that are enabled in every one of `states`."""
        first, *others = map(self.moves, states)
        return [step for step in first if all(step in each for each in others)] if others else list(first)

    def _compute_moves(self, state: Hashable) -> Moves:
        moves: dict[Step, States] = {}
        branching: dict[Step, list[Hashable]] = {}
        for action, arguments, target in self.source.initial() if state is ROOT else self.source.transitions(state):
            step = self.step_with(action, arguments)
            if step in moves:
                branching.setdefault(step, [*moves[step]]).append(target)
            else:
                moves[step] = (target,)
        moves.update((step, unique(targets)) for step, targets in branching.items())
        return moves


class EnumeratedGraph(Graph):
    """All reachable states of a source, numbered in breadth-first order."""

    def __init__(self, source: Source, states_max: int, on_state: Callable[[int], None] = lambda _: None) -> None:
        """Enumerate the states, and call `on_state` with the number found so far before each is expanded.

        Raises:
            TooManyStates: There are more than `states_max`.
        """
        super().__init__(source)
        self._states: list[Hashable] = []
        numbers: dict[Hashable, States] = {}  # tuples of one number, which all deterministic steps to a state share
        table: dict[Hashable, Moves] = {}

        def number(state: Hashable) -> States:
            found = numbers.get(state)
            if found is None:
                if len(numbers) == states_max:
                    raise TooManyStates
                found = numbers[state] = (len(numbers),)
                self._states.append(state)
            return found

        def expand(state: Hashable) -> Moves:
            return {
                step: number(targets[0]) if len(targets) == 1 else tuple(number(each)[0] for each in targets)
                for step, targets in self._compute_moves(state).items()
            }

        initial = expand(ROOT)
        for index, state in enumerate(self._states):
            on_state(len(numbers))
            table[index] = expand(state)
        self.size = (len(table), sum(len(targets) for moves in table.values() for targets in moves.values()))
        table[ROOT] = initial
        self.moves = table.__getitem__

    def variables(self, state: Any) -> Mapping[str, Any]:
        return self.source.variables(self._states[state])


def unique(states: Iterable[Hashable]) -> States:
    """Return the states without duplicates, in order."""
    return tuple(dict.fromkeys(states))


def hashable(value: Any) -> Hashable:
    """Return a hashable form of a value that may contain mappings. Equal values have equal forms."""
    if isinstance(value, Mapping):
        return frozenset((key, hashable(each)) for key, each in value.items())
    if (record := fields_of(value)) is not None:
        return type(value).__name__, hashable(record)
    if isinstance(value, Sequence) and not isinstance(value, str | bytes):
        return tuple(map(hashable, value))
    result: Hashable = value
    return result
