"""Visibility as prefixes of per-session write lists.

For each key and session, a list holds the writes of that key that the session made or read, in session order. A read
always sees a prefix of such a list, so one number per list describes what it sees. An indeterminate transaction that
read has its own list.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property
from typing import Final, NamedTuple

import numpy as np

from ..causality.order import Precedence
from ..reads_from.relation import INITIAL, Numbers
from .graph import SessionGraph, lanes
from .guarantees import Guarantees


class ConflictingWrites(NamedTuple):
    """Writes that reads saw but did not return, as (read, list position): single writes, and whole prefixes."""

    single_read: Numbers
    single: Numbers
    prefix_read: Numbers
    prefix: Numbers


class TooManyPairs(Exception):
    """The number of pairs of writes to examine exceeds the limit."""


@dataclass(frozen=True, eq=False)
class WriteLists:
    """Write lists in flat arrays, with one group per key and chain.

    Attributes:
        group: The group of each element.
        begin: The offset of each group.
        at: For each element, the session position of the transaction that wrote or first read it.
        member: The writing transaction of each element.
        key: The key of each group.
        chain: The chain of each group.
        is_ordered: Whether arbitration must follow the order of each list.
    """

    group: Numbers
    begin: Numbers
    at: Numbers
    member: Numbers
    key: Numbers
    chain: Numbers
    is_ordered: bool

    @cached_property
    def size(self) -> int:
        return len(self.member)

    @cached_property
    def _by_code(self) -> tuple[Numbers, Numbers]:
        """The sorted (group, member) codes of the elements, and the element index of each."""
        codes = self.group * self._stride + self.member
        by_code = np.argsort(codes)
        return codes[by_code], by_code

    @cached_property
    def _stride(self) -> int:
        return int(self.member.max(initial=0)) + 1

    def place(self, group: Numbers, row: Numbers) -> Numbers:
        """Return the index of each row in its group, or `size` if it is absent."""
        codes, by_code = self._by_code
        query = group * self._stride + row
        at = np.minimum(np.searchsorted(codes, query), self.size - 1)
        is_present = (codes[at] == query) & (row >= 0) & (row < self._stride)
        return np.where(is_present, by_code[at], self.size)


class VisibilityClocks:
    """The visibility relation as vector clocks. Each session has two chains: its reads and its writes.

    Attributes:
        limits: For each reader node and chain, the session position before which everything is visible.
    """

    def __init__(self, graph: SessionGraph, wanted: Guarantees, visible: Precedence) -> None:
        relation = graph.relation
        self.graph, self.relation, self.wanted = graph, relation, wanted
        _, column, count = lanes(relation)
        self.lanes: Final = count
        chain, place = np.full(graph.size, 2 * self.lanes), np.zeros(graph.size, dtype=np.int64)
        for first, selected in ((0, graph.readers), (self.lanes, graph.writers)):
            chain[selected.prefixes] = first + column[selected.prefix_rows]
            place[selected.prefixes] = relation.position[selected.prefix_rows]
        indeterminate = graph.readers.rows[~relation.is_definite[graph.readers.rows]]
        chain[graph.readers.node[indeterminate]], place[graph.readers.node[indeterminate]] = (
            column[indeterminate],
            relation.position[indeterminate],
        )
        if wanted.strong_monotonic_writes:  # seeing a write implies seeing its session's earlier writes
            rows = graph.writers.prefix_rows
            nodes = graph.writers.node[rows]
            chain[nodes], place[nodes] = self.lanes + column[rows], relation.position[rows]
        self._column = column
        clocks = visible.clocks(chain, place)
        readers = len(graph.readers.rows)
        self.limits = clocks[:readers] if readers else np.zeros((0, 2 * self.lanes), dtype=np.int32)

    def lists(self) -> tuple[WriteLists, WriteLists]:
        """Return the lists of the writes that sessions made, and of the writes that they read."""
        relation = self.relation
        writer, key = relation.writes.T
        is_completed = relation.is_definite[writer]
        writer, key = writer[is_completed], key[is_completed]
        chain = self.lanes + self._column[writer]
        written = _lists(key, chain, relation.position[writer], writer, is_ordered=self.wanted.monotonic_writes)
        reader, _, source = relation.reads.T
        used = source != INITIAL
        if self.wanted.strong_monotonic_writes:  # completed writes are already visible through the first lists
            used &= ~relation.is_definite[source]
        read, keys = self._keys_of(np.flatnonzero(used))
        seen = _lists(
            keys, self._column[reader[read]], relation.position[reader[read]], source[read], is_ordered=False
        )  # fmt: skip
        return written, seen

    def _keys_of(self, reads: Numbers) -> tuple[Numbers, Numbers]:
        """Pair each of these reads with each key that its source wrote."""
        writer, key = self.relation.writes.T
        by_writer = np.argsort(writer, kind="stable")
        source = self.relation.reads[reads, 2]
        first, stop = (np.searchsorted(writer[by_writer], source, side=side) for side in ("left", "right"))
        at, owner = _spans(first, stop)
        return reads[owner], key[by_writer[at]]

    def sibling_sources(self) -> tuple[Numbers, Numbers]:
        """Pair each read with the other sources of its transaction that also wrote the read's key."""
        reader, key, source = self.relation.reads.T
        counts = np.bincount(reader, minlength=len(self.relation))
        several = np.flatnonzero((counts[reader] > 1) & (source != INITIAL))
        other, keys = self._keys_of(several)
        stride = len(self.relation.keys) + 1
        source_codes = reader[other] * stride + keys
        by_code = np.argsort(source_codes, kind="stable")
        candidate_reads = np.flatnonzero(counts[reader] > 1)
        code = reader[candidate_reads] * stride + key[candidate_reads]
        first, stop = (np.searchsorted(source_codes[by_code], code, side=side) for side in ("left", "right"))
        at, owner = _spans(first, stop)
        read, member = candidate_reads[owner], source[other[by_code[at]]]
        selected = (member != source[read]) & (member != reader[read])
        return read[selected], member[selected]

    def conflicting_writes(self, lists: WriteLists, limit: int) -> ConflictingWrites:
        """Return the listed writes that reads saw but did not return. O(reads sessions log n), plus single writes.

        Raises:
            TooManyPairs: There are more than `limit` single writes.
        """
        by_key = np.argsort(self.relation.reads[:, 1], kind="stable")  # sorted for cache locality
        reader, key, _ = self.relation.reads[by_key].T
        first, stop = (np.searchsorted(lists.key, key, side=side) for side in ("left", "right"))
        stride = int(self.relation.position.max(initial=0)) + 2
        sort_keys = lists.group * stride + lists.at
        batches = [ConflictingWrites(*np.zeros((4, 0), dtype=np.int64))]
        for step in range(int((stop - first).max(initial=0))):
            read = np.flatnonzero(first + step < stop)
            group = first[read] + step
            seen = self.limits[self.graph.readers.node[reader[read]], lists.chain[group]]
            end = np.searchsorted(sort_keys, group * stride + seen)
            is_nonempty = end > lists.begin[group]
            pick = self._last_visible if lists.is_ordered else self._all_visible
            batches.append(pick(lists, by_key[read[is_nonempty]], group[is_nonempty], end[is_nonempty], limit))
            limit -= len(batches[-1].single)
        return ConflictingWrites(*map(np.concatenate, zip(*batches, strict=True)))

    def _last_visible(
        self,
        lists: WriteLists,
        read: Numbers,
        group: Numbers,
        end: Numbers,
        limit: int,  # noqa: ARG002  # same signature as _all_visible
    ) -> ConflictingWrites:
        """Return the last visible write of each ordered list, because the others precede it."""
        reader, _, source = self.relation.reads[read].T
        at = end - 1
        at -= lists.member[at] == reader  # a transaction does not see its own write
        empty = np.zeros(0, dtype=np.int64)
        selected = at >= lists.begin[group]
        selected &= lists.member[np.maximum(at, 0)] != source
        return ConflictingWrites(read[selected], at[selected], empty, empty)

    def _all_visible(
        self, lists: WriteLists, read: Numbers, group: Numbers, end: Numbers, limit: int
    ) -> ConflictingWrites:
        """Return all visible writes except the returned one and the reader's own, as a prefix and single writes."""
        reader, _, source = self.relation.reads[read].T
        begin = lists.begin[group]
        places = np.sort(np.stack([lists.place(group, row) for row in (source, reader)]), axis=0)
        low, high = np.minimum(places, end)
        has_prefix = low > begin
        _, selected = np.unique(  # drop duplicate constraints
            np.stack((low, source, self.relation.session[reader]))[:, has_prefix], axis=1, return_index=True
        )
        prefix = np.flatnonzero(has_prefix)[selected]
        middle, last = (np.minimum(low + 1, end), high), (np.minimum(high + 1, end), end)
        counted = int(np.maximum(middle[1] - middle[0], 0).sum() + np.maximum(last[1] - last[0], 0).sum())
        if counted > limit:
            raise TooManyPairs(
                f"more than {limit} pairs of writes are unordered by session order; raise --limit write-pairs=N"
            )
        single, owner = (
            np.concatenate(pair) for pair in zip(_spans(*middle), _spans(*last), strict=True)
        )  # fmt: skip
        return ConflictingWrites(read[owner], single, read[prefix], low[prefix] - 1)


