"""The causal order of a history: the transitive closure of session order and reads-from."""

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

EdgeKind: TypeAlias = Literal["so", "wr", "conflict", "rb"]
"""The kind of an edge: session order, reads-from, write conflict or real-time order (returns-before)."""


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


class Relation(Precedence):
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
        turn = next((at for at in range(len(steps)) if kinds[at] != kinds[at - 1]), 0)
        return _merge_runs([*steps[turn:], *steps[:turn]])

    def path(self, begin: int, end: int) -> tuple[Hop, ...]:
        """Return a short path between two rows, which is empty if they are equal."""
        if begin == end:
            return ()
        return _merge_runs([self._step(edge) for edge in self.graph.path(begin, end) or ()])

    def _step(self, edge: int) -> Hop:
        at = edge
        for part in self.parts:
            if at < len(part.before):
                return Hop(int(part.before[at]), int(part.after[at]), part.why, int(part.cause[at]))
            at -= len(part.before)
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

    An indeterminate transaction precedes nothing in its session. To keep each causal past a prefix of every chain, such
    a transaction gets its own chain unless it is the last of its session. The rest of each session forms one chain.
    """

    def __init__(self, traced: ReadsFrom) -> None:
        self.traced = traced
        self.rows: Final = len(traced)

    # --- edges

    @cached_property
    def session_edges(self) -> Edges:
        """Edges to each transaction from the last completed transaction before it in its session."""
        by_session = self.traced.by_session
        definite = np.where(self.traced.is_definite[by_session], np.arange(self.rows), -1)
        before = np.append(-1, np.maximum.accumulate(definite))[: self.rows]
        has = before >= chain_offsets(self.traced.session)
        previous = np.empty(self.rows, dtype=np.int64)
        previous[by_session] = np.where(has, by_session[before], -1)
        after = np.flatnonzero(previous >= 0)
        return _edges(previous[after], after, "so")

    @cached_property
    def read_edges(self) -> Edges:
        """Reads-from edges, from the writer to the reader."""
        reader, _, source = self.traced.reads.T
        cause = np.flatnonzero(source != INITIAL)
        return Edges(source[cause], reader[cause], "wr", cause)

    @cached_property
    def causes(self) -> Relation:
        """The union of session order and reads-from."""
        return Relation(self.rows, self.session_edges, self.read_edges)

    def with_edges(self, more: Edges) -> Relation:
        """Return the causal order extended by `more`."""
        return Relation(self.rows, *self.causes.parts, more)

    # --- chains and vector clocks

    @cached_property
    def _chains(self) -> tuple[Numbers, Numbers]:
        traced = self.traced
        is_last = traced.position == np.bincount(traced.session)[traced.session] - 1
        leaves = ~(traced.is_definite | is_last)
        if not leaves.any():
            return traced.session, traced.position
        chain = traced.session.copy()
        chain[leaves] = len(traced.sessions) + np.arange(np.count_nonzero(leaves))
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
        return conflicts(self.traced.reads, self.traced.writes, self.chain, self.place, self.clocks)

    @cached_property
    def is_overwritten(self) -> npt.NDArray[np.bool_]:
        """For each conflict, whether the returned write (or the initial value) causally precedes the conflicting write."""
        source = self.traced.reads[self.conflicts.read, 2]
        came_first = self.precedes(np.maximum(source, 0), self.conflicts.overwriter)
        return np.where(source == INITIAL, True, came_first)

    @cached_property
    def conflict_edges(self) -> Edges:
        """Edges from each conflicting write to the write that the read returned."""
        chosen = np.flatnonzero(~self.is_overwritten)
        read, overwriter = self.conflicts.read[chosen], self.conflicts.overwriter[chosen]
        return Edges(overwriter, self.traced.reads[read, 2], "conflict", read)


def real_time_edges(traced: ReadsFrom) -> tuple[int, Sequence[Edges]]:
    """Return the number of rows and the edges of a graph whose paths are the real-time order. O(n log n).

    Rows after the transactions are *barriers*: moments at which an operation is invoked after another has completed.
    Each completed operation points to the next barrier. Each barrier points to the next one and to the operations
    invoked there. This represents O(n^2) pairs with O(n) edges.
    """
    returned = np.argsort(traced.ended, kind="stable")[: np.count_nonzero(traced.is_definite)]
    over = np.searchsorted(traced.ended[returned], traced.began)  # completions before each invocation
    late = np.flatnonzero((over > 0) & (traced.numbers >= 0))
    is_barrier = np.bincount(over[late]) > 0
    barriers = len(traced) + np.arange(np.count_nonzero(is_barrier))
    following = np.repeat(barriers, np.diff(np.flatnonzero(is_barrier), prepend=0))
    after = barriers[(np.cumsum(is_barrier) - 1)[over[late]]]
    edges = (returned[: len(following)], following), (barriers[:-1], barriers[1:]), (after, late)
    return len(traced) + len(barriers), [_edges(before, after, "rb") for before, after in edges]
