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
    subgraph = set(part)
    search = _Search(graph, subgraph)
    for state in sorted(subgraph):
        if state not in search.index:
            yield from search.visit_from(state)


class _Search:
    """A depth-first search.

    Attributes:
        index: The discovery index of each state.
        low: The low-link of each state on the stack.
        stack: The stack of states whose component is incomplete.
    """

    def __init__(self, graph: Graph, subgraph: set[int]) -> None:
        self.graph, self.subgraph = graph, subgraph
        self.index: dict[int, int] = {}
        self.low: dict[int, int] = {}
        self.stack: list[int] = []

    def visit_from(self, first: int) -> Iterator[list[int]]:
        """Yield the new components that are reachable from `first`."""
        path = [(first, self._enter(first))]
        while path:
            state, successors = path[-1]
            low = self.low
            for successor in successors:
                if successor not in self.index:
                    path.append((successor, self._enter(successor)))
                    break
                low[state] = min(low[state], low.get(successor, low[state]))
            else:
                path.pop()
                if path:
                    low[path[-1][0]] = min(low[path[-1][0]], low[state])
                if low[state] == self.index[state]:
                    yield self._pop_component(state)

    def _enter(self, state: int) -> Iterator[int]:
        self.index[state] = self.low[state] = len(self.index)
        self.stack.append(state)
        return (successor for successor, _ in self.graph.successors(state) if successor in self.subgraph)

    def _pop_component(self, root: int) -> list[int]:
        """Pop and return the component whose root is `root`."""
        component = [self.stack.pop()]
        while component[-1] != root:
            component.append(self.stack.pop())
        for state in component:
            del self.low[state]
        return component
