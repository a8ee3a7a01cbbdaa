"""Paths that cover every transition of a graph.

Each path follows a shortest route to the shallowest state that has an unplayed step. From there it takes unplayed
steps for as long as it can. When its state has none, a breadth-first search looks for a state nearby that has, and the
path ends if there is none. The search is limited in proportion to the cost of starting a new path.

The paths are chosen while they are played, because the implementation decides where a nondeterministic step leads.
The vertices are therefore sets of candidates, as in the subset construction, and the edge of such a step is learned by
playing it. In a deterministic graph every vertex is one state, and all edges are known in advance.

Cost: O(transitions) memory, and time linear in the steps played for a bounded number of transitions per state.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Generator, Iterator
from dataclasses import dataclass, field
from typing import Any, Final, TypeAlias

from .graph import ROOT, Graph, States, Step, TooManyStates
from .player import Chooser

PATH_STEPS_MAX: Final = 1_000
"""The length at which a path ends, so that a failure is cheap to shrink. It is greater for a path to a deep state."""

SEARCHED_VERTICES_PER_STEP: Final = 8
"""The number of vertices that the search for an unplayed step may expand for each step that a new path would cost."""

ATTEMPTS_MAX: Final = 32
"""The number of consecutive paths that may miss a vertex, because the implementation took other branches."""

RETRIED_STEPS_MAX: Final = 20_000
"""Until the cover has played this many steps, a missed vertex is tried again later instead of being given up."""

_Trail: TypeAlias = tuple[Any, Step] | None
"""A sequence of steps as a linked list, from the last to the first."""


@dataclass(eq=False, slots=True)
class _Vertex:
    """A set of candidates.

    Attributes:
        unplayed: The steps still to play, from the last to the first. Each appears once for each of its targets.
        edges: The vertex to which each step leads, or most recently led.
        parent: The previous vertex and the step on the shortest known route, or None for the root.
        trail: The steps by which a path has reached the vertex, if any step has been nondeterministic.
        is_exhausted: Whether no unplayed step can be reached from the vertex by known edges.
    """

    states: States
    unplayed: list[Step]
    parent: tuple[_Vertex, Step] | None
    depth: int
    edges: dict[Step, _Vertex] = field(default_factory=dict)
    trail: _Trail = None
    is_queued: bool = True
    is_exhausted: bool = False


class Cover:
    """An iterable of choosers that together play every step in every state that the implementation reaches.

    Each must be played to its end before the next is requested.
    """

    def __init__(self, graph: Graph, vertices_max: int, on_work: Callable[[], None] = lambda: None) -> None:
        """Prepare the cover. Its choosers raise `TooManyStates` if there are more than `vertices_max` vertices."""
        self._graph, self._vertices_max, self._on_work = graph, vertices_max, on_work
        self._vertices: dict[Any, _Vertex] = {}
        self._queue: deque[_Vertex] = deque()
        self._has_branched = False
        self._steps = 0
        self._root = self._discover((ROOT,), None)

    def __iter__(self) -> Iterator[Chooser]:
        while self._queue:
            goal, misses = self._queue[0], 0
            while goal.unplayed and misses < ATTEMPTS_MAX:
                before = len(goal.unplayed)
                # The shortest route may join edges that an implementation with hidden state never takes in one path.
                route = _unwind(goal.trail) if misses % 2 and goal.trail else self._route(goal)
                yield _as_chooser(self._path(route))
                misses = misses + 1 if len(goal.unplayed) == before else 0
            self._queue.popleft()
            goal.is_queued = bool(goal.unplayed) and self._steps < RETRIED_STEPS_MAX
            if goal.is_queued:
                self._queue.append(goal)

    def _path(self, route: list[Step]) -> Generator[Step | None, States]:
        """Yield the steps of a path that begins with the reversed `route`, and receive the candidates after each."""
        vertex = self._root
        trail: _Trail = None
        steps_max = max(PATH_STEPS_MAX, 4 * len(route))
        yield None  # receives the root
        for _ in range(steps_max):
            if route and route[-1] in vertex.edges:
                step = route.pop()
            elif vertex.unplayed:
                step, route = vertex.unplayed.pop(), []
            elif route := self._route_to_unplayed(vertex):
                step = route.pop()
            else:
                break
            self._steps += 1
            states = yield step
            expected = vertex.edges.get(step)
            vertex = expected if expected and expected.states == states else self._learn(vertex, step, states)
            trail = (trail, step)
            if self._has_branched and vertex.unplayed:
                vertex.trail = trail
                if not vertex.is_queued:  # it was given up, so this chance is used at once
                    vertex.is_queued, route = True, []
                    self._queue.append(vertex)

    def _route(self, vertex: _Vertex) -> list[Step]:
        """Return the steps of the shortest known route to `vertex`, from the last to the first."""
        route = []
        while vertex.parent is not None:
            vertex, step = vertex.parent
            route.append(step)
        return route

    def _route_to_unplayed(self, start: _Vertex) -> list[Step]:
        """Return the reversed route to a nearest vertex with an unplayed step, or nothing if a new path is cheaper."""
        depth = max(start.depth, self._queue[0].depth)
        limit = SEARCHED_VERTICES_PER_STEP * (depth + 1)
        trails: dict[_Vertex, _Trail] = {start: None}
        frontier = [(start, 1)]
        for expanded, (vertex, distance) in enumerate(frontier):
            if expanded == limit:
                return []
            for step, target in vertex.edges.items():
                if target.unplayed and distance <= target.depth:
                    return _unwind((trails[vertex], step))
                if not target.is_exhausted and target not in trails:
                    trails[target] = (trails[vertex], step)
                    frontier.append((target, distance + 1))
        if not any(vertex.unplayed for vertex in trails):
            for vertex in trails:
                vertex.is_exhausted = True
        return []

    def _learn(self, source: _Vertex, step: Step, states: States) -> _Vertex:
        """Record that `step` has led from `source` to the candidates `states`, and return their vertex."""
        self._has_branched = True
        target = source.edges[step] = self._vertices.get(_key(states)) or self._discover(states, (source, step))
        if source.depth + 1 < target.depth:
            target.parent, target.depth = (source, step), source.depth + 1
        return target

    def _discover(self, states: States, parent: tuple[_Vertex, Step] | None) -> _Vertex:
        """Add a vertex and, in breadth-first order, all new ones to which deterministic steps lead from it."""
        added = [self._add(states, parent)]
        for vertex in added:
            self._on_work()
            if len(vertex.states) == 1:
                for step, targets in self._graph.moves(vertex.states[0]).items():
                    if len(targets) == 1:
                        target = self._vertices.get(targets)
                        if target is None:
                            added.append(target := self._add(targets, (vertex, step)))
                        vertex.edges[step] = target
        return added[0]

    def _add(self, states: States, parent: tuple[_Vertex, Step] | None) -> _Vertex:
        if len(self._vertices) > self._vertices_max:  # the root does not count
            raise TooManyStates
        moves = self._graph.moves(states[0])
        steps = [step for step in reversed(self._graph.common_steps(states)) for _ in moves[step]]
        # Steps that return to the state are played first, because they do not end the visit.
        steps.sort(key=lambda step: moves[step] == states)
        vertex = self._vertices[_key(states)] = _Vertex(states, steps, parent, parent[0].depth + 1 if parent else 0)
        self._queue.append(vertex)
        return vertex


def _key(states: States) -> Any:
    return states if len(states) == 1 else frozenset(states)


def _unwind(trail: _Trail) -> list[Step]:
    steps = []
    while trail is not None:
        trail, step = trail
        steps.append(step)
    return steps


def _as_chooser(path: Generator[Step | None, States]) -> Chooser:
    next(path)  # it now waits for the root

    def choose(states: States) -> Step | None:
        try:
            return path.send(states)
        except StopIteration:
            return None

    return choose
