"""All states of a protocol as a graph of numbers, which takes little room."""

from __future__ import annotations

from array import array
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any, Final

from ...specs.protocols.rules import Rules, SpecStep

BEYOND: Final = -1
"""In the place of a state beyond the bounds."""


@dataclass
class Graph:
    """States and the steps between them. A step that changes nothing is none.

    Attributes:
        states: in the order in which they were found, the first one first.
        begins: where the edges of each state begin; those of the last one end with the last.
        targets: for each edge, the number of the state that it leads to, or BEYOND.
        labels: for each edge, the number of its step.
        steps: by number.
    """

    states: list[Any] = field(default_factory=list)
    begins: array[int] = field(default_factory=lambda: array("q", [0]))
    targets: array[int] = field(default_factory=lambda: array("q"))
    labels: array[int] = field(default_factory=lambda: array("i"))
    steps: list[SpecStep] = field(default_factory=list)

    def edges(self, state: int) -> range:
        """The edges of a state."""
        return range(self.begins[state], self.begins[state + 1])

    def next_to(self, state: int) -> Iterator[tuple[int, int]]:
        """For each edge of a state: where it leads within the bounds, and the number of its step."""
        for edge in self.edges(state):
            if self.targets[edge] != BEYOND:
                yield self.targets[edge], self.labels[edge]

    def possible(self, state: int) -> set[int]:
        """The numbers of the steps that would change this state, also those that lead beyond the bounds."""
        return set(self.labels[self.begins[state] : self.begins[state + 1]])


def graph_of(rules: Rules) -> Graph:
    """All states within the bounds, found breadth first."""
    graph = Graph(states=[rules.initial])
    numbers, labels = {rules.initial: 0}, dict[Any, int]()
    for state in graph.states:  # it grows meanwhile
        for action, chosen, after in rules.successors(state):
            if after == state:
                continue
            label = labels.get((action, chosen))
            if label is None:
                label = labels[action, chosen] = len(graph.steps)
                graph.steps.append(rules.actions[action].with_choice(chosen))
            number = numbers.get(after)
            if number is None and (rules.within is None or rules.within(after)):
                number = numbers[after] = len(graph.states)
                graph.states.append(after)
            graph.targets.append(BEYOND if number is None else number)
            graph.labels.append(label)
        graph.begins.append(len(graph.targets))
    return graph
