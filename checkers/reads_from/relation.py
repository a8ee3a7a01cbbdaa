"""The `ReadsFrom` relation, its related types, and its restriction to a subset of transactions."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Final, Literal, NamedTuple, TypeAlias

import numpy as np
import numpy.typing as npt

from ...histories.columnar.columns import renumber_codes, stable_argsort
from ...histories.columnar.pairing import operations
from ...histories.event import Operation
from ...histories.history import History
from ...histories.values import Value

INITIAL: Final = -1
"""The source of a read that returned the initial value."""
OUTSIDE: Final = -1
"""The invocation index of an external write."""
NEVER: Final = int(np.iinfo(np.int64).max)

Numbers: TypeAlias = npt.NDArray[np.int64]
ReadAnomalyKind: TypeAlias = Literal["thin-air", "aborted", "intermediate", "internal", "future"]
Outside: TypeAlias = Literal["nothing", "start", "anything"]

READS: Final = frozenset({"read", "get"})
WRITES: Final = frozenset({"write", "put"})
_MAP_ACTIONS: Final = frozenset({"get", "put", "delete"})


NO_CLOCK: Final = (
    "the timestamps come from several clocks with unknown error, so real-time order is unknown. "
    "Set the maximum clock error in the header (clock_error_ns)"
)


def null_restores_initial(history: History) -> bool:
    """Return whether writing null restores the initial value, as it does for a map key but not for a register."""
    return not _MAP_ACTIONS.isdisjoint(history.columns.actions)


class NotApplicable(Exception):
    """The reads-from relation cannot be determined; `operations` are the operations responsible."""

    def __init__(self, reason: str, operations: tuple[Operation, ...] = ()) -> None:
        super().__init__(reason)
        self.operations = operations


class ReadAnomaly(NamedTuple):
    """A read that matches no final write of another transaction.

    Attributes:
        kind: `thin-air` (never written), `aborted` (written by a failed operation), `intermediate` (overwritten within
            the writing transaction), `internal` (contradicts the reader's earlier write or read) or `future` (written
            later by the reader).
        reader: The reading transaction.
        key: The key read.
        value: The value read.
        writer: The operation that wrote the value, if any.
    """

    kind: ReadAnomalyKind
    reader: int
    key: Value
    value: Value
    writer: Operation | None = None


@dataclass(frozen=True, eq=False)
class ReadsFrom:
    """A history with its reads-from relation. Transactions are numbered in invocation order.

    Each external write (see `reads_from`) is an extra transaction, numbered after the real ones. It has its own session
    and is unordered in real time.

    Attributes:
        history: The underlying history.
        numbers: The operation index of each transaction, or -1 for an external write.
        sessions: The session names, with None for external writes.
        session: The index in `sessions` of each transaction.
        is_definite: Whether each transaction completed. The others are promoted or external.
        began: The position of each invocation in real-time order.
        ended: The position of each completion, or NEVER if the transaction is not definite.
        keys: The key for each key index.
        writes: Rows (transaction, key), one for the final write of each key.
        reads: Rows (transaction, key, source) for the reads of other transactions' writes, in program order. The source
            is a transaction or INITIAL.
        read_anomalies: The reads that match no final write of another transaction. They are not in `reads`.
        initial_values: The (key, value) pairs inferred from reads if the initial state is unknown.
        fixed: The indices of keys whose initial value is certain: a completed read returned it and no operation wrote
            it.
    """

    history: History
    numbers: Numbers
    sessions: Sequence[Value]
    session: Numbers
    is_definite: npt.NDArray[np.bool_]
    began: Numbers
    ended: Numbers
    keys: Sequence[Value]
    writes: Numbers
    reads: Numbers
    read_anomalies: tuple[ReadAnomaly, ...] = ()
    initial_values: tuple[tuple[Value, Value], ...] = ()
    fixed: frozenset[int] = frozenset()

    def __len__(self) -> int:
        return len(self.numbers)

    @cached_property
    def by_session(self) -> Numbers:
        """All transactions, sorted by session and then by session order."""
        return stable_argsort(self.session)

    @cached_property
    def position(self) -> Numbers:
        """The 0-based position of each transaction in its session."""
        return positions(self.session, self.by_session)

    @cached_property
    def invocations(self) -> Numbers:
        """The index of each transaction's invocation event, or OUTSIDE for an external write."""
        begins = self.history.columns.index[self.history.pairing.invocation]
        return np.where(self.numbers < 0, OUTSIDE, begins[self.numbers])

    def operation(self, transaction: int) -> Operation:
        """Return the operation of a transaction, which must not be an external write."""
        return operation_at(self.history, int(self.numbers[transaction]))


