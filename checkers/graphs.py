"""Directed graphs of Python values: topological sorting, session and real-time order, and the graph of an anomaly."""

from __future__ import annotations

from collections.abc import Collection, Container, Hashable, Iterable, Iterator, Mapping, Sequence
from itertools import chain
from typing import Any, NamedTuple, TypeVar

lazy import networkx as nx

V = TypeVar("V", bound=Hashable)


class Edge(NamedTuple):
    """A dependency between two vertices of an anomaly, with its kind (a word, or "") and its reason (a sentence)."""

    before: Hashable
    after: Hashable
    kind: str
    reason: str


def anomaly_graph(edges: Iterable[Edge]) -> nx.MultiDiGraph[Any]:
    """Return the networkx graph for `Anomaly.graph`."""
    graph: nx.MultiDiGraph[Any] = nx.MultiDiGraph()
    for before, after, kind, reason in edges:
        attributes: dict[str, Any] = {"kind": kind} if kind else {}
        graph.add_edge(before, after, **attributes, reason=reason)
    return graph


def in_graph_order(edges: Collection[Edge]) -> list[Edge]:
    """Return the edges in networkx's iteration order: by source, then by target, each in order of first appearance."""
    between: dict[Hashable, dict[Hashable, list[Edge]]] = {vertex: {} for edge in edges for vertex in edge[:2]}
    for edge in edges:
        between[edge.before].setdefault(edge.after, []).append(edge)
    return [edge for ends in between.values() for parallel in ends.values() for edge in parallel]


def topological_sort(successors: Mapping[V, Collection[V]]) -> tuple[list[V], list[V]]:
    """Return the vertices in topological order (Kahn 1962), and those left over because they are on or after a cycle."""
    in_degree = dict.fromkeys(successors, 0)
    for vertex in chain.from_iterable(successors.values()):
        in_degree[vertex] = in_degree.get(vertex, 0) + 1
    order = [vertex for vertex, count in in_degree.items() if not count]
    for vertex in order:
        for successor in successors.get(vertex, ()):
            in_degree[successor] -= 1
            if not in_degree[successor]:
                order.append(successor)
    return order, [vertex for vertex, count in in_degree.items() if count]


def session_edges(
    numbers: Iterable[int], completed: Container[int], session: Sequence[Hashable]
) -> Iterator[tuple[int, int]]:
    """Yield the transitive reduction of session order on these operations. Only completed ones have successors."""
    latest: dict[Hashable, int] = {}
    for number in sorted(numbers):
        if session[number] in latest:
            yield latest[session[number]], number
        if number in completed:
            latest[session[number]] = number


def real_time_edges(
    numbers: Iterable[int], completed: Container[int], began: Sequence[int], ended: Sequence[int]
) -> Iterator[tuple[int, int]]:
    """Yield the transitive reduction of real-time order on these operations. Only completed ones have successors."""
    latest: list[int] = []
    for time, number in sorted((times[each], each) for each in numbers for times in (began, ended)):
        if time == began[number]:
            yield from ((earlier, number) for earlier in latest)
        elif number in completed:
            latest = [*(other for other in latest if ended[other] > began[number]), number]
