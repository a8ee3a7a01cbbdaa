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
    def _by_cell(self) -> tuple[Numbers, Numbers]:
        """The sorted (group, member) codes of the elements, and the element index of each."""
        cells = self.group * self._stride + self.member
        by_cell = np.argsort(cells)
        return cells[by_cell], by_cell

    @cached_property
    def _stride(self) -> int:
        return int(self.member.max(initial=0)) + 1

    def place(self, group: Numbers, row: Numbers) -> Numbers:
        """Return the index of each row in its group, or `size` if it is absent."""
        cells, by_cell = self._by_cell
        sought = group * self._stride + row
        at = np.minimum(np.searchsorted(cells, sought), self.size - 1)
        is_there = (cells[at] == sought) & (row >= 0) & (row < self._stride)
        return np.where(is_there, by_cell[at], self.size)


class VisibilityClocks:
    """The visibility relation as vector clocks. Each session has two chains: its reads and its writes.

    Attributes:
        limits: For each reader node and chain, the session position before which everything is visible.
    """

    def __init__(self, steps: SessionGraph, wanted: Guarantees, visible: Precedence) -> None:
        traced = steps.traced
        self.steps, self.traced, self.wanted = steps, traced, wanted
        _, column, count = lanes(traced)
        self.lanes: Final = count
        chain, place = np.full(steps.size, 2 * self.lanes), np.zeros(steps.size, dtype=np.int64)
        for first, selected in ((0, steps.readers), (self.lanes, steps.writers)):
            chain[selected.prefixes] = first + column[selected.prefix_rows]
            place[selected.prefixes] = traced.position[selected.prefix_rows]
        alone = steps.readers.rows[~traced.is_definite[steps.readers.rows]]
        chain[steps.readers.node[alone]], place[steps.readers.node[alone]] = column[alone], traced.position[alone]
        if wanted.strong_monotonic_writes:  # seeing a write implies seeing its session's earlier writes
            rows = steps.writers.prefix_rows
            nodes = steps.writers.node[rows]
            chain[nodes], place[nodes] = self.lanes + column[rows], traced.position[rows]
        self._column = column
        clocks = visible.clocks(chain, place)
        readers = len(steps.readers.rows)
        self.limits = clocks[:readers] if readers else np.zeros((0, 2 * self.lanes), dtype=np.int32)

    def lists(self) -> tuple[WriteLists, WriteLists]:
        """Return the lists of the writes that sessions made, and of the writes that they read."""
        traced = self.traced
        writer, key = traced.writes.T
        of = traced.is_definite[writer]
        written = _lists(
            key[of], self.lanes + self._column[writer[of]], traced.position[writer[of]], writer[of],
            is_ordered=self.wanted.monotonic_writes,
        )  # fmt: skip
        reader, _, source = traced.reads.T
        used = source != INITIAL
        if self.wanted.strong_monotonic_writes:  # completed writes are already visible through the first lists
            used &= ~traced.is_definite[source]
        read, keys = self._keys_of(np.flatnonzero(used))
        seen = _lists(
            keys, self._column[reader[read]], traced.position[reader[read]], source[read], is_ordered=False
        )  # fmt: skip
        return written, seen

    def _keys_of(self, reads: Numbers) -> tuple[Numbers, Numbers]:
        """Pair each of these reads with each key that its source wrote."""
        writer, key = self.traced.writes.T
        by_writer = np.argsort(writer, kind="stable")
        source = self.traced.reads[reads, 2]
        first, beyond = (np.searchsorted(writer[by_writer], source, side=side) for side in ("left", "right"))
        at, owner = _spans(first, beyond)
        return reads[owner], key[by_writer[at]]

    def sibling_sources(self) -> tuple[Numbers, Numbers]:
        """Pair each read with the other sources of its transaction that also wrote the read's key."""
        reader, key, source = self.traced.reads.T
        counts = np.bincount(reader, minlength=len(self.traced))
        several = np.flatnonzero((counts[reader] > 1) & (source != INITIAL))
        other, keys = self._keys_of(several)
        rank = len(self.traced.keys) + 1
        sought = reader[other] * rank + keys
        by_cell = np.argsort(sought, kind="stable")
        mine = np.flatnonzero(counts[reader] > 1)
        cell = reader[mine] * rank + key[mine]
        first, beyond = (np.searchsorted(sought[by_cell], cell, side=side) for side in ("left", "right"))
        at, owner = _spans(first, beyond)
        read, member = mine[owner], source[other[by_cell[at]]]
        selected = (member != source[read]) & (member != reader[read])
        return read[selected], member[selected]

    def conflicting_writes(self, lists: WriteLists, limit: int) -> ConflictingWrites:
        """Return the listed writes that reads saw but did not return. O(reads sessions log n), plus single writes.

        Raises:
            TooManyPairs: There are more than `limit` single writes.
        """
        by_key = np.argsort(self.traced.reads[:, 1], kind="stable")  # sorted for cache locality
        reader, key, _ = self.traced.reads[by_key].T
        first, beyond = (np.searchsorted(lists.key, key, side=side) for side in ("left", "right"))
        stride = int(self.traced.position.max(initial=0)) + 2
        sought = lists.group * stride + lists.at
        found = [ConflictingWrites(*np.zeros((4, 0), dtype=np.int64))]
        for step in range(int((beyond - first).max(initial=0))):
            read = np.flatnonzero(first + step < beyond)
            group = first[read] + step
            seen = self.limits[self.steps.readers.node[reader[read]], lists.chain[group]]
            end = np.searchsorted(sought, group * stride + seen)
            some = end > lists.begin[group]
            pick = self._last if lists.is_ordered else self._all
            found.append(pick(lists, by_key[read[some]], group[some], end[some], limit))
            limit -= len(found[-1].single)
        return ConflictingWrites(*map(np.concatenate, zip(*found, strict=True)))

    def _last(self, lists: WriteLists, read: Numbers, group: Numbers, end: Numbers, limit: int) -> ConflictingWrites:  # noqa: ARG002  # same signature as _all
        """Return the last visible write of each ordered list, because the others precede it."""
        reader, _, source = self.traced.reads[read].T
        at = end - 1
        at -= lists.member[at] == reader  # a transaction does not see its own write
        nothing = np.zeros(0, dtype=np.int64)
        selected = at >= lists.begin[group]
        selected &= lists.member[np.maximum(at, 0)] != source
        return ConflictingWrites(read[selected], at[selected], nothing, nothing)

    def _all(self, lists: WriteLists, read: Numbers, group: Numbers, end: Numbers, limit: int) -> ConflictingWrites:
        """Return all visible writes except the returned one and the reader's own, as a prefix and single writes."""
        reader, _, source = self.traced.reads[read].T
        begin = lists.begin[group]
        places = np.sort(np.stack([lists.place(group, row) for row in (source, reader)]), axis=0)
        low, high = np.minimum(places, end)
        has_prefix = low > begin
        _, selected = np.unique(  # drop duplicate constraints
            np.stack((low, source, self.traced.session[reader]))[:, has_prefix], axis=1, return_index=True
        )
        prefix = np.flatnonzero(has_prefix)[selected]
        middle, last = (np.minimum(low + 1, end), high), (np.minimum(high + 1, end), end)
        counted = int(np.maximum(middle[1] - middle[0], 0).sum() + np.maximum(last[1] - last[0], 0).sum())
        if counted > limit:
            raise TooManyPairs(f"more than {limit} pairs of writes are unordered by session order")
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


def _spans(first: Numbers, beyond: Numbers) -> tuple[Numbers, Numbers]:
    """Return the concatenated ranges `first[i]:beyond[i]`, and the `i` of each element."""
    lengths = np.maximum(beyond - first, 0)
    owner = np.repeat(np.arange(len(first)), lengths)
    offset = np.arange(len(owner)) - np.repeat(np.cumsum(lengths) - lengths, lengths)
    return first[owner] + offset, owner
