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
"""The completion position of a transaction that never completed."""

Numbers: TypeAlias = npt.NDArray[np.int64]
ReadAnomalyKind: TypeAlias = Literal["thin-air", "aborted", "intermediate", "internal", "future"]
Outside: TypeAlias = Literal["nothing", "start", "anything"]
"""What may explain a value that no recorded operation wrote.

- `nothing`: the history is complete, and starts from the header's initial value (null by default).
- `start`: the initial state is unknown, so such a value may be the key's initial value.
- `anything`: the history is an excerpt, so a client that was not recorded may have made an *external write*.
"""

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


def restrict(relation: ReadsFrom, chosen: Numbers) -> ReadsFrom | None:
    """Restrict the relation to the chosen transactions, or return None if a read would lose its write.

    External writes stay if they are still read. The result keeps the whole history and its real-time positions. O(n).
    """
    is_included = relation.numbers < 0
    is_included[chosen] = True
    reads = relation.reads[is_included[relation.reads[:, 0]]]
    if not np.all(is_included[reads[reads[:, 2] >= 0, 2]]):
        return None
    rows = np.flatnonzero(_effective(relation, is_included))
    new_row = np.full(len(relation), -1)
    new_row[rows] = np.arange(len(rows))
    reads, writes = (
        relation.reads[new_row[relation.reads[:, 0]] >= 0],
        relation.writes[new_row[relation.writes[:, 0]] >= 0],
    )
    keys, key = renumber_codes(np.concatenate((writes[:, 1], reads[:, 1])))
    sessions, session = renumber_codes(relation.session[rows])
    source = np.where(reads[:, 2] >= 0, new_row[reads[:, 2]], reads[:, 2])
    return replace(
        relation,
        numbers=relation.numbers[rows],
        sessions=[relation.sessions[each] for each in sessions.tolist()],
        session=session,
        is_definite=relation.is_definite[rows],
        began=relation.began[rows],
        ended=relation.ended[rows],
        keys=[relation.keys[each] for each in keys.tolist()],
        writes=np.stack((new_row[writes[:, 0]], key[: len(writes)]), axis=1),
        reads=np.stack((new_row[reads[:, 0]], key[len(writes) :], source), axis=1),
        fixed=frozenset(at for at, key in enumerate(keys.tolist()) if key in relation.fixed),
        read_anomalies=tuple(
            read._replace(reader=int(new_row[read.reader]))
            for read in relation.read_anomalies
            if new_row[read.reader] >= 0
        ),
    )


def _effective(relation: ReadsFrom, is_included: npt.NDArray[np.bool_]) -> npt.NDArray[np.bool_]:
    """Return which transactions in `is_included` took effect: the completed ones and, transitively, their sources."""
    reader, _, source = relation.reads[relation.reads[:, 2] >= 0].T
    took_effect = is_included & relation.is_definite
    while True:
        extended = took_effect.copy()
        extended[source[took_effect[reader]]] = True
        if np.array_equal(extended, took_effect):
            return took_effect
        took_effect = extended
