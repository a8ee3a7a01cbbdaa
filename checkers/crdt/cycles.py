"""Finds a short cycle in an order that was inferred from reads."""

from __future__ import annotations

from collections import deque
from collections.abc import Collection, Mapping

from ..graphs import V, topological_sort


def shortest_cycle(edges: Mapping[V, Collection[V]]) -> list[V]:
    """Return a shortest cycle through the first vertex that is on a cycle, or [] if there is none."""
    _, cyclic = topological_sort(edges)
    for start in cyclic:
        parent: dict[V, V] = {}
        queue = deque([start])
        while queue and start not in parent:
            vertex = queue.popleft()
            for other in edges.get(vertex, ()):
                if other not in parent:
                    parent[other] = vertex
                    queue.append(other)
        if start in parent:
            cycle = [start]
            while parent[cycle[-1]] != start:
                cycle.append(parent[cycle[-1]])
            return [start, *reversed(cycle[1:])]
    return []
