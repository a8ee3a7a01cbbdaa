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
from ..reads_from.reading import Hop
from ..reads_from.traced import INITIAL, Numbers, ReadsFrom
from .guarantees import Guarantees, Scope
from .lists import Sight, WriteLists
from .steps import WHYS, StepEdges, Steps, edges, joined

LIMIT: Final = 4_000_000
"""Maximum number of pairs of writes to examine that session order leaves unordered."""
_NOTHING: Final = np.zeros(0, dtype=np.int64)


Ways: TypeAlias = tuple[tuple[Hop, ...], ...]


@dataclass(frozen=True, eq=False)
class SessionClash:
    """The reason why no valid execution exists. Its paths are computed on demand.

    Attributes:
        find: Computes `cycle` and `seen`.
        initial: The index of a read that returned the initial value although it saw a write, or -1.
    """

    find: Callable[[], tuple[tuple[Hop, ...], Ways]]
    initial: int = -1

    @cached_property
    def _found(self) -> tuple[tuple[Hop, ...], Ways]:
        return self.find()

    @property
    def cycle(self) -> tuple[Hop, ...]:
        """A cycle of ordering constraints; empty if `initial` is set."""
        return self._found[0]

    @property
    def seen(self) -> Ways:
        """For each read that saw a write but did not return it, the visibility path from the write to the read."""
        return self._found[1]


@dataclass(frozen=True, eq=False)
class Visibility:
    """An abstract execution that satisfies the guarantees.

    Attributes:
        sight: The writes that each reader sees.
        orders: Arbitration orders of the writing transactions: one in global scope, possibly several in local scope.
        readers: The transactions whose reads each order explains.
    """

    sight: Sight
    orders: tuple[Numbers, ...]
    readers: tuple[Numbers, ...]


Outcome: TypeAlias = SessionClash | Visibility


def explain(steps: Steps, wanted: Guarantees, scope: Scope, *, limit: int = LIMIT) -> Outcome:
    """Return a valid execution, or the conflict that rules one out.

    Raises:
        TooManyPairs: More than `limit` pairs of writes are unordered by session order.
    """
    visible = steps.visible(wanted)
    precedence = Precedence(steps.size, [(visible.before, visible.after)])
    if precedence.is_cyclic:
        return SessionClash(partial(_cycle, steps, visible, visible, precedence.order, steps.row))
    sight = Sight(steps, wanted, precedence)
    found = _passed_over(sight, limit)
    return _arbitrate(sight, visible, found, scope)


@dataclass(frozen=True, eq=False)
class _Found:
    """Conflict edges, and auxiliary nodes that represent prefixes of write lists."""

    conflicts: StepEdges
    beginnings: StepEdges
    row: Numbers


def _passed_over(sight: Sight, limit: int) -> _Found:
    steps = sight.steps
    node = steps.writers.node
    read, member = sight.beside()
    conflicts, beginnings, rows = [_to_source(sight, node[member], read)], list[StepEdges](), [steps.row]
    first = steps.size
    for lists in sight.lists():
        passed = sight.passed_over(lists, limit)
        conflicts.append(_to_source(sight, node[lists.member[passed.single]], passed.single_read))
        conflicts.append(_to_source(sight, first + passed.prefix, passed.prefix_read))
        if not lists.is_ordered:
            beginnings.append(_beginnings(lists, node, first))
            rows.append(lists.member)
            first += lists.size
    nothing = edges(_NOTHING, _NOTHING, "prefix")
    return _Found(joined(*conflicts), joined(nothing, *beginnings), np.concatenate(rows))


def _to_source(sight: Sight, before: Numbers, read: Numbers) -> StepEdges:
    """Return edges from conflicting writes to the write that each read returned, or to -1 for the initial value."""
    source = sight.traced.reads[read, 2]
    after = np.where(source == INITIAL, -1, sight.steps.writers.node[np.maximum(source, 0)])
    return edges(before, after, "conflict", read)


def _beginnings(lists: WriteLists, node: Numbers, first: int) -> StepEdges:
    here = first + np.arange(lists.size)
    continues = np.ones(lists.size, dtype=np.bool_)
    continues[lists.begin] = False
    return joined(
        edges(node[lists.member], here, "conflict"),
        edges(np.where(continues, here - 1, -1), here, "conflict"),
    )


