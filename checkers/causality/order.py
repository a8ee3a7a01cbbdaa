"""Graph kernels for causality: topological sort, vector clocks and conflicting writes.

Each kernel runs in the Rust core if it is available. The Python fallback is the reference and returns the same result.

A *row* is the index of an operation or transaction. Rows are partitioned into totally ordered *chains*, and a row's
*place* is its position in its chain. The causal past of a row is therefore a vector clock: one prefix length per chain.
All inputs and outputs are arrays.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import cached_property
from itertools import pairwise
from typing import Any, NamedTuple, TypeAlias

import numpy as np
import numpy.typing as npt

from ... import native
from ..limits import search_limit
from ..reads_from.relation import INITIAL, Numbers

Clocks = npt.NDArray[np.int32]


def check_clock_size(rows: int, chains: int) -> str | None:
    """Return the reason why vector clocks of this size are not computed, or None if they fit."""
    if rows * chains <= (entries_max := search_limit("clock-entries")):
        return None
    return (
        f"vector clocks for {rows} operations in {chains} sessions need {rows * chains} entries (limit {entries_max}); "
        "check part of the history, name sessions that outlive a process, or raise --limit clock-entries=N"
    )


Pairs: TypeAlias = tuple[Numbers, Numbers]
"""The source rows and the target rows of a list of edges."""


class Adjacency(NamedTuple):
    """Edges grouped by one endpoint: the edges of row r are `edges[starts[r]:starts[r + 1]]`."""

    starts: Numbers
    edges: Numbers


def group_by_row(rows: int, ends: Numbers) -> Adjacency:
    """Group edge indices by the row in `ends`. O(rows + edges log edges)."""
    starts = np.zeros(rows + 1, dtype=np.int64)
    np.cumsum(np.bincount(ends, minlength=rows), out=starts[1:])
    return Adjacency(starts, np.argsort(ends, kind="stable"))


class Precedence:
    """A directed graph on rows, given as several lists of edges."""

    def __init__(self, rows: int, edges: Sequence[Pairs]) -> None:
        self.rows, self.edges = rows, edges

    @cached_property
    def order(self) -> Numbers:
        """The rows in topological order, omitting those on or reachable from a cycle. O(rows + edges)."""
        order: Numbers = self.order_fallback() if self._core is None else self._core.order()
        return order

    @property
    def is_cyclic(self) -> bool:
        return len(self.order) < self.rows

    def clocks(self, chain: Numbers, place: Numbers) -> Clocks:
        """Return the vector clock of each row, which includes the row itself. O((rows + edges) chains).

        The graph must be acyclic and have an edge from each row of a chain to the next.
        """
        if self._core is None:
            return self.clocks_fallback(chain, place)
        chain_args = _chain_args(chain, place)
        clocks = np.zeros((self.rows, chain_args[2]), dtype=np.int32)
        self._core.clocks(chain_args, clocks)
        return clocks

    @cached_property
    def _core(self) -> Any:
        """The graph in the Rust core, or None if the core is not available."""
        if native.core is None:
            return None
        return native.core.Precedence(self.rows, [tuple(map(contiguous, ends)) for ends in self.edges])

    # --- Python fallback

    def order_fallback(self) -> Numbers:
        """Compute `order` by depth-first search."""
        causes = self._causes
        order, entered, ordered = list[int](), set[int](), set[int]()
        for first in range(self.rows):
            stack = [first]
            while stack:
                row = stack[-1]
                if row not in entered:
                    entered.add(row)
                    stack += [cause for cause in causes[row] if cause not in entered]
                    continue
                stack.pop()
                if row not in ordered and ordered.issuperset(causes[row]):
                    ordered.add(row)
                    order.append(row)
        return np.array(order, dtype=np.int64)

    def clocks_fallback(self, chain: Numbers, place: Numbers) -> Clocks:
        clocks = np.zeros((self.rows, int(chain.max(initial=-1)) + 1), dtype=np.int32)
        clocks[np.arange(self.rows), chain] = place + 1
        row_clocks = list(clocks)
        for row in self.order.tolist():
            for cause in self._causes[row]:
                np.maximum(row_clocks[row], row_clocks[cause], out=row_clocks[row])
        return clocks

    @cached_property
    def _causes(self) -> Sequence[list[int]]:
        """The direct predecessors of each row."""
        before, after = concatenate_edges(self.edges)
        starts, by_end = group_by_row(self.rows, after)
        return [before[by_end[begin:end]].tolist() for begin, end in pairwise(starts.tolist())]


class Conflicts(NamedTuple):
    """Conflicting writes: `overwriter[i]` is in the causal past of `read[i]`, which returned another write of the key.

    `read` indexes the table of reads. Only the last conflicting write of each chain is listed, because the others
    precede it. Writes in the causal past of the returned write are omitted, because they add no constraint.
    """

    read: Numbers
    overwriter: Numbers


def conflicts(reads: Numbers, writes: Numbers, chain: Numbers, place: Numbers, clocks: Clocks) -> Conflicts:
    """Return the conflicting writes, sorted by read and then by chain. O(reads chains log rows).

    `reads` has rows (reader, key, source), with a row or INITIAL as the source. `writes` has unique rows (writer, key).
    """
    if native.core is None:
        return conflicts_fallback(reads, writes, chain, place, clocks)
    keys = int(max(table[:, 1].max(initial=-1) for table in (reads, writes))) + 1
    arrays = native.core.causal_conflicts(*map(contiguous, (reads, writes)), keys, _chain_args(chain, place), clocks)
    return Conflicts(*arrays)


def conflicts_fallback(reads: Numbers, writes: Numbers, chain: Numbers, place: Numbers, clocks: Clocks) -> Conflicts:
    if not len(reads) or not len(writes):
        return Conflicts(*np.zeros((2, 0), np.int64))
    writer, key = writes[:, 0], writes[:, 1]
    chains, length = clocks.shape[1], int(place.max()) + 1
    groups, group = np.unique(key * chains + chain[writer], return_inverse=True)  # one group per key and chain
    sort_keys = group * length + place[writer]
    by_place = np.argsort(sort_keys)
    sort_keys, writer = sort_keys[by_place], writer[by_place]
    batches: list[tuple[Numbers, Numbers]] = []
    first, stop = (np.searchsorted(groups, (reads[:, 1] + step) * chains) for step in (0, 1))
    for step in range(int((stop - first).max(initial=0))):
        read = np.flatnonzero(first + step < stop)
        read_group = first[read] + step
        reader, source = reads[read, 0], reads[read, 2]
        group_chain = groups[read_group] % chains
        # A row's clock includes the row itself, which is not one of its causes.
        limit = clocks[reader, group_chain] - (chain[reader] == group_chain)
        last = np.searchsorted(sort_keys, read_group * length + limit) - 1
        has_write = (last >= 0) & (sort_keys[last] >= read_group * length)
        overwriter = writer[last]
        is_unordered = (source == INITIAL) | ~precedes(overwriter, np.maximum(source, 0), chain, place, clocks)
        selected = has_write & is_unordered
        batches.append((read[selected], overwriter[selected]))
    read, overwriter = np.concatenate(batches, axis=1) if batches else np.zeros((2, 0), np.int64)
    by_read = np.argsort(read, kind="stable")
    return Conflicts(read[by_read], overwriter[by_read])


def precedes(one: Numbers, other: Numbers, chain: Numbers, place: Numbers, clocks: Clocks) -> npt.NDArray[np.bool_]:
    """Return, for each pair, whether `one` is in the causal past of `other` or equal to it. O(pairs)."""
    is_in_past: npt.NDArray[np.bool_] = clocks[other, chain[one]] > place[one]
    return is_in_past


def concatenate_edges(edges: Sequence[Pairs]) -> Pairs:
    before, after = (np.concatenate(ends) for ends in zip(*edges, strict=True))
    return before, after


def _chain_args(chain: Numbers, place: Numbers) -> tuple[Numbers, Numbers, int]:
    """Return the chains, the places and the number of chains in the format of the Rust core."""
    return contiguous(chain), contiguous(place), int(chain.max(initial=-1)) + 1


def contiguous(numbers: Numbers) -> Numbers:
    """Return a contiguous int64 array, as the Rust core requires."""
    return np.ascontiguousarray(numbers, dtype=np.int64)