def positions(chain: Numbers, by_chain: Numbers) -> Numbers:
    """Return the position of each row in its chain. `by_chain` lists the rows sorted by chain."""
    position = np.empty(len(chain), dtype=np.int64)
    position[by_chain] = np.arange(len(chain)) - chain_offsets(chain)
    return position


def chain_offsets(chain: Numbers) -> Numbers:
    """Return, for rows sorted by chain, the offset at which each row's chain starts."""
    counts = np.bincount(chain)
    return np.repeat(np.cumsum(counts) - counts, counts)


def operation_at(history: History, number: int) -> Operation:
    return operations_at(history, np.array([number]))[0]


def operations_at(history: History, numbers: Numbers) -> tuple[Operation, ...]:
    if len(history) <= 200:  # for a short history, building all operations once is cheaper
        return tuple(history.operations[number] for number in numbers.tolist())
    return operations(history.columns, history.pairing.take(numbers))


def restrict(traced: ReadsFrom, chosen: Numbers) -> ReadsFrom | None:
    """Restrict the relation to the chosen transactions, or return None if a read would lose its write.

    External writes stay if they are still read. The result keeps the whole history and its real-time positions. O(n).
    """
    inside = traced.numbers < 0
    inside[chosen] = True
    reads = traced.reads[inside[traced.reads[:, 0]]]
    if not np.all(inside[reads[reads[:, 2] >= 0, 2]]):
        return None
    rows = np.flatnonzero(_effective(traced, inside))
    place = np.full(len(traced), -1)
    place[rows] = np.arange(len(rows))
    reads, writes = traced.reads[place[traced.reads[:, 0]] >= 0], traced.writes[place[traced.writes[:, 0]] >= 0]
    keys, key = renumber_codes(np.concatenate((writes[:, 1], reads[:, 1])))
    sessions, session = renumber_codes(traced.session[rows])
    source = np.where(reads[:, 2] >= 0, place[reads[:, 2]], reads[:, 2])
    return replace(
        traced,
        numbers=traced.numbers[rows],
        sessions=[traced.sessions[each] for each in sessions.tolist()],
        session=session,
        is_definite=traced.is_definite[rows],
        began=traced.began[rows],
        ended=traced.ended[rows],
        keys=[traced.keys[each] for each in keys.tolist()],
        writes=np.stack((place[writes[:, 0]], key[: len(writes)]), axis=1),
        reads=np.stack((place[reads[:, 0]], key[len(writes) :], source), axis=1),
        fixed=frozenset(at for at, key in enumerate(keys.tolist()) if key in traced.fixed),
        read_anomalies=tuple(
            read._replace(reader=int(place[read.reader])) for read in traced.read_anomalies if place[read.reader] >= 0
        ),
    )


def _effective(traced: ReadsFrom, inside: npt.NDArray[np.bool_]) -> npt.NDArray[np.bool_]:
    """Return which transactions in `inside` took effect: the completed ones and, transitively, their sources."""
    reader, _, source = traced.reads[traced.reads[:, 2] >= 0].T
    counts = inside & traced.is_definite
    while True:
        grown = counts.copy()
        grown[source[counts[reader]]] = True
        if np.array_equal(grown, counts):
            return counts
        counts = grown
