"""Liveness checking under weak and strong fairness, by a search for fair cycles.

Source: Emerson and Lei, "Modalities for Model Checking" (1987).

A run that violates a liveness property eventually stays within one strongly connected component of the states in which
the goal is false. A component has a fair run if each weakly fair step is taken in it or disabled somewhere in it, and
each strongly fair step is taken in it or disabled everywhere. If a strongly fair step is enabled but never taken, the
states that enable it are removed and the remainder is examined again.

Precondition: the whole state graph fits in memory.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Container, Iterable, Iterator
from dataclasses import dataclass
from itertools import chain
from typing import TypeAlias

from ...specs.protocols.rules import Goal, Rules
from .components import components
from .graph import Graph
from .lasso import Lasso
from .run import Behavior

_Parents: TypeAlias = dict[int, tuple[int, int] | None]


def find_lasso(rules: Rules, graph: Graph, goal: Goal) -> Lasso | None:
    """Return a fair run that violates the liveness property `goal`, or None if there is none within the bounds."""
    return _Search(rules, graph, goal).lasso()


@dataclass(frozen=True)
class _Path:
    """A path in the graph, as state indices and step labels."""

    states: tuple[int, ...]
    labels: tuple[int, ...] = ()

    @property
    def end(self) -> int:
        return self.states[-1]

    def __add__(self, other: _Path) -> _Path:
        return _Path(self.states + other.states[1:], self.labels + other.labels)


class _Search:
    """The search for a counterexample to one liveness property."""

    def __init__(self, rules: Rules, graph: Graph, goal: Goal) -> None:
        fairness = {action.name: action.fairness for action in rules.actions}
        self.graph, self.goal = graph, goal
        self.weak = {label for label, step in enumerate(graph.steps) if fairness[step.action] == "weak"}
        self.strong = {label for label, step in enumerate(graph.steps) if fairness[step.action] == "strong"}

    def lasso(self) -> Lasso | None:
        states = self.graph.states
        missing = {number for number, state in enumerate(states) if not self.goal.holds(state)}
        due = [number for number in sorted(missing) if self.goal.after(states[number])]
        home = {state: inside for inside in self._fair(self._search(due, missing, _never)) for state in inside}
        if not home:
            return None
        late = self._shortest_path(due, missing, home.__contains__)
        path = self._shortest_path([0], range(len(states)), late.states[0].__eq__) + late
        return Lasso(self._run(path + self._cycle(path.end, home[path.end])), back_to=len(path.labels))

    def _run(self, path: _Path) -> Behavior:
        steps, states = self.graph.steps, self.graph.states
        return Behavior(tuple(states[each] for each in path.states), tuple(steps[each] for each in path.labels))

    def _fair(self, part: Collection[int]) -> Iterator[set[int]]:
        """Yield the strongly connected sets of states that contain a fair cycle."""
        parts = [part]
        while parts:
            for component in components(self.graph, parts.pop()):
                inside = set(component)
                taken = {label for state in component for after, label in self.graph.next_to(state) if after in inside}
                if self.weak.intersection(*map(self.graph.possible, component)) - taken:
                    continue
                refused = self.strong.intersection(chain(*map(self.graph.possible, component))) - taken
                if not refused:
                    yield inside
                else:
                    parts.append([state for state in component if refused.isdisjoint(self.graph.possible(state))])

    def _cycle(self, begin: int, inside: set[int]) -> _Path:
        """Return a fair cycle through `begin`."""
        path = _Path((begin,))
        for label in sorted(self.weak | self.strong):
            path += self._fair_extension(path, label, inside)
        return path + self._shortest_path([path.end], inside, begin.__eq__)

    def _fair_extension(self, path: _Path, label: int, inside: set[int]) -> _Path:
        """Return the extension that makes `path` fair to a step: take it or, for weak fairness, reach a state that disables it."""

        def is_impossible(state: int) -> bool:
            return label in self.weak and label not in self.graph.possible(state)

        def taken(state: int) -> int | None:
            return next((after for after, done in self.graph.next_to(state) if done == label and after in inside), None)

        nothing = _Path((path.end,))
        if label in path.labels or any(map(is_impossible, path.states)):
            return nothing
        if not any(is_impossible(state) or taken(state) is not None for state in inside):
            return nothing  # the step is strongly fair and never enabled
        way = self._shortest_path([path.end], inside, lambda state: is_impossible(state) or taken(state) is not None)
        after = taken(way.end)
        return way if is_impossible(way.end) or after is None else way + _Path((way.end, after), (label,))

    def _shortest_path(self, begins: Iterable[int], part: Container[int], is_end: Callable[[int], bool]) -> _Path:
        """Return a shortest path within `part` from one of `begins` to a state that satisfies `is_end`."""
        parents = self._search(begins, part, is_end)
        states, labels = [next(reversed(parents))], list[int]()
        while (way := parents[states[-1]]) is not None:
            states.append(way[0])
            labels.append(way[1])
        return _Path(tuple(reversed(states)), tuple(reversed(labels)))

    def _search(self, begins: Iterable[int], part: Container[int], is_end: Callable[[int], bool]) -> _Parents:
        """Search breadth first, and return each state's predecessor and step. If an end is found, it is the last key."""
        parents: _Parents = dict.fromkeys(begins)
        reached = list(parents)
        for state in reached:  # the list grows during iteration
            if is_end(state):
                parents[state] = parents.pop(state)
                return parents
            for after, label in self.graph.next_to(state):
                if after in part and after not in parents:
                    parents[after] = (state, label)
                    reached.append(after)
        return parents


def _never(_state: int) -> bool:
    return False
