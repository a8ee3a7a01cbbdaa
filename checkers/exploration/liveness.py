"""Does what must come true come true? It does unless a fair run goes on for ever without it.

Such a run stays, in the end, within one strongly connected component of the states in which the goal does not hold. A component
has a fair run if each step that is weakly fair is taken in it or impossible somewhere in it, and each step that is strongly
fair is taken in it or impossible everywhere; where a strongly fair one is possible and never taken, a run must keep out of the
states that allow it, and what remains is looked at in the same way (Emerson and Lei, Modalities for Model Checking, 1987).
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
from .run import Behaviour

_Ways: TypeAlias = dict[int, tuple[int, int] | None]


def miss(rules: Rules, graph: Graph, goal: Goal) -> Lasso | None:
    """A fair run in which the goal is due and never comes; None: there is none within the bounds."""
    return _Search(rules, graph, goal).lasso()


@dataclass(frozen=True)
class _Path:
    """Numbers of states, and of the steps between them."""

    states: tuple[int, ...]
    labels: tuple[int, ...] = ()

    @property
    def end(self) -> int:
        """Its last state."""
        return self.states[-1]

    def __add__(self, other: _Path) -> _Path:
        """This path, and another one from where it ends."""
        return _Path(self.states + other.states[1:], self.labels + other.labels)


class _Search:
    """What is looked for in one graph for one goal."""

    def __init__(self, rules: Rules, graph: Graph, goal: Goal) -> None:
        fairness = {action.name: action.fairness for action in rules.actions}
        self.graph, self.goal = graph, goal
        self.weak = {label for label, step in enumerate(graph.steps) if fairness[step.action] == "weak"}
        self.strong = {label for label, step in enumerate(graph.steps) if fairness[step.action] == "strong"}

    def lasso(self) -> Lasso | None:
        """The run that never comes to the goal."""
        states = self.graph.states
        missing = {number for number, state in enumerate(states) if not self.goal.holds(state)}
        due = [number for number in sorted(missing) if self.goal.after(states[number])]
        home = {state: inside for inside in self._fair(self._ways(due, missing, _never)) for state in inside}
        if not home:
            return None
        late = self._way(due, missing, home.__contains__)
        path = self._way([0], range(len(states)), late.states[0].__eq__) + late
        return Lasso(self._run(path + self._circle(path.end, home[path.end])), back_to=len(path.labels))

    def _run(self, path: _Path) -> Behaviour:
        steps, states = self.graph.steps, self.graph.states
        return Behaviour(tuple(states[each] for each in path.states), tuple(steps[each] for each in path.labels))

    def _fair(self, part: Collection[int]) -> Iterator[set[int]]:
        """Sets of states, each connected with each, in which a run can be fair for ever."""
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

    def _circle(self, begin: int, inside: set[int]) -> _Path:
        """A way from a state back to it that is fair when it is gone round for ever."""
        path = _Path((begin,))
        for label in sorted(self.weak | self.strong):
            path += self._lacking(path, label, inside)
        return path + self._way([path.end], inside, begin.__eq__)

    def _lacking(self, path: _Path, label: int, inside: set[int]) -> _Path:
        """What a path needs besides to be fair to a step: to take it, or, if it is weakly fair, to come where it is impossible."""

        def is_impossible(state: int) -> bool:
            return label in self.weak and label not in self.graph.possible(state)

        def taken(state: int) -> int | None:
            return next((after for after, done in self.graph.next_to(state) if done == label and after in inside), None)

        nothing = _Path((path.end,))
        if label in path.labels or any(map(is_impossible, path.states)):
            return nothing
        if not any(is_impossible(state) or taken(state) is not None for state in inside):
            return nothing  # it is strongly fair, and possible nowhere
        way = self._way([path.end], inside, lambda state: is_impossible(state) or taken(state) is not None)
        after = taken(way.end)
        return way if is_impossible(way.end) or after is None else way + _Path((way.end, after), (label,))

    def _way(self, begins: Iterable[int], part: Container[int], is_end: Callable[[int], bool]) -> _Path:
        """A shortest way within a part, from one of these states to the nearest that is an end."""
        ways = self._ways(begins, part, is_end)
        states, labels = [next(reversed(ways))], list[int]()
        while (way := ways[states[-1]]) is not None:
            states.append(way[0])
            labels.append(way[1])
        return _Path(tuple(reversed(states)), tuple(reversed(labels)))

    def _ways(self, begins: Iterable[int], part: Container[int], is_end: Callable[[int], bool]) -> _Ways:
        """For each state of a part that can be reached there, the state and the step before it; the last one is the first end."""
        ways: _Ways = dict.fromkeys(begins)
        reached = list(ways)
        for state in reached:  # it grows meanwhile
            if is_end(state):
                ways[state] = ways.pop(state)
                return ways
            for after, label in self.graph.next_to(state):
                if after in part and after not in ways:
                    ways[after] = (state, label)
                    reached.append(after)
        return ways


def _never(_state: int) -> bool:
    return False
