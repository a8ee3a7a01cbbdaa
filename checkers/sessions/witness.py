"""The witness of session guarantees (visibility and arbitration), and its validator."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np
import numpy.typing as npt

from ...histories.history import History
from ..reads_from.relation import INITIAL, Numbers, ReadsFrom
from .execution import AbstractExecution
from .graph import lanes
from .guarantees import Guarantees

Limits = npt.NDArray[np.int32]


@dataclass(frozen=True, eq=False)
class SessionWitness:
    """An abstract execution that satisfies session guarantees.

    A read sees the write that it returned and, for each session, the writes returned by a prefix of that session's
    reads and a prefix of that session's writes.

    Attributes:
        wanted: The guarantees that hold.
        execution: The visibility and arbitration relations, which may satisfy more guarantees than `wanted`.
    """

    wanted: Guarantees
    execution: AbstractExecution

    def recheck(self, history: History) -> None:
        """Validate the execution against the definitions. O(n k²) for n reads and writes in k sessions.

        Raises:
            ValueError: The execution does not satisfy the guarantees for this history.
        """
        visibility = self.execution.visibility
        if history is not visibility.traced.history and history != visibility.traced.history:
            raise ValueError("the witness belongs to another history")
        table = _Table(visibility.traced, visibility.limits)
        table.check_visibility(self.wanted)
        for order, readers in zip(self.execution.orders, self.execution.readers, strict=True):
            table.check_order(self.wanted, order, readers)
        table.check_scopes(self.execution.readers)


def _require(holds: bool, what: str) -> None:  # noqa: FBT001  # like assert
    if not holds:
        raise ValueError(f"invalid witness: {what}")


class _Table:
    """Transactions by session and position, with each reader's visible prefix of every session's reads and writes."""

    def __init__(self, traced: ReadsFrom, limits: Limits) -> None:
        self.traced = traced
        definite = traced.is_definite
        self.column, self.lane, self.lanes = lanes(traced)
        self.limits = limits[:, : 2 * self.lanes]
        order = np.lexsort((traced.position, traced.session))
        is_reader, is_writer = (np.isin(order, table[:, 0]) for table in (traced.reads, traced.writes))
        self.readers = order[is_reader]
        self.row_of = np.full(len(traced), -1)
        self.row_of[self.readers] = np.arange(len(self.readers))
        self.readers_of, self.writers_of = (
            [rows[self.lane[rows] == lane] for lane in range(self.lanes)]
            for rows in (order[is_reader], order[is_writer & definite[order]])
        )

    def _count(self, members: Numbers, limit: Numbers | Limits) -> Numbers:
        """Return the number of `members` whose session position is below each limit."""
        found: Numbers = np.searchsorted(self.traced.position[members], limit)
        return found

    def _here(self, rows: Numbers, session: int) -> Numbers:
        found: Numbers = rows[self.column[rows] == session]
        return found

    # --- visibility

    def check_visibility(self, wanted: Guarantees) -> None:
        """Check that visibility is closed under the rules of the guarantees."""
        for session in range(self.lanes):
            here = self._here(self.readers, session)
            if wanted.read_your_writes:
                self._sees_before(here, self.writers_of[session], self.lanes + session, "read-your-writes")
            if wanted.monotonic_reads:
                self._sees_before(here, self.readers_of[session], session, "monotonic reads")
                self._covers(
                    here, self._seen_by(session), self._count(self.readers_of[session], self.traced.position[here])
                )
        if wanted.strong_monotonic_writes or wanted.strong_writes_follow_reads:
            self._check_writes(self._needs(wanted))

    def _sees_before(self, rows: Numbers, members: Numbers, column: int, what: str) -> None:
        count = self._count(members, self.traced.position[rows])
        some = count > 0
        last = self.traced.position[members[count[some] - 1]]
        _require(bool(np.all(self.limits[self.row_of[rows[some]], column] > last)), what)

    def _seen_by(self, session: int) -> Limits:
        """Return the cumulative visibility of each prefix of a session's reads."""
        found: Limits = np.maximum.accumulate(self.limits[self.row_of[self.readers_of[session]]], axis=0)
        return found

    def _covers(self, rows: Numbers, sums: Limits, count: Numbers) -> None:
        """Check that each row sees everything that the first `count` members see."""
        some = count > 0
        holds = bool(np.all(self.limits[self.row_of[rows[some]]] >= sums[count[some] - 1]))
        _require(holds, "visibility is not closed under the guarantees")

    def _needs(self, wanted: Guarantees) -> Limits:
        """Return, for each writing transaction, the prefixes that must be visible wherever it is visible."""
        need = np.zeros((len(self.traced), 2 * self.lanes), dtype=np.int32)
        writers = np.unique(self.traced.writes[:, 0])
        for session in range(self.lanes):
            here = self._here(writers, session)
            for is_wanted, members, column in (
                (wanted.strong_writes_follow_reads, self.readers_of[session], session),
                (wanted.strong_monotonic_writes, self.writers_of[session], self.lanes + session),
            ):
                if is_wanted:
                    count = self._count(members, self.traced.position[here])
                    some, last = here[count > 0], count[count > 0] - 1
                    if column == session:
                        need[some] = np.maximum(need[some], self._seen_by(session)[last])
                    need[some, column] = np.maximum(need[some, column], self.traced.position[members[last]] + 1)
        if wanted.strong_writes_follow_reads:  # a write also depends on its own transaction's reads
            both = np.intersect1d(writers, self.readers)
            need[both] = np.maximum(need[both], self.limits[self.row_of[both]])
            lane = self.lane[both]
            need[both, lane] = np.maximum(need[both, lane], self.traced.position[both] + 1)
        return need

    def _check_writes(self, need: Limits) -> None:
        """Check that a read that sees a write also sees that write's dependencies."""
        of_reader = np.zeros_like(self.limits)
        reader, _, source = self.traced.reads[self.traced.reads[:, 2] != INITIAL].T
        np.maximum.at(of_reader, self.row_of[reader], need[source])
        _require(
            bool(np.all(self.limits >= of_reader)), "a read does not see the dependencies of the write that it returned"
        )
        for session in range(self.lanes):
            readers, writers = self.readers_of[session], self.writers_of[session]
            for column, members, needed in (
                (session, readers, of_reader[self.row_of[readers]]),
                (self.lanes + session, writers, need[writers]),
            ):
                sums = np.maximum.accumulate(needed, axis=0)
                self._covers(self.readers, sums, self._count(members, self.limits[:, column]))

    # --- arbitration

    def check_scopes(self, explained: Sequence[Numbers]) -> None:
        """Check that one order explains each session's completed reads, and each indeterminate read with the earlier ones."""
        by_lane = dict(enumerate(self.readers_of))
        for lane, readers_of in by_lane.items():
            mine = readers_of
            if len(mine) and not self.traced.is_definite[mine[0]]:
                earlier = by_lane.get(int(self.column[mine[0]]), mine[:0])
                mine = np.append(earlier[self.traced.position[earlier] < self.traced.position[mine[0]]], mine)
            _require(any(np.all(np.isin(mine, readers)) for readers in explained), f"no order explains lane {lane}")

    def check_order(self, wanted: Guarantees, order: Numbers, readers: Numbers) -> None:
        """Check that an arbitration order satisfies the guarantees and explains the reads of `readers`."""
        writers = np.unique(self.traced.writes[:, 0])
        _require(np.array_equal(np.sort(order), writers), "the order is not a permutation of the writes")
        rank = np.full(len(self.traced) + 1, -1)  # the last element is for INITIAL
        rank[order] = np.arange(len(order))
        latest = self._latest(rank)
        for each in range(self.lanes):
            here = self._here(writers, each)
            if wanted.monotonic_writes:
                self._after(here, self.writers_of[each], rank[self.writers_of[each]], rank)
            if wanted.writes_follow_reads:
                self._after(here, self.readers_of[each], latest[self.row_of[self.readers_of[each]]], rank)
        if wanted.writes_follow_reads:
            both = np.intersect1d(writers, self.readers)
            _require(bool(np.all(rank[both] > latest[self.row_of[both]])), "a write is ordered before what it follows")
        self._check_returned(rank, readers)

    def _after(self, writers: Numbers, members: Numbers, ranks: Numbers, rank: Numbers) -> None:
        count = self._count(members, self.traced.position[writers])
        some = count > 0
        highest = np.maximum.accumulate(ranks)[count[some] - 1]
        _require(bool(np.all(rank[writers[some]] > highest)), "a write is ordered before what it must follow")

    def _latest(self, rank: Numbers) -> Numbers:
        """Return the highest rank among the writes that each reader sees."""
        reader, _, source = self.traced.reads.T
        own = np.full(len(self.readers), -1)
        np.maximum.at(own, self.row_of[reader], rank[source])
        found = own.copy()
        for session in range(self.lanes):
            readers, writers = self.readers_of[session], self.writers_of[session]
            for column, members, ranks in (
                (session, readers, own[self.row_of[readers]]),
                (self.lanes + session, writers, rank[writers]),
            ):
                count = self._count(members, self.limits[:, column])
                sums = np.append(-1, np.maximum.accumulate(ranks))
                found = np.maximum(found, sums[count])
        return found

    def _check_returned(self, rank: Numbers, readers: Numbers) -> None:
        """Check that each read returned the last visible write of its key."""
        reader, key, source = self.traced.reads.T
        chosen = np.flatnonzero(np.isin(reader, readers))
        members = self._by_key()
        found = np.full(len(chosen), -1)
        for column, (rows, at, keys) in enumerate(members):
            limit = self.limits[self.row_of[reader[chosen]], column]
            found = np.maximum(found, _last_of_key(rows, at, keys, rank, key[chosen], limit, reader[chosen]))
        beside = _sibling_ranks(self.traced, rank)
        found = np.maximum(np.maximum(found, beside[chosen]), rank[source[chosen]])
        _require(bool(np.array_equal(found, rank[source[chosen]])), "a read saw a write after the one that it returned")

    def _by_key(self) -> list[tuple[Numbers, Numbers, Numbers]]:
        """Return (writers, positions, keys) for the writes that each session read, then for those that it made."""
        writer, key = self.traced.writes.T
        reader, _, source = self.traced.reads.T
        keys_of: dict[int, list[int]] = {}
        for row, each in self.traced.writes.tolist():
            keys_of.setdefault(row, []).append(each)
        seen = [
            (row, int(self.traced.position[by]), each, int(self.lane[by]))
            for by, row in zip(reader.tolist(), source.tolist(), strict=True)
            if row != INITIAL
            for each in keys_of[row]
        ]
        table = np.array(seen, dtype=np.int64).reshape(-1, 4)
        read = [table[table[:, 3] == session, :3].T for session in range(self.lanes)]
        wrote = np.flatnonzero(self.traced.is_definite[writer])
        mine = [wrote[self.column[writer[wrote]] == session] for session in range(self.lanes)]
        written = [(writer[rows], self.traced.position[writer[rows]], key[rows]) for rows in mine]
        return [*((each[0], each[1], each[2]) for each in read), *written]


