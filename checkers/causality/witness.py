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
        condition: The condition that the order meets; each includes the previous ones. `causes`: it extends session order
            and reads-from. `past`: no read returns a value that is overwritten in its causal past. `arbitration`: each
            read returns the last write of its key in its causal past, by this order. `real-time`: it respects real-time
            order.
    """

    order: Numbers
    condition: Condition
    outside: Outside = "nothing"

    def recheck(self, history: History) -> None:
        """Validate the order by replaying it. O(n k log n) for n reads and writes in k sessions.

        Raises:
            InvalidWitness: The order does not meet the condition for this history.
        """
        traced = reads_from(history, outside=self.outside)
        if traced.read_anomalies:
            raise InvalidWitness("a read matches no write")
        if not np.array_equal(np.sort(self.order), np.arange(len(traced))):
            raise InvalidWitness("the order is not a permutation of the transactions")
        rank = np.empty(len(traced), dtype=np.int64)
        rank[self.order] = np.arange(len(traced))
        before, after = _causes(traced)
        late = np.flatnonzero(rank[before] > rank[after])
        if len(late):
            raise InvalidWitness(f"{after[late[0]]} comes before its cause {before[late[0]]}")
        if self.condition != "causes":
            in_order = np.argsort(rank[after], kind="stable")
            _Replay(traced, before[in_order], after[in_order]).check(None if self.condition == "past" else rank)
        if self.condition == "real-time":
            _check_real_time(traced, self.order)


def _causes(traced: ReadsFrom) -> tuple[Numbers, Numbers]:
    """Return the direct causal edges: from the previous completed transaction in the session, and reads-from."""
    latest: dict[int, int] = {}
    before, after = list[int](), list[int]()
    session, is_definite = traced.session.tolist(), traced.is_definite.tolist()
    for row in np.argsort(traced.position, kind="stable").tolist():
        if session[row] in latest:
            before.append(latest[session[row]])
            after.append(row)
        if is_definite[row]:
            latest[session[row]] = row
    reader, _, source = traced.reads[traced.reads[:, 2] != INITIAL].T
    return np.append(np.array(before, dtype=np.int64), source), np.append(np.array(after, dtype=np.int64), reader)


class _Replay:
    """Vector clocks with one component (thread) per session and one per indeterminate transaction."""

    def __init__(self, traced: ReadsFrom, before: Numbers, after: Numbers) -> None:
        self.traced = traced
        names = np.where(traced.is_definite, traced.session, len(traced.sessions) + np.arange(len(traced)))
        _, self.thread = np.unique(names, return_inverse=True)
        self.pasts = np.zeros((len(traced), int(self.thread.max(initial=-1)) + 1), dtype=np.int32)
        self.pasts[np.arange(len(traced)), self.thread] = traced.position + 1
        rows = list(self.pasts)
        for cause, row in zip(before.tolist(), after.tolist(), strict=True):
            np.maximum(rows[row], rows[cause], out=rows[row])

    def check(self, rank: Numbers | None) -> None:
        """Check that no read returned an overwritten value and, given `rank`, that it returned the last visible write.

        Only the last write of the key in each thread is examined, because the others precede it.
        """
        position, thread, (writer, written) = self.traced.position, self.thread, self.traced.writes.T
        writer = writer[np.lexsort((position[writer], thread[writer], written))]
        written = np.sort(written)
        begins = np.flatnonzero((np.diff(written, prepend=-1) != 0) | (np.diff(thread[writer], prepend=-1) != 0))
        part = np.repeat(np.arange(len(begins)), np.diff(np.append(begins, len(writer))))
        stride = int(position.max(initial=0)) + 2
        places = part * stride + position[writer]
        reads = self.traced.reads[np.argsort(self.traced.reads[:, 1], kind="stable")]
        first, beyond = (np.searchsorted(written[begins], reads[:, 1], side=side) for side in ("left", "right"))
        conflicts = list[tuple[int, int, int]]()
        for step in range(int((beyond - first).max(initial=0))):
            has = first + step < beyond
            reader, _, source = reads[has].T
            at = first[has] + step
            its = thread[writer[begins[at]]]
            count = np.where(its == thread[reader], position[reader], self.pasts[reader, its])
            last = np.searchsorted(places, at * stride + count) - 1
            other = (last >= begins[at]) & (writer[last] != source)
            self._compare(reader[other], source[other], writer[last[other]], rank)
            conflicts += zip(reader[other].tolist(), source[other].tolist(), writer[last[other]].tolist(), strict=True)
        if rank is None:
            self._check_together(conflicts)

    def _check_together(self, conflicts: Iterable[tuple[int, int, int]]) -> None:
        """Check that one order of each transaction's causal past explains all of its reads.

        The argument has triples (reader, source, conflicting write).
        """
        by_reader = defaultdict[int, list[tuple[int, int]]](list)
        for reader, source, earlier in conflicts:
            by_reader[reader].append((source, earlier))
        for reader, pairs in by_reader.items():
            left = pairs
            while left:
                last = next(
                    (source for source, _ in left if not any(self._knows(each, source) for _, each in left)), None
                )
                if last is None:
                    raise InvalidWitness(f"no order of the causal past of {reader} explains all of its reads")
                left = [(source, earlier) for source, earlier in left if source != last]

    def _knows(self, row: int, other: int) -> bool:
        return bool(self.pasts[row, self.thread[other]] > self.traced.position[other])

    def _compare(self, reader: Numbers, source: Numbers, last: Numbers, rank: Numbers | None) -> None:
        """Check reads that did not return the last write of a thread in their causal past."""
        wrong = source == INITIAL
        if wrong.any():
            at = int(np.argmax(wrong))
            raise InvalidWitness(f"{reader[at]} reads the initial value, and {last[at]} is in its past")
        wrong = self.pasts[last, self.thread[source]] > self.traced.position[source]
        if wrong.any():
            at = int(np.argmax(wrong))
            raise InvalidWitness(f"{reader[at]} reads {source[at]}, which {last[at]} in its past has overwritten")
        if rank is not None and (wrong := rank[last] > rank[source]).any():
            at = int(np.argmax(wrong))
            raise InvalidWitness(f"{reader[at]} reads {source[at]}, and {last[at]} in its past is arbitrated after it")


def _check_real_time(traced: ReadsFrom, order: Numbers) -> None:
    earliest = np.minimum.accumulate(np.append(traced.ended[order], NEVER)[::-1])[::-1][1:]
    late = order[(traced.numbers[order] >= 0) & (earliest < traced.began[order])]
    if len(late):
        raise InvalidWitness(f"{late[0]} is ordered before an operation that precedes it in real time")
