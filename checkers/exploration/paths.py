"""Breadth-first search in a state graph."""

from __future__ import annotations

from collections.abc import Callable, Container, Iterable
from dataclasses import dataclass, field

from .graph import Graph
from .run import Behavior


@dataclass
class Path:
    """A path in a graph, as state indices and step labels."""

    states: list[int]
    labels: list[int] = field(default_factory=list)

    @property
    def end(self) -> int:
        return self.states[-1]

    def extend(self, other: Path) -> None:
        """Append a path that starts where this one ends."""
        self.states += other.states[1:]
        self.labels += other.labels

    def to_behavior(self, graph: Graph) -> Behavior:
        states, steps = graph.states, graph.steps
        return Behavior(tuple(states[each] for each in self.states), tuple(steps[each] for each in self.labels))


def reachable(graph: Graph, sources: Iterable[int], part: Container[int]) -> set[int]:
    """Return `sources` and the states that are reachable from them within `part`."""
    reached = set(sources)
    waiting, offsets, targets = list(reached), graph.offsets, graph.targets
    while waiting:
        state = waiting.pop()
        for successor in targets[offsets[state] : offsets[state + 1]]:
            if successor not in reached and successor in part:
                reached.add(successor)
                waiting.append(successor)
    return reached


def shortest_path(graph: Graph, sources: Iterable[int], part: Container[int], is_end: Callable[[int], bool]) -> Path:
    """Return a shortest path within `part` from one of `sources` to a state that satisfies `is_end`. One must exist."""
    parents: dict[int, tuple[int, int] | None] = dict.fromkeys(sources)
    reached = list(parents)
    for state in reached:  # the list grows during iteration
        if is_end(state):
            states, labels = [state], list[int]()
            while (parent := parents[states[-1]]) is not None:
                states.append(parent[0])
                labels.append(parent[1])
            return Path(states[::-1], labels[::-1])
        for successor, label in graph.successors(state):
            if successor in part and successor not in parents:
                parents[successor] = (state, label)
                reached.append(successor)
    raise AssertionError("there is no such path")


def path_to(graph: Graph, state: int) -> Path:
    """Return a shortest path from an initial state to `state`."""
    return shortest_path(graph, graph.initial, range(len(graph.states)), state.__eq__)
