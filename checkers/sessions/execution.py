"""Construction of an abstract execution (visibility and arbitration) that satisfies given session guarantees.

The guarantees force a least visibility relation, which is reachability in the session graph (see `graph`). It is
optimal, because a read that returns a write would still return it if it saw fewer other writes. A history therefore
satisfies the guarantees if and only if:

1. no read of an initial value sees a write of its key, and
2. the arbitration constraints are acyclic. They are the constraints of the guarantees, plus an edge from every other
   write of the key that a read sees to the write that it returned.

Precondition: the reads-from relation is known, and there are no read anomalies.

Cost: O(n k log n) for n reads and writes in k sessions.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from functools import cached_property, partial
from typing import Final, TypeAlias

import numpy as np

from ..causality.order import Precedence
from ..causality.paths import Predecessors
from ..limits import DEFAULTS
from ..reads_from.explain import Hop
from ..reads_from.relation import INITIAL, Numbers, ReadsFrom
from .graph import EDGE_KINDS, GraphEdges, SessionGraph, concatenate_edges, edges
from .guarantees import Guarantees, Scope
from .lists import VisibilityClocks, WriteLists

WRITE_PAIRS_MAX: Final = DEFAULTS["write-pairs"]
"""Maximum number of pairs of writes to examine that session order leaves unordered."""
_EMPTY: Final = np.zeros(0, dtype=np.int64)


Paths: TypeAlias = tuple[tuple[Hop, ...], ...]


@dataclass(frozen=True, eq=False)
class SessionConflict:
    """The reason why no valid execution exists. Its paths are computed on demand.

    Attributes:
        find: Computes `cycle` and `seen`.
        initial: The index of a read that returned the initial value although it saw a write, or -1.
    """

    find: Callable[[], tuple[tuple[Hop, ...], Paths]]
    initial: int = -1

    @cached_property
    def _paths(self) -> tuple[tuple[Hop, ...], Paths]:
        return self.find()

    @property
    def cycle(self) -> tuple[Hop, ...]:
        """A cycle of ordering constraints; empty if `initial` is set."""
        return self._paths[0]

    @property
    def seen(self) -> Paths:
        """For each read that saw a write but did not return it, the visibility path from the write to the read."""
        return self._paths[1]


@dataclass(frozen=True, eq=False)
class AbstractExecution:
    """An abstract execution that satisfies the guarantees.

    Attributes:
        visibility: The writes that each reader sees.
        orders: Arbitration orders of the writing transactions: one in global scope, possibly several in local scope.
        readers: The transactions whose reads each order explains.
    """

    visibility: VisibilityClocks
    orders: tuple[Numbers, ...]
    readers: tuple[Numbers, ...]


Outcome: TypeAlias = SessionConflict | AbstractExecution


def find_execution(graph: SessionGraph, wanted: Guarantees, scope: Scope, *, limit: int = WRITE_PAIRS_MAX) -> Outcome:
    """Return a valid execution, or the conflict that rules one out.

    Raises:
        TooManyPairs: More than `limit` pairs of writes are unordered by session order.
    """
    visible = graph.visible(wanted)
    precedence = Precedence(graph.size, [(visible.before, visible.after)])
    if precedence.is_cyclic:
        return SessionConflict(partial(_cycle, graph, visible, visible, precedence.order, graph.row))
    visibility = VisibilityClocks(graph, wanted, precedence)
    constraints = _find_constraints(visibility, limit)
    return _arbitrate(visibility, visible, constraints, scope)


@dataclass(frozen=True, eq=False)
class _Constraints:
    """Conflict edges, and auxiliary nodes that represent prefixes of write lists."""

    conflicts: GraphEdges
    prefixes: GraphEdges
    row: Numbers


def _find_constraints(visibility: VisibilityClocks, limit: int) -> _Constraints:
    graph = visibility.graph
    node = graph.writers.node
    read, member = visibility.sibling_sources()
    conflicts, prefixes, rows = [_to_source(visibility, node[member], read)], list[GraphEdges](), [graph.row]
    first = graph.size
    for lists in visibility.lists():
        conflicting = visibility.conflicting_writes(lists, limit)
        conflicts.append(_to_source(visibility, node[lists.member[conflicting.single]], conflicting.single_read))
        conflicts.append(_to_source(visibility, first + conflicting.prefix, conflicting.prefix_read))
        if not lists.is_ordered:
            prefixes.append(_prefix_edges(lists, node, first))
            rows.append(lists.member)
            first += lists.size
    no_edges = edges(_EMPTY, _EMPTY, "prefix")
    return _Constraints(concatenate_edges(*conflicts), concatenate_edges(no_edges, *prefixes), np.concatenate(rows))


def _to_source(visibility: VisibilityClocks, before: Numbers, read: Numbers) -> GraphEdges:
    """Return edges from conflicting writes to the write that each read returned, or to -1 for the initial value."""
    source = visibility.relation.reads[read, 2]
    after = np.where(source == INITIAL, -1, visibility.graph.writers.node[np.maximum(source, 0)])
    return edges(before, after, "conflict", read)


def _prefix_edges(lists: WriteLists, node: Numbers, first: int) -> GraphEdges:
    prefix_nodes = first + np.arange(lists.size)
    continues = np.ones(lists.size, dtype=np.bool_)
    continues[lists.begin] = False
    return concatenate_edges(
        edges(node[lists.member], prefix_nodes, "conflict"),
        edges(np.where(continues, prefix_nodes - 1, -1), prefix_nodes, "conflict"),
    )


def _arbitrate(visibility: VisibilityClocks, visible: GraphEdges, constraints: _Constraints, scope: Scope) -> Outcome:
    """Find an arbitration order that satisfies all conflict edges, either globally or for each session."""
    graph, relation = visibility.graph, visibility.relation
    required = concatenate_edges(visible, graph.arbitrated(visibility.wanted), constraints.prefixes)
    is_initial = constraints.conflicts.after < 0
    if is_initial.any():
        at = int(np.flatnonzero(is_initial)[np.argmin(constraints.conflicts.read[is_initial])])
        read, row = int(constraints.conflicts.read[at]), int(constraints.row[constraints.conflicts.before[at]])
        return SessionConflict(partial(_missed_write, graph, visible, row, read), read)
    reader = relation.reads[constraints.conflicts.read, 0]
    groups = [graph.readers.rows] if scope == "global" else _by_session(relation, graph.readers.rows)
    orders, explained = list[Numbers](), list[Numbers]()
    while groups:
        readers = groups.pop()
        part = np.isin(reader, readers)
        chosen = concatenate_edges(required, GraphEdges(*(column[part] for column in constraints.conflicts)))
        precedence = Precedence(len(constraints.row), [(chosen.before, chosen.after)])
        order = precedence.order
        if precedence.is_cyclic:
            if scope == "local" and (views := _views(relation, readers)):
                groups += views
                continue
            return SessionConflict(partial(_cycle, graph, visible, chosen, order, constraints.row))
        nodes = order[np.isin(order, graph.writers.node[graph.writers.rows])]
        orders.append(graph.row[nodes])
        explained.append(readers)
    return AbstractExecution(visibility, tuple(orders), tuple(explained))


def _by_session(relation: ReadsFrom, readers: Numbers) -> list[Numbers]:
    """Group the readers by session. Returns one empty group if there are no readers."""
    session = relation.session[readers]
    return np.split(readers, np.flatnonzero(np.diff(session)) + 1)[::-1]


def _views(relation: ReadsFrom, readers: Numbers) -> list[Numbers]:
    """Split a session's readers into the completed ones, and each indeterminate one with the completed ones before it.

    An indeterminate transaction may have read after all later operations of its session, so it need not share their
    order. Returns an empty list if no split is possible.
    """
    is_definite = relation.is_definite[readers]
    indeterminate = np.flatnonzero(~is_definite).tolist()
    before = [np.append(readers[:at][is_definite[:at]], readers[at]) for at in indeterminate]
    completed = readers[is_definite]
    groups = [*before, *([completed] if len(completed) else [])]
    return [] if any(len(each) == len(readers) for each in groups) else groups


def _cycle(
    graph: SessionGraph, visible: GraphEdges, chosen: GraphEdges, order: Numbers, row: Numbers
) -> tuple[tuple[Hop, ...], Paths]:
    """Return a short cycle in `chosen`, and the visibility path of each conflicting write in it."""
    cycle = Predecessors(len(row), chosen.before, chosen.after).cycle(order)
    hops = tuple(_hops(graph, chosen, cycle, row))
    predecessors = Predecessors(graph.size, visible.before, visible.after)
    seen = (
        _visibility_path(graph, visible, predecessors, hop.before, hop.read) for hop in hops if hop.kind == "conflict"
    )
    return hops, tuple(dict.fromkeys(seen))


def _missed_write(graph: SessionGraph, visible: GraphEdges, writer: int, read: int) -> tuple[tuple[Hop, ...], Paths]:
    """Return an empty cycle, and the visibility path from a write to a read of the initial value."""
    return (), (
        _visibility_path(graph, visible, Predecessors(graph.size, visible.before, visible.after), writer, read),
    )


def _visibility_path(
    graph: SessionGraph, visible: GraphEdges, predecessors: Predecessors, writer: int, read: int
) -> tuple[Hop, ...]:
    """Return a shortest visibility path from a write to a read that did not return it."""
    begin, end = int(graph.writers.node[writer]), int(graph.readers.node[graph.relation.reads[read, 0]])
    path = predecessors.path(begin, end)
    if path is None:
        raise ValueError("a conflicting write must be visible to the read")
    return tuple(_hops(graph, visible, path, graph.row))


def _hops(graph: SessionGraph, chosen: GraphEdges, path: list[int], row: Numbers) -> list[Hop]:
    """Convert a path or cycle of graph edges into edges between transactions, skipping auxiliary nodes."""
    is_transaction_node = np.zeros(len(row), dtype=np.bool_)
    for nodes in (graph.readers, graph.writers):
        is_transaction_node[nodes.node[nodes.rows]] = True
    start = next((at for at, edge in enumerate(path) if is_transaction_node[chosen.before[edge]]), 0)
    hops, begin = [], -1
    for edge in [*path[start:], *path[:start]]:
        before, after = int(chosen.before[edge]), int(chosen.after[edge])
        if is_transaction_node[before]:
            begin = int(row[before])
        if is_transaction_node[after]:
            why = EDGE_KINDS[int(chosen.why[edge])]
            hops.append(Hop(begin, int(row[after]), why, int(chosen.read[edge])))
    return hops
