"""Tarjan's algorithm for strongly connected components.

Source: Tarjan, "Depth-First Search and Linear Graph Algorithms" (1972).

The implementation is iterative, because a protocol's runs can be longer than Python's stack.

Cost: linear in the states and edges, after sorting the states.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator

from .graph import Graph


def components(graph: Graph, part: Collection[int]) -> Iterator[list[int]]:
    """Yield the components of the subgraph induced by `part`. A state that is on no cycle is a component by itself."""
    inside = set(part)
    search = _Search(graph, inside)
    for state in sorted(inside):
        if state not in search.found:
            yield from search.begin(state)


class _Search:
    """A depth-first search.

    Attributes:
        found: The discovery index of each state.
        low: The low-link of each state on the stack.
        waiting: The stack of states whose component is incomplete.
    """

    def __init__(self, graph: Graph, inside: set[int]) -> None:
        self.graph, self.inside = graph, inside
        self.found: dict[int, int] = {}
        self.low: dict[int, int] = {}
        self.waiting: list[int] = []

    def begin(self, first: int) -> Iterator[list[int]]:
        """Yield the new components that are reachable from `first`."""
        path = [(first, self._enter(first))]
        while path:
            state, others = path[-1]
            low = self.low
            for other in others:
                if other not in self.found:
                    path.append((other, self._enter(other)))
                    break
                low[state] = min(low[state], low.get(other, low[state]))
            else:
                path.pop()
                if path:
                    low[path[-1][0]] = min(low[path[-1][0]], low[state])
                if low[state] == self.found[state]:
                    yield self._leave(state)

    def _enter(self, state: int) -> Iterator[int]:
        self.found[state] = self.low[state] = len(self.found)
        self.waiting.append(state)
        return (other for other, _ in self.graph.next_to(state) if other in self.inside)

    def _leave(self, root: int) -> list[int]:
        """Pop and return the component whose root is `root`."""
        component = [self.waiting.pop()]
        while component[-1] != root:
            component.append(self.waiting.pop())
        for state in component:
            del self.low[state]
        return component
