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
        unsatisfied = {number for number, state in enumerate(states) if not self.goal.holds(state)}
        triggered = [number for number in sorted(unsatisfied) if self.goal.after(states[number])]
        component_of = {
            state: members
            for members in self._fair_components(self._search(triggered, unsatisfied, _never))
            for state in members
        }
        if not component_of:
            return None
        to_component = self._shortest_path(triggered, unsatisfied, component_of.__contains__)
        path = self._shortest_path([0], range(len(states)), to_component.states[0].__eq__) + to_component
        return Lasso(self._to_behavior(path + self._cycle(path.end, component_of[path.end])), back_to=len(path.labels))

    def _to_behavior(self, path: _Path) -> Behavior:
        steps, states = self.graph.steps, self.graph.states
        return Behavior(tuple(states[each] for each in path.states), tuple(steps[each] for each in path.labels))

    def _fair_components(self, part: Collection[int]) -> Iterator[set[int]]:
        """Yield the strongly connected sets of states that contain a fair cycle."""
        parts = [part]
        while parts:
            for component in components(self.graph, parts.pop()):
                members = set(component)
                taken = {
                    label
                    for state in component
                    for successor, label in self.graph.successors(state)
                    if successor in members
                }
                if self.weak.intersection(*map(self.graph.enabled_labels, component)) - taken:
                    continue
                starved = self.strong.intersection(chain(*map(self.graph.enabled_labels, component))) - taken
                if not starved:
                    yield members
                else:
                    parts.append([state for state in component if starved.isdisjoint(self.graph.enabled_labels(state))])

    def _cycle(self, start: int, members: set[int]) -> _Path:
        """Return a fair cycle through `start`."""
        path = _Path((start,))
        for label in sorted(self.weak | self.strong):
            path += self._fair_extension(path, label, members)
        return path + self._shortest_path([path.end], members, start.__eq__)

    def _fair_extension(self, path: _Path, label: int, members: set[int]) -> _Path:
        """Return the extension that makes `path` fair to the step `label`.

        The extension takes the step or, under weak fairness, reaches a state in which the step is disabled.
        """

        def is_disabled(state: int) -> bool:
            return label in self.weak and label not in self.graph.enabled_labels(state)

        def target_of(state: int) -> int | None:
            return next(
                (
                    successor
                    for successor, edge_label in self.graph.successors(state)
                    if edge_label == label and successor in members
                ),
                None,
            )

        empty = _Path((path.end,))
        if label in path.labels or any(map(is_disabled, path.states)):
            return empty
        if not any(is_disabled(state) or target_of(state) is not None for state in members):
            return empty  # the step is strongly fair and never enabled
        extension = self._shortest_path(
            [path.end], members, lambda state: is_disabled(state) or target_of(state) is not None
        )
        successor = target_of(extension.end)
        return (
            extension
            if is_disabled(extension.end) or successor is None
            else extension + _Path((extension.end, successor), (label,))
        )

    def _shortest_path(self, sources: Iterable[int], part: Container[int], is_end: Callable[[int], bool]) -> _Path:
        """Return a shortest path within `part` from one of `sources` to a state that satisfies `is_end`."""
        parents = self._search(sources, part, is_end)
        states, labels = [next(reversed(parents))], list[int]()
        while (parent := parents[states[-1]]) is not None:
            states.append(parent[0])
            labels.append(parent[1])
        return _Path(tuple(reversed(states)), tuple(reversed(labels)))

    def _search(self, sources: Iterable[int], part: Container[int], is_end: Callable[[int], bool]) -> _Parents:
        """Search breadth first, and return each state's predecessor and step. If an end is found, it is the last key."""
        parents: _Parents = dict.fromkeys(sources)
        reached = list(parents)
        for state in reached:  # the list grows during iteration
            if is_end(state):
                parents[state] = parents.pop(state)
                return parents
            for successor, label in self.graph.successors(state):
                if successor in part and successor not in parents:
                    parents[successor] = (state, label)
                    reached.append(successor)
        return parents


def _never(_state: int) -> bool:
    return False