def _last_of_key(
    rows: Numbers, at: Numbers, keys: Numbers, rank: Numbers, key: Numbers, limit: Limits, reader: Numbers
) -> Numbers:
    """Return the highest rank of a write of `key` in each reader's visible prefix, excluding its own, or -1."""
    order = np.lexsort((at, keys))
    rows, at, keys = rows[order], at[order], keys[order]
    stride = int(max(at.max(initial=0), limit.max(initial=0))) + 1
    first = np.searchsorted(keys, key)
    end = np.searchsorted(keys * stride + at, key * stride + limit)
    base = len(rank)
    highest = np.maximum.accumulate(keys * base + rank[rows]) - keys * base
    found = np.where(end > first, np.append(highest, -1)[end - 1], -1)
    for each in np.flatnonzero((found >= 0) & (found == rank[reader])).tolist():
        others = rows[first[each] : end[each]]
        found[each] = rank[others[others != reader[each]]].max(initial=-1)
    return found


def _sibling_ranks(traced: ReadsFrom, rank: Numbers) -> Numbers:
    """Return, for each read, the highest rank of a write of its key among its transaction's sources, or -1."""
    found = np.full(len(traced.reads), -1)
    written = {(row, key) for row, key in traced.writes.tolist()}
    several = np.bincount(traced.reads[:, 0], minlength=len(traced))[traced.reads[:, 0]] > 1
    sources: dict[int, list[int]] = {}
    for reader, _, source in traced.reads[several].tolist():
        sources.setdefault(reader, []).append(source)
    for at in np.flatnonzero(several).tolist():
        reader, key, _ = traced.reads[at].tolist()
        found[at] = max(
            (int(rank[each]) for each in sources[reader] if (each, key) in written and each != reader), default=-1
        )
    return found