def _lists(key: Numbers, chain: Numbers, at: Numbers, member: Numbers, *, is_ordered: bool) -> WriteLists:
    """Build the lists, keeping only the first occurrence of each write."""
    order = np.lexsort((at, member, chain, key))
    key, chain, at, member = key[order], chain[order], at[order], member[order]
    is_new = np.append(True, (key[1:] != key[:-1]) | (chain[1:] != chain[:-1]) | (member[1:] != member[:-1]))[
        : len(key)
    ]
    key, chain, at, member = key[is_new], chain[is_new], at[is_new], member[is_new]
    order = np.lexsort((at, chain, key))
    key, chain, at, member = key[order], chain[order], at[order], member[order]
    starts = np.append(True, (key[1:] != key[:-1]) | (chain[1:] != chain[:-1]))[: len(key)]
    begin = np.flatnonzero(starts)
    return WriteLists(np.cumsum(starts) - 1, begin, at, member, key[begin], chain[begin], is_ordered)


def _spans(first: Numbers, stop: Numbers) -> tuple[Numbers, Numbers]:
    """Return the concatenated ranges `first[i]:beyond[i]`, and the `i` of each element."""
    lengths = np.maximum(stop - first, 0)
    owner = np.repeat(np.arange(len(first)), lengths)
    offset = np.arange(len(owner)) - np.repeat(np.cumsum(lengths) - lengths, lengths)
    return first[owner] + offset, owner
