"""Checks the witness of an isolation level. It shares no logic with either search.

The committed writes are sorted into one *log*, by key and then by commit. A read returns the state of its key at some index of
the log. It is *stale* if later writes to that key committed before its snapshot, and it *misses* their transactions.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import groupby
from typing import Final

import numpy as np

from .levels import Level
from .result import Witness
from .table import FAIL, OK, READ_LIST, Column, Mask, Table, group_numbers

BLOCK_SIZE: Final = 4096
"""The number of writers whose visibility is computed at once."""


def find_witness_error(witness: Witness, table: Table, level: Level) -> str | None:
    """Return the reason why `witness` does not show that `table` satisfies `level`, or None if it does."""
    return next((error for error, holds in _conditions(witness, table, level) if not np.all(holds)), None)


def _conditions(witness: Witness, table: Table, level: Level) -> Iterator[tuple[str, Mask | bool]]:
    """Yield each possible error with the condition that excludes it. A condition may rely on the earlier ones."""
    snapshots, commits = witness.snapshots, witness.commits
    is_committed, is_ok = commits >= 0, table.outcome == OK
    yield "an outcome is contradicted", np.where(is_committed, table.outcome != FAIL, ~is_ok)
    yield (
        "a snapshot is misplaced",
        ~is_committed | (snapshots == commits) | (level.has_snapshots & (snapshots >= 0) & (snapshots < commits)),
    )
    yield "two commits coincide", np.bincount(commits[is_committed]) <= 1
    if level.has_sessions:
        earlier, later = _session_pairs(table, is_committed)
        yield "session order is violated", commits[earlier] < snapshots[later]
    if level.has_real_time:
        done = np.flatnonzero(is_ok)[np.argsort(table.ended[is_ok], kind="stable")]
        latest = np.maximum.accumulate(np.append([-1], commits[done]))[np.searchsorted(table.ended[done], table.began)]
        yield "real-time order is violated", ~is_committed | (latest < snapshots)
    yield "a value was never written", table.sources >= 0
    if level.allows_dirty_reads:
        pairs = group_numbers(table.source_starts).astype(np.int64) * len(table.kind) + table.sources
        yield "an element is read twice", np.diff(np.sort(pairs)) != 0
        table = table.keeping_sources(is_committed[table.owner[table.sources]])
    log = _Log(table, witness)
    yield from log.value_conditions()
    if level.allows_dirty_reads:
        return
    reads = _Reads(log)
    yield from reads.conditions
    if level.rule == "snapshot":
        earlier, later = log.successive_writers()
        yield "two writers of a key overlap", commits[earlier] < snapshots[later]
    yield "a read misses a write that it must see", not reads.is_stale.any() or reads.may_be_stale(level)


def _session_pairs(table: Table, is_committed: Mask) -> tuple[Column, Column]:
    """Return each committed transaction's last ok predecessor in its session, and the transactions that have one."""
    rows = np.flatnonzero(is_committed)[np.argsort(table.session[is_committed], kind="stable")]
    previous = np.maximum.accumulate(np.where(table.outcome[rows] == OK, np.arange(len(rows)), -1))[:-1]
    exists = (previous >= 0) & (table.session[rows[previous]] == table.session[rows[1:]])
    return rows[previous[exists]], rows[1:][exists]


class _Log:
    """The committed writes and the reads, both in the order of keys, commits and steps."""

    def __init__(self, table: Table, witness: Witness) -> None:
        self.table, self.witness = table, witness
        commits = witness.commits[table.owner]
        stamps = table.key.astype(np.int64) << 32 | commits
        steps = np.argsort(stamps, kind="stable")
        is_write, is_read = (table.is_write & (commits >= 0))[steps], table.is_read[steps]
        writes, self.reads = steps[is_write], steps[is_read]
        self.writes_before = np.cumsum(is_write)[is_read]
        self.stamps, self.writer = stamps[writes], table.owner[writes]
        self.index = np.full(len(table.kind), -1, dtype=np.int32)
        self.index[writes] = np.arange(len(writes))

    def find(self, position: Column | int) -> Column:
        """Return for each read the index of the first write to its key that commits at or after a position."""
        return np.searchsorted(self.stamps, (self.table.key[self.reads].astype(np.int64) << 32) + position)

    def value_conditions(self) -> Iterator[tuple[str, Mask]]:
        table, indices = self.table, self.index[self.table.sources]
        yield "an uncommitted write is read", indices >= 0
        is_filled = np.diff(table.source_starts)[self.reads] > 0
        reads = self.reads[is_filled]
        first, last = table.source_starts[reads], table.source_starts[reads + 1] - 1
        yield "a value belongs to another key", table.key[table.sources[last]] == table.key[reads]
        follows = np.append(True, np.diff(indices) == 1)
        follows[first] = (table.kind[reads] != READ_LIST) | (indices[first] == self.find(0)[is_filled])
        yield "a list is not a prefix of its final value", follows

    def successive_writers(self) -> tuple[Column, Column]:
        is_pair = (np.diff(self.stamps >> 32) == 0) & (np.diff(self.stamps) != 0)
        return self.writer[:-1][is_pair], self.writer[1:][is_pair]


