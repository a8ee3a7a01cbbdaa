"""A causal order with narrow vector clocks, for histories in which sessions keep ending and new ones begin.

Jepsen starts a new process after each timeout, so the number of chains grows with the history, and one clock entry for
each chain would take quadratic memory. A `JoinedOrder` puts chains that lie far apart into one *lane*, and adds a
*bridge* edge from the end of each chain to the start of the next one in its lane. A clock then has one entry per lane.

Bridges only add constraints, so a history that is consistent with them is consistent without them. A violation counts
only if it can be shown without bridges. Otherwise the check is repeated with more lanes, which makes each bridge span a
longer time, and finally without any. This is abstraction refinement. It ends early if the system makes writes visible
within a bounded time, because a bridge that spans this time claims nothing that later reads could contradict.

Cost: O(n w) time and memory for n rows and w lanes.
"""

from __future__ import annotations

from functools import cached_property
from heapq import heapreplace
from typing import Final

import numpy as np
import numpy.typing as npt

from ..reads_from.relation import INITIAL, Numbers
from .causal_order import CausalOrder, Edges, OrderGraph
from .order import Precedence

EXACT_ENTRIES_MAX: Final = 2**21
"""Vector clocks with at most this many entries in total are not narrowed."""
SPARE_LANES_MIN: Final = 16
"""The number of lanes, beyond one for each concurrent chain, of the first attempt."""
SPARE_LANES_FACTOR: Final = 4
"""The factor by which each further attempt has more spare lanes."""


class NeedsBridge(Exception):  # a result, not an error
    """A violation under a `JoinedOrder` could not be shown without its bridges."""


def narrowed(order: CausalOrder, spare_lanes: int | None = None) -> CausalOrder:
    """Return an order that extends an exact one and has far fewer chains, or the exact one if that saves little."""
    if order.rows * order.chains <= EXACT_ENTRIES_MAX or order.causes.is_cyclic:
        return order
    joined = JoinedOrder(order, spare_lanes or SPARE_LANES_MIN)
    return joined if 2 * joined.lanes <= order.chains else order


def refined(order: CausalOrder) -> CausalOrder:
    """Return the order to try after `order` has raised `NeedsBridge`."""
    assert isinstance(order, JoinedOrder), "an exact order has no bridges"
    return narrowed(order.exact, order.spare_lanes * SPARE_LANES_FACTOR)


class JoinedOrder(CausalOrder):
    """An acyclic causal order extended by bridges. Its chains are the lanes."""

    def __init__(self, exact: CausalOrder, spare_lanes: int) -> None:
        super().__init__(exact.relation)
        self._exact, self.spare_lanes = exact, spare_lanes
        self.session_edges, self.read_edges = exact.session_edges, exact.read_edges
        self._lengths = np.bincount(exact.chain)
        self._first, self._last = np.zeros((2, exact.chains), dtype=np.int64)
        for ends, is_end in (
            (self._first, exact.place == 0),
            (self._last, exact.place == self._lengths[exact.chain] - 1),
        ):
            ends[exact.chain[is_end]] = np.flatnonzero(is_end)
        self._used = np.flatnonzero(self._lengths)
        self._starts, self._ends = self._lifetimes()
        ended = np.searchsorted(np.sort(self._ends[self._used]), np.sort(self._starts[self._used]))
        self.lanes = int((np.arange(1, len(ended) + 1) - ended).max()) + spare_lanes

    @property
    def exact(self) -> CausalOrder:
        return self._exact

    def _lifetimes(self) -> tuple[Numbers, Numbers]:
        """Return the start and the end of each chain in a topological order, which is close to invocation order.

        An indeterminate write may take effect as late as its first read, so its chain lasts until then.
        """
        rank = np.empty(self.rows, dtype=np.int64)
        rank[self.exact.causes.order] = np.arange(self.rows)
        first_read = np.full(self.rows, self.rows)
        np.minimum.at(first_read, self.read_edges.before, rank[self.read_edges.after])
        return rank[self._first], np.where(self.relation.is_definite, rank, first_read)[self._last]

    @cached_property
    def _layout(self) -> tuple[Numbers, Numbers, Numbers]:
        """For each exact chain: its lane, its offset in the lane, and the chain before it there or -1.

        Each chain takes the lane that has been idle longest. There are more lanes than concurrent chains, so one is.
        """
        lane, offset, previous = np.zeros((3, self.exact.chains), dtype=np.int64)
        idle = [(-1, number, -1, 0) for number in range(self.lanes)]  # since when, lane, last chain, length
        for chain in self._used[np.argsort(self._starts[self._used])].tolist():
            _, number, previous[chain], length = idle[0]
            lane[chain], offset[chain] = number, length
            heapreplace(idle, (int(self._ends[chain]), number, chain, length + int(self._lengths[chain])))
        return lane, offset, previous

    @cached_property
    def _chains(self) -> tuple[Numbers, Numbers]:
        lane, offset, _ = self._layout
        return lane[self.exact.chain], offset[self.exact.chain] + self.exact.place

    @cached_property
    def bridges(self) -> Edges:
        previous = self._layout[2]
        chains = self._used[previous[self._used] >= 0]
        return Edges(self._last[previous[chains]], self._first[chains], "bridge", np.full(len(chains), -1))

    @cached_property
    def causes(self) -> OrderGraph:
        return self.exact.with_edges(self.bridges)


def find_overwriter(order: CausalOrder, read: int) -> int | None:
    """Return a write that overwrites the result of a read in its causal past, or None. O(n), without vector clocks."""
    reader, key, source = order.relation.reads[read].tolist()
    writers = order.relation.writes[order.relation.writes[:, 1] == key, 0]
    backward = Precedence(order.rows, [(after, before) for before, after in order.causes.edges])
    is_between = _reachable(backward, reader) & (source == INITIAL or _reachable(order.causes, source))
    found = writers[is_between[writers] & (writers != source) & (writers != reader)]
    return int(found.max()) if len(found) else None


def _reachable(graph: Precedence, start: int) -> npt.NDArray[np.bool_]:
    """Return a mask of the rows that can be reached from `start`: those whose clock counts a chain of only that row."""
    chain = np.ones(graph.rows, dtype=np.int64)
    chain[start] = 0
    return graph.clocks(chain, np.zeros_like(chain))[:, 0] > 0
