"""The search for cycles that satisfy weak and strong fairness.

Source: Emerson and Lei, "Modalities for Model Checking" (1987).

Fairness applies to sets of steps: one choice of an action, or a set that `weak_fairness` or `strong_fairness` declares.
A strongly connected component has a fair cycle through all of its states if each weakly fair set is taken in it or
disabled somewhere in it, and each strongly fair set is taken in it or disabled everywhere. If a strongly fair set is
enabled but never taken, the states that enable it are removed and the remainder is examined again. A single state is a
component too, because a run may stutter in it.

Cost: linear in the edges, times the number of strongly fair sets in the worst case.
"""

from __future__ import annotations

from collections.abc import Collection, Hashable, Iterator

from ...histories.errors import UsageError
from ...specs.protocols.rules import Rules, SpecStep
from .components import components
from .graph import Graph
from .paths import Path, shortest_path
from .returns import hash_problem
from .slips import PASSED_ON, format_raised, location_of, rule_error


def fair_sets_of(rules: Rules, step: SpecStep) -> Iterator[tuple[str, Hashable]]:
    """Yield the kind of fairness and an identity for each fair set that contains `step`."""
    if kind := next(action.fairness for action in rules.actions if action.name == step.action):
        yield kind, str(step) if hash_problem(step) else step
    for index, condition in enumerate(rules.fairness):
        try:
            identity = condition.set_of(step)
            hash(identity)
        except (UsageError, *PASSED_ON):
            raise
        except Exception as error:
            name, location = f"per= of @{condition.kind}_fairness", location_of(condition.key or len, error)
            raise rule_error(name, f"{format_raised(error)}, for the step {step}", None, location=location) from error
        if identity is not None:
            yield condition.kind, (index, identity)


class FairCycles:
    """The fair cycles of a graph. The fair sets of steps are numbered."""

    def __init__(self, rules: Rules, graph: Graph) -> None:
        numbers: dict[tuple[str, Hashable], int] = {}
        self.graph = graph
        self._sets_of_label = [
            frozenset(numbers.setdefault(each, len(numbers)) for each in fair_sets_of(rules, step))
            for step in graph.steps
        ]
        self._weak = {number for (kind, _), number in numbers.items() if kind == "weak"}

    def components(self, part: Collection[int]) -> Iterator[set[int]]:
        """Yield the maximal subsets of `part` that have a fair cycle through all of their states."""
        parts = [part]
        while parts:
            for component in components(self.graph, parts.pop()):
                if len(component) == 1:  # the common case
                    if not self._enabled(component[0]):
                        yield set(component)
                    continue
                members = set(component)
                owed = self._enabled(component[0]) & self._weak
                strong, taken = set[int](), set[int]()
                for state in component:
                    enabled = self._enabled(state)
                    owed &= enabled
                    strong |= enabled - self._weak
                    taken.update(*(self._sets_of_label[label] for _, label in self._edges_within(state, members)))
                if owed - taken:
                    continue
                if starved := strong - taken:
                    parts.append([state for state in component if starved.isdisjoint(self._enabled(state))])
                else:
                    yield members

    def cycle(self, start: int, members: set[int]) -> Path:
        """Return a fair cycle through `start` in `members`, a result of `components`. It is empty if stuttering is fair."""
        path, owed, taken = Path([start]), self._enabled(start), set[int]()
        while owed or path.end != start:
            if owed:
                extension = self._repay(path.end, members, owed)
            else:
                extension = shortest_path(self.graph, [path.end], members, start.__eq__)
            path.extend(extension)
            taken.update(*(self._sets_of_label[label] for label in extension.labels))
            for enabled in map(self._enabled, extension.states):
                owed = {each for each in owed if each in enabled or each not in self._weak} | (enabled - self._weak)
            owed -= taken
        return path

    def _repay(self, start: int, members: set[int], owed: set[int]) -> Path:
        """Return a short path that takes one of the `owed` sets, or that disables one that is weakly fair."""
        weak = owed & self._weak

        def disables(state: int) -> bool:
            return not weak <= self._enabled(state)

        def edge_taking(state: int) -> tuple[int, int] | None:
            edges = self._edges_within(state, members)
            return next((edge for edge in edges if not owed.isdisjoint(self._sets_of_label[edge[1]])), None)

        path = shortest_path(self.graph, [start], members, lambda each: disables(each) or edge_taking(each) is not None)
        if not disables(path.end) and (edge := edge_taking(path.end)):
            path.extend(Path([path.end, edge[0]], [edge[1]]))
        return path

    def _enabled(self, state: int) -> set[int]:
        return set[int]().union(*map(self._sets_of_label.__getitem__, self.graph.enabled_labels(state)))

    def _edges_within(self, state: int, members: set[int]) -> Iterator[tuple[int, int]]:
        return (edge for edge in self.graph.successors(state) if edge[0] in members)