class _Reads:
    """For each read, the writes `start:end` of the log that it shows, apart from its own, and `end:due` that it misses."""

    def __init__(self, log: _Log) -> None:
        table, steps = log.table, log.reads
        self.log, self.reader = log, table.owner[steps]
        first, own = log.find(0), log.find(log.witness.commits[self.reader])
        self.due, self.follows_own = log.find(log.witness.snapshots[self.reader]), log.writes_before > own
        is_list, is_filled, end = table.kind[steps] == READ_LIST, np.diff(table.source_starts)[steps] > 0, first.copy()
        end[is_filled] = log.index[table.sources[table.source_starts[steps[is_filled] + 1] - 1]] + 1
        is_boundary = np.diff(log.stamps, prepend=-1, append=-2) != 0
        self.end = np.where(self.follows_own, np.where(is_list, own, self.due), end)
        self.start = np.where(is_list, first, self.end - (is_filled & ~self.follows_own))
        self.is_stale = self.end < self.due
        self.conditions = (
            ("a read contradicts its own transaction", ~self.follows_own | (end == log.writes_before)),
            ("an intermediate write is read", is_boundary[self.end]),
            ("a read shows a write after its snapshot", self.end <= self.due),
        )

    def may_be_stale(self, level: Level) -> bool:
        """Return whether the level allows every miss."""
        log = self.log
        match level.rule:
            case "committed":
                return True
            case "cursor":
                return not (self.is_stale & (log.find(log.witness.commits[self.reader] + 1) > self.due)).any()
            case "monotonic" | "atomic-view" | "atomic" | "update-atomic":
                return not self._misses_neighbor(level)
            case "update-serial" if np.isin(self.reader[self.is_stale], log.writer).any():
                return False
            case "causal" | "consistent-view" | "update-serial":
                return not self._misses_ancestor(self._parents(level))
        return False

    def _misses_neighbor(self, level: Level) -> bool:
        table, writer = self.log.table, self.log.writer.tolist()
        session = np.where(table.outcome == OK, table.session, -1).tolist()
        written: dict[int, set[int]] = {}
        if level.rule == "update-atomic":
            for each, key in zip(writer, (self.log.stamps >> 32).tolist(), strict=True):
                written.setdefault(each, set()).add(key)
        chosen = np.flatnonzero(np.isin(self.reader, self.reader[self.is_stale]))
        chosen = chosen[np.argsort(self.log.reads[chosen])]
        rows = zip(
            *(each[chosen].tolist() for each in (self.reader, self.start, self.end, self.due, self.follows_own)),
            strict=True,
        )
        for reader, reads in groupby(rows, key=lambda row: row[0]):
            seen, missed = set[int](), set[int]()
            for _, start, end, due, follows_own in reads:
                if not seen.isdisjoint(writer[end:due]):
                    return True
                if level.rule in {"atomic", "update-atomic"}:
                    missed.update(writer[end:due])
                if level.rule != "monotonic" or not follows_own:
                    seen.update(writer[start:end])
            keys = written.get(reader)
            if any(
                each in seen or session[each] == session[reader] or (keys and not keys.isdisjoint(written[each]))
                for each in missed
            ):
                return True
        return False

    def _parents(self, level: Level) -> list[list[int]]:
        """Return the commit positions on which each commit position directly depends."""
        log, commits = self.log, self.log.witness.commits
        parents: list[list[int]] = [[] for _ in range(commits.max() + 1)]
        positions = commits[log.writer].tolist()
        starts = self.start if level.rule == "causal" else np.maximum(self.start, self.end - 1)
        for reader, start, end in zip(commits[self.reader].tolist(), starts.tolist(), self.end.tolist(), strict=True):
            parents[reader] += positions[start:end]
        edges = [_session_pairs(log.table, commits >= 0)] if level.has_sessions else []
        edges += [log.successive_writers()] if level.rule != "causal" else []
        if level.rule == "update-serial":
            following = log.find(commits[self.reader] + 1)
            is_overwritten = np.isin(self.reader, log.writer) & (following < log.find(len(parents)))
            edges.append((self.reader[is_overwritten], log.writer[following[is_overwritten]]))
        for earlier, later in edges:
            for parent, child in zip(commits[earlier].tolist(), commits[later].tolist(), strict=True):
                parents[child].append(parent)
        return parents

    def _misses_ancestor(self, parents: list[list[int]]) -> bool:
        commits = self.log.witness.commits
        readers, positions = commits[self.reader], commits[self.log.writer].tolist()
        pending: list[list[tuple[int, int, int]]] = [[] for _ in range(0, len(parents), BLOCK_SIZE)]
        for reader, end, due in zip(
            *(each[self.is_stale].tolist() for each in (readers, self.end, self.due)), strict=True
        ):
            pending[positions[end] // BLOCK_SIZE].append((reader, end, due))
        for block, reads in enumerate(pending):
            first, ancestors = block * BLOCK_SIZE, list[int]()
            for position in range(first, max(reads)[0] + 1) if reads else ():
                bits = 1 << (position - first) if position < first + BLOCK_SIZE else 0
                for parent in parents[position]:
                    if parent >= first:
                        bits |= ancestors[parent - first]
                ancestors.append(bits)
            for reader, end, due in reads:
                for at in range(end, due):
                    if positions[at] >= first + BLOCK_SIZE:
                        pending[positions[at] // BLOCK_SIZE].append((reader, at, due))
                        break
                    if ancestors[reader - first] >> (positions[at] - first) & 1:
                        return True
            reads.clear()
        return False
