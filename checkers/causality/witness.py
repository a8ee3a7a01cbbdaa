"""The witness of causal consistency, and a validator that shares no logic with the checker."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Literal, TypeAlias

import numpy as np

from ...histories.history import History
from ..reads_from.inference import reads_from
from ..reads_from.relation import INITIAL, NEVER, Numbers, Outside, ReadsFrom

Condition: TypeAlias = Literal["causes", "past", "arbitration", "real-time"]


class InvalidWitness(Exception):
    """A witness is invalid; the message says why."""


@dataclass(frozen=True, eq=False)
class CausalWitness:
    """A total order of all transactions.

    Attributes:
        order: Transaction indices in `reads_from(history, outside=outside)`.
        condition: The condition that the order meets. Each includes the previous ones:

            - `causes`: the order extends session order and reads-from.
            - `past`: no read returns a value that is overwritten in its causal past.
            - `arbitration`: each read returns the last write of its key in its causal past, by this order.
            - `real-time`: the order respects real-time order.
        outside: What may explain values that no recorded operation wrote (see `Outside`).
    """

    order: Numbers
    condition: Condition
    outside: Outside = "nothing"

    def recheck(self, history: History) -> None:
        """Validate the order by replaying it. O(n k log n) for n reads and writes in k sessions.

        Raises:
            InvalidWitness: The order does not meet the condition for this history.
        """
        relation = reads_from(history, outside=self.outside)
        if relation.read_anomalies:
            raise InvalidWitness("a read matches no write")
        if not np.array_equal(np.sort(self.order), np.arange(len(relation))):
            raise InvalidWitness("the order is not a permutation of the transactions")
        rank = np.empty(len(relation), dtype=np.int64)
        rank[self.order] = np.arange(len(relation))
        before, after = _causes(relation)
        violations = np.flatnonzero(rank[before] > rank[after])
        if len(violations):
            raise InvalidWitness(f"{after[violations[0]]} comes before its cause {before[violations[0]]}")
        if self.condition != "causes":
            in_order = np.argsort(rank[after], kind="stable")
            _Replay(relation, before[in_order], after[in_order]).check(None if self.condition == "past" else rank)
        if self.condition == "real-time":
            _check_real_time(relation, self.order)


def _causes(relation: ReadsFrom) -> tuple[Numbers, Numbers]:
    """Return the direct causal edges: from the previous completed transaction in the session, and reads-from."""
    latest: dict[int, int] = {}
    before, after = list[int](), list[int]()
    session, is_definite = relation.session.tolist(), relation.is_definite.tolist()
    for row in np.argsort(relation.position, kind="stable").tolist():
        if session[row] in latest:
            before.append(latest[session[row]])
            after.append(row)
        if is_definite[row]:
            latest[session[row]] = row
    reader, _, source = relation.reads[relation.reads[:, 2] != INITIAL].T
    return np.append(np.array(before, dtype=np.int64), source), np.append(np.array(after, dtype=np.int64), reader)


class _Replay:
    """Vector clocks with one component (thread) per session and one per indeterminate transaction."""

    def __init__(self, relation: ReadsFrom, before: Numbers, after: Numbers) -> None:
        self.relation = relation
        thread_ids = np.where(relation.is_definite, relation.session, len(relation.sessions) + np.arange(len(relation)))
        _, self.thread = np.unique(thread_ids, return_inverse=True)
        self.pasts = np.zeros((len(relation), int(self.thread.max(initial=-1)) + 1), dtype=np.int32)
        self.pasts[np.arange(len(relation)), self.thread] = relation.position + 1
        rows = list(self.pasts)
        for cause, row in zip(before.tolist(), after.tolist(), strict=True):
            np.maximum(rows[row], rows[cause], out=rows[row])

    def check(self, rank: Numbers | None) -> None:
        """Check that no read returned an overwritten value and, given `rank`, that it returned the last visible write.

        Only the last write of the key in each thread is examined, because the others precede it.
        """
        position, thread, (writer, written) = self.relation.position, self.thread, self.relation.writes.T
        writer = writer[np.lexsort((position[writer], thread[writer], written))]
        written = np.sort(written)
        group_starts = np.flatnonzero((np.diff(written, prepend=-1) != 0) | (np.diff(thread[writer], prepend=-1) != 0))
        group_of_write = np.repeat(np.arange(len(group_starts)), np.diff(np.append(group_starts, [len(writer)])))
        stride = int(position.max(initial=0)) + 2
        sort_keys = group_of_write * stride + position[writer]
        reads = self.relation.reads[np.argsort(self.relation.reads[:, 1], kind="stable")]
        first, stop = (np.searchsorted(written[group_starts], reads[:, 1], side=side) for side in ("left", "right"))
        conflicts = list[tuple[int, int, int]]()
        for step in range(int((stop - first).max(initial=0))):
            is_active = first + step < stop
            reader, _, source = reads[is_active].T
            group = first[is_active] + step
            group_thread = thread[writer[group_starts[group]]]
            count = np.where(group_thread == thread[reader], position[reader], self.pasts[reader, group_thread])
            last = np.searchsorted(sort_keys, group * stride + count) - 1
            is_conflict = (last >= group_starts[group]) & (writer[last] != source)
            self._compare(reader[is_conflict], source[is_conflict], writer[last[is_conflict]], rank)
            conflicts += zip(
                reader[is_conflict].tolist(),
                source[is_conflict].tolist(),
                writer[last[is_conflict]].tolist(),
                strict=True,
            )
        if rank is None:
            self._check_reads_jointly(conflicts)

    def _check_reads_jointly(self, conflicts: Iterable[tuple[int, int, int]]) -> None:
        """Check that one order of each transaction's causal past explains all of its reads.

        The argument has triples (reader, source, conflicting write).
        """
        by_reader = defaultdict[int, list[tuple[int, int]]](list)
        for reader, source, earlier in conflicts:
            by_reader[reader].append((source, earlier))
        for reader, pairs in by_reader.items():
            remaining = pairs
            while remaining:
                last = next(
                    (
                        source
                        for source, _ in remaining
                        if not any(self._is_in_past(each, source) for _, each in remaining)
                    ),
                    None,
                )
                if last is None:
                    raise InvalidWitness(f"no order of the causal past of {reader} explains all of its reads")
                remaining = [(source, earlier) for source, earlier in remaining if source != last]

    def _is_in_past(self, row: int, other: int) -> bool:
        return bool(self.pasts[row, self.thread[other]] > self.relation.position[other])

    def _compare(self, reader: Numbers, source: Numbers, last: Numbers, rank: Numbers | None) -> None:
        """Check reads that did not return the last write of a thread in their causal past."""
        is_invalid = source == INITIAL
        if is_invalid.any():
            at = int(np.argmax(is_invalid))
            raise InvalidWitness(f"{reader[at]} reads the initial value, and {last[at]} is in its past")
        is_invalid = self.pasts[last, self.thread[source]] > self.relation.position[source]
        if is_invalid.any():
            at = int(np.argmax(is_invalid))
            raise InvalidWitness(f"{reader[at]} reads {source[at]}, which {last[at]} in its past has overwritten")
        if rank is not None and (is_invalid := rank[last] > rank[source]).any():
            at = int(np.argmax(is_invalid))
            raise InvalidWitness(f"{reader[at]} reads {source[at]}, and {last[at]} in its past is arbitrated after it")


def _check_real_time(relation: ReadsFrom, order: Numbers) -> None:
    earliest = np.minimum.accumulate(np.append(relation.ended[order], [NEVER])[::-1])[::-1][1:]
    violations = order[(relation.numbers[order] >= 0) & (earliest < relation.began[order])]
    if len(violations):
        raise InvalidWitness(f"{violations[0]} is ordered before an operation that precedes it in real time")
