"""Directed graphs of Python values: their order, and the graph that an anomaly carries."""

from __future__ import annotations

from collections.abc import Collection, Hashable, Iterable, Mapping
from itertools import chain
from typing import TYPE_CHECKING, Any, NamedTuple, TypeVar

if TYPE_CHECKING:
    import networkx as nx

V = TypeVar("V", bound=Hashable)


class Edge(NamedTuple):
    """One vertex of an anomaly before another; why in a word, where there is one, and in a sentence."""

    before: Hashable
    after: Hashable
    kind: str
    reason: str


def anomaly_graph(edges: Iterable[Edge]) -> nx.MultiDiGraph[Any]:
    """What `Anomaly.graph` holds."""
    import networkx as nx  # noqa: PLC0415  # heavy, and only those need it who ask for the graph

    graph: nx.MultiDiGraph[Any] = nx.MultiDiGraph()
    for before, after, kind, reason in edges:
        told: dict[str, Any] = {"kind": kind} if kind else {}
        graph.add_edge(before, after, **told, reason=reason)
    return graph


def as_listed(edges: Collection[Edge]) -> list[Edge]:
    """The edges as that graph lists them: by where they begin, then by where they end, each as it was first met."""
    between: dict[Hashable, dict[Hashable, list[Edge]]] = {vertex: {} for edge in edges for vertex in edge[:2]}
    for edge in edges:
        between[edge.before].setdefault(edge.after, []).append(edge)
    return [edge for ends in between.values() for parallel in ends.values() for edge in parallel]


def topological(after: Mapping[V, Collection[V]]) -> tuple[list[V], list[V]]:
    """The vertices along the edges (Kahn 1962), and those that have no such place, since they are on a cycle or behind one."""
    waits = dict.fromkeys(after, 0)
    for vertex in chain.from_iterable(after.values()):
        waits[vertex] = waits.get(vertex, 0) + 1
    order = [vertex for vertex, count in waits.items() if not count]
    for vertex in order:
        for later in after.get(vertex, ()):
            waits[later] -= 1
            if not waits[later]:
                order.append(later)
    return order, [vertex for vertex, count in waits.items() if count]
