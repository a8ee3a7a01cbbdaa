"""Breadth-first search for the shortest paths and short cycles that explanations show."""

from __future__ import annotations

from collections import deque
from collections.abc import Sequence
from math import inf
from typing import Final

from ..reads_from.relation import Numbers
from .order import group_by_row

_CYCLE_SHORTENINGS_MAX: Final = 16
"""Maximum number of edges of a cycle from which to search for a shorter cycle."""


class Predecessors:
    """A graph indexed by incoming edges. Paths are lists of edge indices; each search takes O(rows + edges)."""

    def __init__(self, rows: int, before: Numbers, after: Numbers) -> None:
        self.before, self.after = before.tolist(), after.tolist()
        starts, edges = group_by_row(rows, after)
        self._starts, self._edges = starts.tolist(), edges.tolist()
        self._rows = rows

    def path(self, begin: int, end: int, *, shorter_than: float = inf, below: float = inf) -> list[int] | None:
        """Return a shortest nonempty path, or None if there is none with fewer than `shorter_than` edges.

        Only edges with an index less than `below` are used.
        """
        next_edge: dict[int, int] = {}
        queue = deque([(end, 0)])
        while queue:
            row, length = queue.popleft()
            if length + 1 >= shorter_than:
                break
            for edge in self._incoming(row):
                if edge >= below:
                    continue
                earlier = self.before[edge]
                if earlier == begin:
                    next_edge[earlier] = edge
                    return self._follow_path(next_edge, begin, end)
                if earlier not in next_edge:
                    next_edge[earlier] = edge
                    queue.append((earlier, length + 1))
        return None

    def _follow_path(self, next_edge: dict[int, int], begin: int, end: int) -> list[int]:
        edges = [next_edge[begin]]
        while self.after[edges[-1]] != end:
            edges.append(next_edge[self.after[edges[-1]]])
        return edges

    def cycle(self, order: Numbers) -> list[int]:
        """Return a short cycle. `order` is a topological order of the rows that are not reachable from a cycle."""
        is_unordered = [True] * self._rows
        for row in order.tolist():
            is_unordered[row] = False
        row, visited_at = is_unordered.index(True), dict[int, int]()
        walked: list[int] = []
        while row not in visited_at:
            visited_at[row] = len(walked)
            edge = next(each for each in self._incoming(row) if is_unordered[self.before[each]])
            walked.append(edge)
            row = self.before[edge]
        cycle = walked[visited_at[row] :][::-1]
        for edge in cycle[:_CYCLE_SHORTENINGS_MAX]:
            rest = self.path(self.after[edge], self.before[edge], shorter_than=len(cycle))
            if rest is not None and len(rest) + 1 < len(cycle):
                cycle = [edge, *rest]
        return cycle

    def _incoming(self, row: int) -> Sequence[int]:
        edges: list[int] = self._edges[self._starts[row] : self._starts[row + 1]]
        return edges
