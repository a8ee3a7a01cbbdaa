"""The causal order of a history: the transitive closure of session order and reads-from.

See `order` for the terms *row*, *chain* and *place*.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Final, Literal, TypeAlias

import numpy as np
import numpy.typing as npt

from ...histories.columnar.columns import stable_argsort
from ..reads_from.explain import Hop
from ..reads_from.relation import INITIAL, Numbers, ReadsFrom, chain_offsets, positions
from .order import Clocks, Conflicts, Precedence, concatenate_edges, conflicts, precedes
from .paths import Predecessors

EdgeKind: TypeAlias = Literal["so", "wr", "conflict", "rb", "bridge"]
"""The kind of an edge: session order, reads-from, write conflict, real-time order, or a bridge (see `joined_order`)."""


@dataclass(frozen=True, eq=False)
class Edges:
    """Edges of one kind between transactions. `cause` is the index of the read that induces each edge, or -1."""

    before: Numbers
    after: Numbers
    why: EdgeKind
    cause: Numbers


def _edges(before: Numbers, after: Numbers, why: EdgeKind) -> Edges:
    """Return edges that no read induces."""
    return Edges(before, after, why, np.broadcast_to(np.int64(-1), len(before)))


class OrderGraph(Precedence):
    """A union of edges of several kinds, with path and cycle search for explanations."""

    def __init__(self, rows: int, *parts: Edges) -> None:
        super().__init__(rows, [(part.before, part.after) for part in parts])
        self.parts = parts

    @cached_property
    def graph(self) -> Predecessors:
        return Predecessors(self.rows, *concatenate_edges(self.edges))

    def cycle(self) -> tuple[Hop, ...]:
        """Return a short cycle, rotated to start where the kind of edge changes."""
        steps = [self._step(edge) for edge in self.graph.cycle(self.order)]
        kinds = [step.kind for step in steps]
        start = next((at for at in range(len(steps)) if kinds[at] != kinds[at - 1]), 0)
        return _merge_runs([*steps[start:], *steps[:start]])

    def path(self, begin: int, end: int) -> tuple[Hop, ...]:
        """Return a short path between two rows, which is empty if they are equal."""
        if begin == end:
            return ()
        return _merge_runs([self._step(edge) for edge in self.graph.path(begin, end) or ()])

    def _step(self, edge: int) -> Hop:
        offset = edge
        for part in self.parts:
            if offset < len(part.before):
                return Hop(int(part.before[offset]), int(part.after[offset]), part.why, int(part.cause[offset]))
            offset -= len(part.before)
        raise IndexError(edge)


def _merge_runs(steps: list[Hop]) -> tuple[Hop, ...]:
    """Merge consecutive session-order or real-time edges, since both relations are transitive."""
    merged: list[Hop] = []
    for step in steps:
        if merged and step.kind in {"so", "rb"} and merged[-1].kind == step.kind:
            merged[-1] = Hop(merged[-1].before, step.after, step.kind)
        else:
            merged.append(step)
    return tuple(merged)


class CausalOrder:
    """The causal order induced by session order and reads-from.

    An indeterminate transaction may take effect after later transactions of its session, so session order has no edge
    from it. Each causal past must be a prefix of every chain, so such a transaction gets its own chain unless it is the
    last of its session. The rest of each session forms one chain.
    """

    def __init__(self, relation: ReadsFrom) -> None:
        self.relation = relation
        self.rows: Final = len(relation)

    @property
    def exact(self) -> CausalOrder:
        """The order without any added edges. It differs from this one only in a `JoinedOrder`."""
        return self

    # --- edges

    @cached_property
    def bridges(self) -> Edges:
        """The edges that this order adds to the exact one."""
        return _edges(np.zeros(0, np.int64), np.zeros(0, np.int64), "bridge")

    @cached_property
    def session_edges(self) -> Edges:
        """Edges to each transaction from the last completed transaction before it in its session."""
        by_session = self.relation.by_session
        definite = np.where(self.relation.is_definite[by_session], np.arange(self.rows), -1)
        before = np.append([-1], np.maximum.accumulate(definite))[: self.rows]
        has_previous = before >= chain_offsets(self.relation.session)
        previous = np.empty(self.rows, dtype=np.int64)
        previous[by_session] = np.where(has_previous, by_session[before], -1)
        after = np.flatnonzero(previous >= 0)
        return _edges(previous[after], after, "so")

    @cached_property
    def read_edges(self) -> Edges:
        """Reads-from edges, from the writer to the reader."""
        reader, _, source = self.relation.reads.T
        cause = np.flatnonzero(source != INITIAL)
        return Edges(source[cause], reader[cause], "wr", cause)

    @cached_property
    def causes(self) -> OrderGraph:
        """The union of session order and reads-from."""
        return OrderGraph(self.rows, self.session_edges, self.read_edges)

    def with_edges(self, extra_edges: Edges) -> OrderGraph:
        """Return the causal order extended by `more`."""
        return OrderGraph(self.rows, *self.causes.parts, extra_edges)

    # --- chains and vector clocks

    @cached_property
    def _chains(self) -> tuple[Numbers, Numbers]:
        relation = self.relation
        is_last = relation.position == np.bincount(relation.session)[relation.session] - 1
        needs_own_chain = ~(relation.is_definite | is_last)
        if not needs_own_chain.any():
            return relation.session, relation.position
        chain = relation.session.copy()
        chain[needs_own_chain] = len(relation.sessions) + np.arange(np.count_nonzero(needs_own_chain))
        return chain, positions(chain, stable_argsort(chain))

    @property
    def chain(self) -> Numbers:
        """The chain of each transaction."""
        return self._chains[0]

    @property
    def place(self) -> Numbers:
        """The 0-based position of each transaction in its chain."""
        return self._chains[1]

    @property
    def chains(self) -> int:
        """The number of chains."""
        return int(self.chain.max(initial=-1)) + 1

    @cached_property
    def clocks(self) -> Clocks:
        """The vector clock of each transaction. Requires an acyclic causal order."""
        return self.causes.clocks(self.chain, self.place)

    def precedes(self, one: Numbers, other: Numbers) -> npt.NDArray[np.bool_]:
        """Return, for each pair, whether `one` is in the causal past of `other` or equal to it."""
        return precedes(one, other, self.chain, self.place, self.clocks)

    # --- write conflicts

    @cached_property
    def conflicts(self) -> Conflicts:
        """For each read, the writes in its causal past that conflict with the write it returned."""
        return conflicts(self.relation.reads, self.relation.writes, self.chain, self.place, self.clocks)

    @cached_property
    def is_overwritten(self) -> npt.NDArray[np.bool_]:
        """For each conflict, whether the returned write (or the initial value) causally precedes the conflicting write."""
        source = self.relation.reads[self.conflicts.read, 2]
        source_precedes = self.precedes(np.maximum(source, 0), self.conflicts.overwriter)
        return np.where(source == INITIAL, True, source_precedes)

    @cached_property
    def conflict_edges(self) -> Edges:
        """Edges from each conflicting write to the write that the read returned."""
        chosen = np.flatnonzero(~self.is_overwritten)
        read, overwriter = self.conflicts.read[chosen], self.conflicts.overwriter[chosen]
        return Edges(overwriter, self.relation.reads[read, 2], "conflict", read)


def real_time_edges(relation: ReadsFrom) -> tuple[int, Sequence[Edges]]:
    """Return the number of rows and the edges of a graph whose paths are the real-time order. O(n log n).

    Rows after the transactions are *barriers*: moments at which an operation is invoked after another has completed.
    Each completed operation points to the next barrier. Each barrier points to the next one and to the operations
    invoked there. This represents O(n^2) pairs with O(n) edges.
    """
    by_completion = np.argsort(relation.ended, kind="stable")[: np.count_nonzero(relation.is_definite)]
    # The number of completions before each invocation.
    completed_before = np.searchsorted(relation.ended[by_completion], relation.began)
    has_predecessor = np.flatnonzero((completed_before > 0) & (relation.numbers >= 0))
    is_barrier = np.bincount(completed_before[has_predecessor]) > 0
    barriers = len(relation) + np.arange(np.count_nonzero(is_barrier))
    next_barrier = np.repeat(barriers, np.diff(np.flatnonzero(is_barrier), prepend=0))
    after = barriers[(np.cumsum(is_barrier) - 1)[completed_before[has_predecessor]]]
    edges = (by_completion[: len(next_barrier)], next_barrier), (barriers[:-1], barriers[1:]), (after, has_predecessor)
    return len(relation) + len(barriers), [_edges(before, after, "rb") for before, after in edges]
