"""Whether some visibility and some order of writes explain the reads of a history, with given session guarantees.

There is a least visibility that the guarantees force: it is reachability (see `steps`). It is the best one, since a read
that returned a write while it saw more would also return it if it saw less. So the history has the guarantees if and only
if (i) no read that returned what was there at first sees a write of its key, and (ii) what arbitration must contain has no
cycle: what the guarantees demand, and for each read every other write of its key that it saw before the one that it returned.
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
"""How many pairs of writes that no session orders are looked at."""
_NOTHING: Final = np.zeros(0, dtype=np.int64)


Ways: TypeAlias = tuple[tuple[Hop, ...], ...]


@dataclass(frozen=True, eq=False)
class SessionClash:
    """Why there is no explanation; the ways are looked for when somebody asks for them.

    Attributes:
        find: finds `cycle` and `seen`.
        initial: a read of the initial value that saw a write, a row of the reads, or -1.
    """

    find: Callable[[], tuple[tuple[Hop, ...], Ways]]
    initial: int = -1

    @cached_property
    def _found(self) -> tuple[tuple[Hop, ...], Ways]:
        return self.find()

    @property
    def cycle(self) -> tuple[Hop, ...]:
        """A cycle of what must come before what; () where a read of the initial value saw a write."""
        return self._found[0]

    @property
    def seen(self) -> Ways:
        """For each read that saw a write and did not return it, the way from the write to the read."""
        return self._found[1]


@dataclass(frozen=True, eq=False)
class Visibility:
    """How it holds: what each reader sees, and for each scope an order of the writes.

    Attributes:
        sight: what readers see; None where nobody needed it.
        orders: transactions that write, in the order of arbitration; one for everybody, or more in local scope.
        readers: the transactions whose reads each order explains.
    """

    sight: Sight
    orders: tuple[Numbers, ...]
    readers: tuple[Numbers, ...]


Outcome: TypeAlias = SessionClash | Visibility


def explain(steps: Steps, wanted: Guarantees, scope: Scope, *, limit: int = LIMIT) -> Outcome:
    """An explanation of the reads, or why there is none. O(n k log n) for n reads and writes of k sessions.

    Raises:
        TooMany: writes that no session orders, in more pairs than the limit allows.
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
    """Writes that reads passed over, and the nodes that stand for beginnings of lists."""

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
    nothing = edges(_NOTHING, _NOTHING, "gather")
    return _Found(joined(*conflicts), joined(nothing, *beginnings), np.concatenate(rows))


def _to_source(sight: Sight, before: Numbers, read: Numbers) -> StepEdges:
    """From what a read passed over to what it returned; to -1 where that was there at first."""
    source = sight.traced.reads[read, 2]
    after = np.where(source == INITIAL, -1, sight.steps.writers.node[np.maximum(source, 0)])
    return edges(before, after, "conflict", read)


def _beginnings(lists: WriteLists, node: Numbers, first: int) -> StepEdges:
    here = first + np.arange(lists.size)
    goes_on = np.ones(lists.size, dtype=np.bool_)
    goes_on[lists.begin] = False
    return joined(
        edges(node[lists.member], here, "conflict"),
        edges(np.where(goes_on, here - 1, -1), here, "conflict"),
    )


def _arbitrate(sight: Sight, visible: StepEdges, found: _Found, scope: Scope) -> Outcome:
    """One order of writes that all conflicts allow, or one for those of each session."""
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
    """The readers of each session; one empty part where there are none."""
    session = traced.session[readers]
    return np.split(readers, np.flatnonzero(np.diff(session)) + 1)[::-1]


def _views(traced: ReadsFrom, readers: Numbers) -> list[Numbers]:
    """Of the readers of a session, in its order, those that completed; and each other one with those before it; none if it is one.

    What nobody completed may have read after all that its session went on to do, so that it shares no order with that.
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
    """A short cycle of the chosen edges, and how the writes in it that reads passed over came to be seen."""
    cycle = Predecessors(len(row), chosen.before, chosen.after).cycle(order)
    hops = tuple(_hops(steps, chosen, cycle, row))
    ways = Predecessors(steps.size, visible.before, visible.after)
    seen = (_way(steps, visible, ways, hop.before, hop.read) for hop in hops if hop.why == "conflict")
    return hops, tuple(dict.fromkeys(seen))


def _overlooked(steps: Steps, visible: StepEdges, writer: int, read: int) -> tuple[tuple[Hop, ...], Ways]:
    """No cycle, and how a read of the initial value came to see a write."""
    return (), (_way(steps, visible, Predecessors(steps.size, visible.before, visible.after), writer, read),)


def _way(steps: Steps, visible: StepEdges, ways: Predecessors, writer: int, read: int) -> tuple[Hop, ...]:
    """A shortest way on which a write came to be seen by a read that did not return it."""
    begin, end = int(steps.writers.node[writer]), int(steps.readers.node[steps.traced.reads[read, 0]])
    path = ways.path(begin, end)
    if path is None:
        raise ValueError("what a read passed over is seen by it")
    return tuple(_hops(steps, visible, path, steps.row))


def _hops(steps: Steps, chosen: StepEdges, path: list[int], row: Numbers) -> list[Hop]:
    """A path or a cycle of edges as steps from one transaction to another, without the nodes that stand for several."""
    is_own = np.zeros(len(row), dtype=np.bool_)
    for kept in (steps.readers, steps.writers):
        is_own[kept.node[kept.rows]] = True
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
