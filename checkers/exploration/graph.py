"""The state graph of a protocol, stored compactly as integer arrays."""

from __future__ import annotations

from array import array
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any, Final

from ...specs.protocols.rules import Rules, SpecStep

OUT_OF_BOUNDS: Final = -1
"""The target of an edge that leaves the bounds."""


@dataclass
class Graph:
    """A state graph in compressed sparse row form, without stuttering steps.

    Attributes:
        states: The states in discovery order, starting with the initial state.
        offsets: The index of each state's first edge, followed by the number of edges.
        targets: The index of each edge's target state, or OUT_OF_BOUNDS.
        labels: The index of each edge's step.
        steps: The distinct steps.
    """

    states: list[Any] = field(default_factory=list)
    offsets: array[int] = field(default_factory=lambda: array("q", [0]))
    targets: array[int] = field(default_factory=lambda: array("q"))
    labels: array[int] = field(default_factory=lambda: array("i"))
    steps: list[SpecStep] = field(default_factory=list)

    def edges(self, state: int) -> range:
        return range(self.offsets[state], self.offsets[state + 1])

    def successors(self, state: int) -> Iterator[tuple[int, int]]:
        """Yield the target and label of each edge from `state` that stays within the bounds."""
        for edge in self.edges(state):
            if self.targets[edge] != OUT_OF_BOUNDS:
                yield self.targets[edge], self.labels[edge]

    def enabled_labels(self, state: int) -> set[int]:
        """Return the labels of the steps enabled in `state`, including those that leave the bounds."""
        return set(self.labels[self.offsets[state] : self.offsets[state + 1]])


def build_graph(rules: Rules) -> Graph:
    """Return the graph of all states within the bounds, built by breadth-first search."""
    graph = Graph(states=[rules.initial])
    indices, labels = {rules.initial: 0}, dict[Any, int]()
    for state in graph.states:  # the list grows during iteration
        for action, chosen, successor in rules.successors(state):
            if successor == state:
                continue
            label = labels.get((action, chosen))
            if label is None:
                label = labels[action, chosen] = len(graph.steps)
                graph.steps.append(rules.actions[action].with_choice(chosen))
            target = indices.get(successor)
            if target is None and (rules.within is None or rules.within(successor)):
                target = indices[successor] = len(graph.states)
                graph.states.append(successor)
            graph.targets.append(OUT_OF_BOUNDS if target is None else target)
            graph.labels.append(label)
        graph.offsets.append(len(graph.targets))
    return graph