def _arbitrate(sight: Sight, visible: StepEdges, found: _Found, scope: Scope) -> Outcome:
    """Find an arbitration order that satisfies all conflict edges, either globally or for each session."""
    steps, traced = sight.steps, sight.traced
    demanded = joined(visible, steps.arbitrated(sight.wanted), found.beginnings)
    is_initial = found.conflicts.after < 0
    if is_initial.any():
        at = int(np.flatnonzero(is_initial)[np.argmin(found.conflicts.read[is_initial])])
        read, row = int(found.conflicts.read[at]), int(found.row[found.conflicts.before[at]])
        return SessionClash(partial(_overlooked, steps, visible, row, read), read)
    reader = traced.reads[found.conflicts.read, 0]
    todo = [steps.readers.rows] if scope == "global" else _by_session(traced, steps.readers.rows)
    orders, explained = list[Numbers](), list[Numbers]()
    while todo:
        readers = todo.pop()
        part = np.isin(reader, readers)
        chosen = joined(demanded, StepEdges(*(column[part] for column in found.conflicts)))
        precedence = Precedence(len(found.row), [(chosen.before, chosen.after)])
        order = precedence.order
        if precedence.is_cyclic:
            if scope == "local" and (views := _views(traced, readers)):
                todo += views
                continue
            return SessionClash(partial(_cycle, steps, visible, chosen, order, found.row))
        nodes = order[np.isin(order, steps.writers.node[steps.writers.rows])]
        orders.append(steps.row[nodes])
        explained.append(readers)
    return Visibility(sight, tuple(orders), tuple(explained))


def _by_session(traced: ReadsFrom, readers: Numbers) -> list[Numbers]:
    """Group the readers by session. Returns one empty group if there are no readers."""
    session = traced.session[readers]
    return np.split(readers, np.flatnonzero(np.diff(session)) + 1)[::-1]


def _views(traced: ReadsFrom, readers: Numbers) -> list[Numbers]:
    """Split a session's readers into the completed ones, and each indeterminate one with the completed ones before it.

    An indeterminate transaction may have read after all later operations of its session, so it need not share their
    order. Returns an empty list if no split is possible.
    """
    is_definite = traced.is_definite[readers]
    alone = np.flatnonzero(~is_definite).tolist()
    before = [np.append(readers[:at][is_definite[:at]], readers[at]) for at in alone]
    completed = readers[is_definite]
    found = [*before, *([completed] if len(completed) else [])]
    return [] if any(len(each) == len(readers) for each in found) else found


def _cycle(
    steps: Steps, visible: StepEdges, chosen: StepEdges, order: Numbers, row: Numbers
) -> tuple[tuple[Hop, ...], Ways]:
    """Return a short cycle in `chosen`, and the visibility path of each conflicting write in it."""
    cycle = Predecessors(len(row), chosen.before, chosen.after).cycle(order)
    hops = tuple(_hops(steps, chosen, cycle, row))
    predecessors = Predecessors(steps.size, visible.before, visible.after)
    seen = (_way(steps, visible, predecessors, hop.before, hop.read) for hop in hops if hop.why == "conflict")
    return hops, tuple(dict.fromkeys(seen))


def _overlooked(steps: Steps, visible: StepEdges, writer: int, read: int) -> tuple[tuple[Hop, ...], Ways]:
    """Return an empty cycle, and the visibility path from a write to a read of the initial value."""
    return (), (_way(steps, visible, Predecessors(steps.size, visible.before, visible.after), writer, read),)


def _way(steps: Steps, visible: StepEdges, predecessors: Predecessors, writer: int, read: int) -> tuple[Hop, ...]:
    """Return a shortest visibility path from a write to a read that did not return it."""
    begin, end = int(steps.writers.node[writer]), int(steps.readers.node[steps.traced.reads[read, 0]])
    path = predecessors.path(begin, end)
    if path is None:
        raise ValueError("a conflicting write must be visible to the read")
    return tuple(_hops(steps, visible, path, steps.row))


def _hops(steps: Steps, chosen: StepEdges, path: list[int], row: Numbers) -> list[Hop]:
    """Convert a path or cycle of graph edges into edges between transactions, skipping auxiliary nodes."""
    is_own = np.zeros(len(row), dtype=np.bool_)
    for nodes in (steps.readers, steps.writers):
        is_own[nodes.node[nodes.rows]] = True
    turn = next((at for at, edge in enumerate(path) if is_own[chosen.before[edge]]), 0)
    hops, begin = [], -1
    for edge in [*path[turn:], *path[:turn]]:
        before, after = int(chosen.before[edge]), int(chosen.after[edge])
        if is_own[before]:
            begin = int(row[before])
        if is_own[after]:
            why = WHYS[int(chosen.why[edge])]
            hops.append(Hop(begin, int(row[after]), why, int(chosen.read[edge])))
    return hops
