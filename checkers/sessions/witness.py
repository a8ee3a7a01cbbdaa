"""The witness of session guarantees (visibility and arbitration), and its validator."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np
import numpy.typing as npt

from ...histories.columnar.columns import common_numbers, distinct_numbers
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
        if history is not visibility.relation.history and history != visibility.relation.history:
            raise ValueError("the witness belongs to another history")
        table = _Table(visibility.relation, visibility.limits)
        table.check_visibility(self.wanted)
        for order, readers in zip(self.execution.orders, self.execution.readers, strict=True):
            table.check_order(self.wanted, order, readers)
        table.check_scopes(self.execution.readers)


def _require(holds: bool, what: str) -> None:  # noqa: FBT001  # like assert
    if not holds:
        raise ValueError(f"invalid witness: {what}")


class _Table:
    """Transactions by session and position, with each reader's visible prefix of every session's reads and writes.

    See `graph` for the term *lane*. The *rank* of a write is its position in an arbitration order.
    """

    def __init__(self, relation: ReadsFrom, limits: Limits) -> None:
        self.relation = relation
        definite = relation.is_definite
        self.column, self.lane, self.lanes = lanes(relation)
        self.limits = limits[:, : 2 * self.lanes]
        order = np.lexsort((relation.position, relation.session))
        is_reader, is_writer = (np.isin(order, table[:, 0]) for table in (relation.reads, relation.writes))
        self.readers = order[is_reader]
        self.row_of = np.full(len(relation), -1)
        self.row_of[self.readers] = np.arange(len(self.readers))
        self.readers_of, self.writers_of = (
            [rows[self.lane[rows] == lane] for lane in range(self.lanes)]
            for rows in (order[is_reader], order[is_writer & definite[order]])
        )

    def _count(self, members: Numbers, limit: Numbers | Limits) -> Numbers:
        """Return the number of `members` whose session position is below each limit."""
        counts: Numbers = np.searchsorted(self.relation.position[members], limit)
        return counts

    def _in_session(self, rows: Numbers, session: int) -> Numbers:
        selected: Numbers = rows[self.column[rows] == session]
        return selected

    # --- visibility

    def check_visibility(self, wanted: Guarantees) -> None:
        """Check that visibility is closed under the rules of the guarantees."""
        for session in range(self.lanes):
            readers = self._in_session(self.readers, session)
            if wanted.read_your_writes:
                self._check_sees_earlier(readers, self.writers_of[session], self.lanes + session, "read-your-writes")
            if wanted.monotonic_reads:
                self._check_sees_earlier(readers, self.readers_of[session], session, "monotonic reads")
                self._check_covers(
                    readers,
                    self._seen_by(session),
                    self._count(self.readers_of[session], self.relation.position[readers]),
                )
        if wanted.strong_monotonic_writes or wanted.strong_writes_follow_reads:
            self._check_writes(self._dependencies(wanted))

    def _check_sees_earlier(self, rows: Numbers, members: Numbers, column: int, what: str) -> None:
        count = self._count(members, self.relation.position[rows])
        is_nonempty = count > 0
        last = self.relation.position[members[count[is_nonempty] - 1]]
        _require(bool(np.all(self.limits[self.row_of[rows[is_nonempty]], column] > last)), what)

    def _seen_by(self, session: int) -> Limits:
        """Return the cumulative visibility of each prefix of a session's reads."""
        cumulative: Limits = np.maximum.accumulate(self.limits[self.row_of[self.readers_of[session]]], axis=0)
        return cumulative

    def _check_covers(self, rows: Numbers, cumulative: Limits, count: Numbers) -> None:
        """Check that each row sees everything that the first `count` members see."""
        is_nonempty = count > 0
        holds = bool(np.all(self.limits[self.row_of[rows[is_nonempty]]] >= cumulative[count[is_nonempty] - 1]))
        _require(holds, "visibility is not closed under the guarantees")

    def _dependencies(self, wanted: Guarantees) -> Limits:
        """Return, for each writing transaction, the prefixes that must be visible wherever it is visible."""
        dependencies = np.zeros((len(self.relation), 2 * self.lanes), dtype=np.int32)
        writers = distinct_numbers(self.relation.writes[:, 0])
        for session in range(self.lanes):
            session_writers = self._in_session(writers, session)
            for is_wanted, members, column in (
                (wanted.strong_writes_follow_reads, self.readers_of[session], session),
                (wanted.strong_monotonic_writes, self.writers_of[session], self.lanes + session),
            ):
                if is_wanted:
                    count = self._count(members, self.relation.position[session_writers])
                    rows, last = session_writers[count > 0], count[count > 0] - 1
                    if column == session:
                        dependencies[rows] = np.maximum(dependencies[rows], self._seen_by(session)[last])
                    dependencies[rows, column] = np.maximum(
                        dependencies[rows, column], self.relation.position[members[last]] + 1
                    )
        if wanted.strong_writes_follow_reads:  # a write also depends on its own transaction's reads
            both = common_numbers(writers, self.readers)
            dependencies[both] = np.maximum(dependencies[both], self.limits[self.row_of[both]])
            lane = self.lane[both]
            dependencies[both, lane] = np.maximum(dependencies[both, lane], self.relation.position[both] + 1)
        return dependencies

    def _check_writes(self, dependencies: Limits) -> None:
        """Check that a read that sees a write also sees that write's dependencies."""
        of_reader = np.zeros_like(self.limits)
        reader, _, source = self.relation.reads[self.relation.reads[:, 2] != INITIAL].T
        np.maximum.at(of_reader, self.row_of[reader], dependencies[source])
        _require(
            bool(np.all(self.limits >= of_reader)), "a read does not see the dependencies of the write that it returned"
        )
        for session in range(self.lanes):
            readers, writers = self.readers_of[session], self.writers_of[session]
            for column, members, needed in (
                (session, readers, of_reader[self.row_of[readers]]),
                (self.lanes + session, writers, dependencies[writers]),
            ):
                cumulative = np.maximum.accumulate(needed, axis=0)
                self._check_covers(self.readers, cumulative, self._count(members, self.limits[:, column]))

    # --- arbitration

    def check_scopes(self, explained: Sequence[Numbers]) -> None:
        """Check that one order explains each session's completed reads, and each indeterminate read with the earlier ones."""
        by_lane = dict(enumerate(self.readers_of))
        for lane, readers_of in by_lane.items():
            lane_rows = readers_of
            if len(lane_rows) and not self.relation.is_definite[lane_rows[0]]:
                earlier = by_lane.get(int(self.column[lane_rows[0]]), lane_rows[:0])
                lane_rows = np.append(
                    earlier[self.relation.position[earlier] < self.relation.position[lane_rows[0]]], lane_rows
                )
            _require(
                any(np.all(np.isin(lane_rows, readers)) for readers in explained), f"no order explains lane {lane}"
            )

    def check_order(self, wanted: Guarantees, order: Numbers, readers: Numbers) -> None:
        """Check that an arbitration order satisfies the guarantees and explains the reads of `readers`."""
        writers = distinct_numbers(self.relation.writes[:, 0])
        _require(np.array_equal(np.sort(order), writers), "the order is not a permutation of the writes")
        rank = np.full(len(self.relation) + 1, -1)  # the last element is for INITIAL
        rank[order] = np.arange(len(order))
        latest = self._latest(rank)
        for each in range(self.lanes):
            session_writers = self._in_session(writers, each)
            if wanted.monotonic_writes:
                self._check_ordered_after(session_writers, self.writers_of[each], rank[self.writers_of[each]], rank)
            if wanted.writes_follow_reads:
                self._check_ordered_after(
                    session_writers, self.readers_of[each], latest[self.row_of[self.readers_of[each]]], rank
                )
        if wanted.writes_follow_reads:
            both = common_numbers(writers, self.readers)
            _require(bool(np.all(rank[both] > latest[self.row_of[both]])), "a write is ordered before what it follows")
        self._check_returned(rank, readers)

    def _check_ordered_after(self, writers: Numbers, members: Numbers, ranks: Numbers, rank: Numbers) -> None:
        count = self._count(members, self.relation.position[writers])
        is_nonempty = count > 0
        highest = np.maximum.accumulate(ranks)[count[is_nonempty] - 1]
        _require(bool(np.all(rank[writers[is_nonempty]] > highest)), "a write is ordered before what it must follow")

    def _latest(self, rank: Numbers) -> Numbers:
        """Return the highest rank among the writes that each reader sees."""
        reader, _, source = self.relation.reads.T
        own = np.full(len(self.readers), -1)
        np.maximum.at(own, self.row_of[reader], rank[source])
        highest = own.copy()
        for session in range(self.lanes):
            readers, writers = self.readers_of[session], self.writers_of[session]
            for column, members, ranks in (
                (session, readers, own[self.row_of[readers]]),
                (self.lanes + session, writers, rank[writers]),
            ):
                count = self._count(members, self.limits[:, column])
                cumulative = np.append([-1], np.maximum.accumulate(ranks))
                highest = np.maximum(highest, cumulative[count])
        return highest

    def _check_returned(self, rank: Numbers, readers: Numbers) -> None:
        """Check that each read returned the last visible write of its key."""
        reader, key, source = self.relation.reads.T
        chosen = np.flatnonzero(np.isin(reader, readers))
        members = self._by_key()
        highest = np.full(len(chosen), -1)
        for column, (rows, at, keys) in enumerate(members):
            limit = self.limits[self.row_of[reader[chosen]], column]
            highest = np.maximum(highest, _last_of_key(rows, at, keys, rank, key[chosen], limit, reader[chosen]))
        sibling_ranks = _sibling_ranks(self.relation, rank)
        highest = np.maximum(np.maximum(highest, sibling_ranks[chosen]), rank[source[chosen]])
        _require(
            bool(np.array_equal(highest, rank[source[chosen]])), "a read saw a write after the one that it returned"
        )

    def _by_key(self) -> list[tuple[Numbers, Numbers, Numbers]]:
        """Return (writers, positions, keys) for the writes that each session read, then for those that it made."""
        writer, key = self.relation.writes.T
        reader, _, source = self.relation.reads.T
        keys_of: dict[int, list[int]] = {}
        for row, each in self.relation.writes.tolist():
            keys_of.setdefault(row, []).append(each)
        seen = [
            (row, int(self.relation.position[by]), each, int(self.lane[by]))
            for by, row in zip(reader.tolist(), source.tolist(), strict=True)
            if row != INITIAL
            for each in keys_of[row]
        ]
        table = np.array(seen, dtype=np.int64).reshape(-1, 4)
        read = [table[table[:, 3] == session, :3].T for session in range(self.lanes)]
        wrote = np.flatnonzero(self.relation.is_definite[writer])
        lane_rows = [wrote[self.column[writer[wrote]] == session] for session in range(self.lanes)]
        written = [(writer[rows], self.relation.position[writer[rows]], key[rows]) for rows in lane_rows]
        return [*((each[0], each[1], each[2]) for each in read), *written]


