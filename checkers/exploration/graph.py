"""The state graph of a protocol, stored compactly as integer arrays."""

from __future__ import annotations

from array import array
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any, Final, NamedTuple

from ...specs.protocols.rules import Rules, SpecStep
from ...specs.protocols.values import format_value

OUT_OF_BOUNDS: Final = -1
"""The target of an edge that leaves the bounds."""


class TooManyStates(Exception):
    """The graph has more states than its limit allows."""


class Exit(NamedTuple):
    """A step that leaves the bounds: the indices of its source state and step, and the state that it leads to."""

    source: int
    label: int
    state: Any


@dataclass
class Graph:
    """A state graph in compressed sparse row form, without stuttering steps.

    Attributes:
        states: The states in discovery order, starting with the initial states.
        initial: The indices of the initial states.
        offsets: The index of each state's first edge, followed by the number of edges.
        targets: The index of each edge's target state, or OUT_OF_BOUNDS.
        labels: The index of each edge's step.
        steps: The distinct steps.
        exits: The steps that leave the bounds.
    """

    states: list[Any] = field(default_factory=list)
    initial: range = range(1)
    offsets: array[int] = field(default_factory=lambda: array("q", [0]))
    targets: array[int] = field(default_factory=lambda: array("q"))
    labels: array[int] = field(default_factory=lambda: array("i"))
    steps: list[SpecStep] = field(default_factory=list)
    exits: list[Exit] = field(default_factory=list)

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


def build_graph(rules: Rules, *, states_max: int | None = None) -> Graph:
    """Return the graph of all states within the bounds, built by breadth-first search.

    Raises:
        TooManyStates: There are more than `states_max` states.
    """
    within = rules.within
    states = [state for state in rules.initial_states if within is None or within(state)]
    graph = Graph(states=states, initial=range(len(states)))
    indices, labels, outside = {state: index for index, state in enumerate(states)}, dict[Any, int](), dict[Any, Any]()
    for source, state in enumerate(states):  # the list grows during iteration
        if states_max is not None and len(states) > states_max:
            raise TooManyStates
        for action, chosen, successor in rules.successors(state):
            target = indices.get(successor)
            if target == source:
                continue
            try:
                label = labels.setdefault((action, chosen), len(labels))
            except TypeError:  # a fixed domain may hold lists
                label = labels.setdefault((action, format_value(chosen)), len(labels))
            if label == len(graph.steps):
                graph.steps.append(rules.actions[action].with_choice(chosen))
            if target is None and (within is None or (successor not in outside and within(successor))):
                target = indices[successor] = len(states)
                states.append(successor)
            if target is None:
                target = OUT_OF_BOUNDS
                graph.exits.append(Exit(source, label, outside.setdefault(successor, successor)))
            graph.targets.append(target)
            graph.labels.append(label)
        graph.offsets.append(len(graph.targets))
    return graph
