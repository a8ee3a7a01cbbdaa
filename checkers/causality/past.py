"""The causal order of a history of reads and writes: session order and who read from whom."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Final, Literal, TypeAlias

import numpy as np
import numpy.typing as npt

from ...histories.columns import sorted_by
from ..reads_from.reading import Hop
from ..reads_from.traced import INITIAL, Numbers, ReadsFrom, beginnings, positions
from .order import Clocks, Conflicts, Precedence, conflicts, joined, precedes
from .paths import Predecessors

Why: TypeAlias = Literal["so", "wr", "conflict", "rb"]
"""The reason of an edge: session order, read-from, a read that passed over a write, real time."""


@dataclass(frozen=True, eq=False)
class Edges:
    """Edges between transactions. `cause` is a row of the reads, for those that are there because of a read; else -1."""

    before: Numbers
    after: Numbers
    why: Why
    cause: Numbers


def _edges(before: Numbers, after: Numbers, why: Why) -> Edges:
    """Edges that are there because of no read."""
    return Edges(before, after, why, np.broadcast_to(np.int64(-1), len(before)))


class Relation(Precedence):
    """Edges for several reasons together, and their paths and cycles."""

    def __init__(self, rows: int, *parts: Edges) -> None:
        super().__init__(rows, [(part.before, part.after) for part in parts])
        self.parts = parts

    @cached_property
    def graph(self) -> Predecessors:
        """For paths and cycles."""
        return Predecessors(self.rows, *joined(self.edges))

    def cycle(self) -> tuple[Hop, ...]:
        """A short cycle; it begins where a step of another kind does."""
        steps = [self._step(edge) for edge in self.graph.cycle(self.order)]
        kinds = [step.why for step in steps]
        turn = next((at for at in range(len(steps)) if kinds[at] != kinds[at - 1]), 0)
        return _merged([*steps[turn:], *steps[:turn]])

    def path(self, begin: int, end: int) -> tuple[Hop, ...]:
        """A short path from one row to another; none where they are one."""
        if begin == end:
            return ()
        return _merged([self._step(edge) for edge in self.graph.path(begin, end) or ()])

    def _step(self, edge: int) -> Hop:
        at = edge
        for part in self.parts:
            if at < len(part.before):
                return Hop(int(part.before[at]), int(part.after[at]), part.why, int(part.cause[at]))
            at -= len(part.before)
        raise IndexError(edge)


def _merged(steps: list[Hop]) -> tuple[Hop, ...]:
    """With runs of one session or of real time as one step each: both are transitive."""
    merged: list[Hop] = []
    for step in steps:
        if merged and step.why in {"so", "rb"} and merged[-1].why == step.why:
            merged[-1] = Hop(merged[-1].before, step.after, step.why)
        else:
            merged.append(step)
    return tuple(merged)


class CausalOrder:
    """What comes before what, as far as sessions and reads say.

    A transaction that is not definite comes before nothing of its session. So that the past of a transaction is a prefix of
    every chain, each such one that something follows is a chain of its own, and a session without these is a chain.
    """

    def __init__(self, traced: ReadsFrom) -> None:
        self.traced = traced
        self.rows: Final = len(traced)

    # --- edges

    @cached_property
    def session_edges(self) -> Edges:
        """From each definite transaction to the next of its session, and to those after it that are not definite."""
        by_session = self.traced.by_session
        definite = np.where(self.traced.is_definite[by_session], np.arange(self.rows), -1)
        before = np.append(-1, np.maximum.accumulate(definite))[: self.rows]
        has = before >= beginnings(self.traced.session)
        previous = np.empty(self.rows, dtype=np.int64)
        previous[by_session] = np.where(has, by_session[before], -1)
        after = np.flatnonzero(previous >= 0)
        return _edges(previous[after], after, "so")

    @cached_property
    def read_edges(self) -> Edges:
        """From the write to the read."""
        reader, _, source = self.traced.reads.T
        cause = np.flatnonzero(source != INITIAL)
        return Edges(source[cause], reader[cause], "wr", cause)

    @cached_property
    def causes(self) -> Relation:
        """Both together: the causal order."""
        return Relation(self.rows, self.session_edges, self.read_edges)

    def with_edges(self, more: Edges) -> Relation:
        """The causes, and these edges."""
        return Relation(self.rows, *self.causes.parts, more)

    # --- chains and past

    @cached_property
    def _chains(self) -> tuple[Numbers, Numbers]:
        traced = self.traced
        is_last = traced.position == np.bincount(traced.session)[traced.session] - 1
        leaves = ~(traced.is_definite | is_last)
        if not leaves.any():
            return traced.session, traced.position
        chain = traced.session.copy()
        chain[leaves] = len(traced.sessions) + np.arange(np.count_nonzero(leaves))
        return chain, positions(chain, sorted_by(chain))

    @property
    def chain(self) -> Numbers:
        """The chain of each transaction."""
        return self._chains[0]

    @property
    def place(self) -> Numbers:
        """Its place there, from 0."""
        return self._chains[1]

    @property
    def chains(self) -> int:
        """How many chains there are."""
        return int(self.chain.max(initial=-1)) + 1

    @cached_property
    def clocks(self) -> Clocks:
        """The past of each transaction, where nothing is its own cause."""
        return self.causes.clocks(self.chain, self.place)

    def precedes(self, one: Numbers, other: Numbers) -> npt.NDArray[np.bool_]:
        """Whether one transaction is in the past of the other, or is it."""
        return precedes(one, other, self.chain, self.place, self.clocks)

    # --- what reads say of writes

    @cached_property
    def conflicts(self) -> Conflicts:
        """The writes that reads passed over."""
        return conflicts(self.traced.reads, self.traced.writes, self.chain, self.place, self.clocks)

    @cached_property
    def is_overwritten(self) -> npt.NDArray[np.bool_]:
        """Of each conflict, whether the write that was read is in the past of the other one, as all initial values are."""
        source = self.traced.reads[self.conflicts.read, 2]
        came_first = self.precedes(np.maximum(source, 0), self.conflicts.overwriter)
        return np.where(source == INITIAL, True, came_first)

    @cached_property
    def conflict_edges(self) -> Edges:
        """From a write that a read passed over to the one that it returned."""
        chosen = np.flatnonzero(~self.is_overwritten)
        read, overwriter = self.conflicts.read[chosen], self.conflicts.overwriter[chosen]
        return Edges(overwriter, self.traced.reads[read, 2], "conflict", read)


def real_time_edges(traced: ReadsFrom) -> tuple[int, Sequence[Edges]]:
    """What had returned before what began, as paths; and how many rows there are with it. O(n log n).

    Rows behind the transactions are *barriers*: each is a moment at which something begins after something has returned.
    What returns leads to the next barrier, a barrier to the one after it, and to what begins there. That is O(n) edges for
    O(n^2) pairs.
    """
    returned = np.argsort(traced.ended, kind="stable")[: np.count_nonzero(traced.is_definite)]
    over = np.searchsorted(traced.ended[returned], traced.began)  # how many had returned when each began
    late = np.flatnonzero((over > 0) & (traced.numbers >= 0))
    is_barrier = np.bincount(over[late]) > 0
    barriers = len(traced) + np.arange(np.count_nonzero(is_barrier))
    following = np.repeat(barriers, np.diff(np.flatnonzero(is_barrier), prepend=0))
    after = barriers[(np.cumsum(is_barrier) - 1)[over[late]]]
    edges = (returned[: len(following)], following), (barriers[:-1], barriers[1:]), (after, late)
    return len(traced) + len(barriers), [_edges(before, after, "rb") for before, after in edges]