def _last_of_key(
    rows: Numbers, at: Numbers, keys: Numbers, rank: Numbers, key: Numbers, limit: Limits, reader: Numbers
) -> Numbers:
    """Return the highest rank of a write of `key` in each reader's visible prefix, excluding its own, or -1."""
    order = np.lexsort((at, keys))
    rows, at, keys = rows[order], at[order], keys[order]
    stride = max(int(at.max(initial=0)), int(limit.max(initial=0))) + 1
    first = np.searchsorted(keys, key)
    end = np.searchsorted(keys * stride + at, key * stride + limit)
    base = len(rank)
    highest = np.maximum.accumulate(keys * base + rank[rows]) - keys * base
    result = np.where(end > first, np.append(highest, [-1])[end - 1], -1)
    for each in np.flatnonzero((result >= 0) & (result == rank[reader])).tolist():
        others = rows[first[each] : end[each]]
        result[each] = rank[others[others != reader[each]]].max(initial=-1)
    return result


def _sibling_ranks(relation: ReadsFrom, rank: Numbers) -> Numbers:
    """Return, for each read, the highest rank of a write of its key among its transaction's sources, or -1."""
    highest = np.full(len(relation.reads), -1)
    written = {(row, key) for row, key in relation.writes.tolist()}
    several = np.bincount(relation.reads[:, 0], minlength=len(relation))[relation.reads[:, 0]] > 1
    sources: dict[int, list[int]] = {}
    for reader, _, source in relation.reads[several].tolist():
        sources.setdefault(reader, []).append(source)
    for at in np.flatnonzero(several).tolist():
        reader, key, _ = relation.reads[at].tolist()
        highest[at] = max(
            (int(rank[each]) for each in sources[reader] if (each, key) in written and each != reader), default=-1
        )
    return highest
