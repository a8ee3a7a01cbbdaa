"""What tracing the reads of a history finds, the words for it, and how to take a part of it without tracing anew."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Final, Literal, NamedTuple, TypeAlias

import numpy as np
import numpy.typing as npt

from ...histories.columns import numbered, sorted_by
from ...histories.event import Operation
from ...histories.history import History
from ...histories.pairing import operations
from ...histories.values import Value

INITIAL: Final = -1
"""The source of a read that returned what was there at first."""
OUTSIDE: Final = -1
"""In place of an operation of the history."""
NEVER: Final = int(np.iinfo(np.int64).max)

Numbers: TypeAlias = npt.NDArray[np.int64]
OddKind: TypeAlias = Literal["thin-air", "aborted", "intermediate", "internal", "future"]
Outside: TypeAlias = Literal["nothing", "start", "anything"]

READS: Final = frozenset({"read", "get"})
WRITES: Final = frozenset({"write", "put"})
_OF_MAPS: Final = frozenset({"get", "put", "delete"})


NO_CLOCK: Final = (
    "the times come from several clocks of unknown error, so nobody knows what came first. "
    "Say in the header how far the clocks may be apart (clock_error_ns)"
)


def absence_is_start(history: History) -> bool:
    """Whether a cell that holds null reads as it did at first: a key of a map that was deleted does, a register does not."""
    return not _OF_MAPS.isdisjoint(history.columns.actions)


class NotApplicable(Exception):
    """Nobody can say who read from whom; `operations` are those that make it so."""

    def __init__(self, reason: str, operations: tuple[Operation, ...] = ()) -> None:
        super().__init__(reason)
        self.operations = operations


class Oddity(NamedTuple):
    """A read that no write of another transaction explains.

    Attributes:
        kind: `thin-air` (nobody wrote it), `aborted` (by an operation that failed), `intermediate` (overwritten by its own
            transaction), `internal` (not what the reader itself had written or read before) or `future` (what it wrote later).
        reader: the transaction whose read it is.
        key, value: what was read.
        writer: the operation that wrote it, where one did.
    """

    kind: OddKind
    reader: int
    key: Value
    value: Value
    writer: Operation | None = None


@dataclass(frozen=True, eq=False)
class ReadsFrom:
    """A history of reads and writes; transactions are numbered in the order in which they began.

    Values that came from outside (see `reads_from`) are writes of transactions of their own, which come after all others
    and are no operations; each is in a session of its own, and comes before nothing and after nothing.

    Attributes:
        history: where it comes from.
        numbers: of each transaction, its number among the operations of the history; -1 for one from outside.
        sessions: the names of sessions, None for those from outside; `session` is the number of each transaction's.
        is_definite: whether it completed; otherwise it was promoted, or came from outside.
        began, ended: its places in real-time order; `ended` is NEVER for one that is not definite.
        keys: what key numbers stand for.
        writes: rows (transaction, key): what it wrote in the end, each key once.
        reads: rows (transaction, key, source): what it read of others, in its order; a source is a transaction or INITIAL.
        oddities: reads that no write of another transaction explains; they are not among `reads`.
        started_as: what keys must have held at first, where that was left open and somebody read it.
        fixed: the numbers of keys of which nobody wrote that value, and somebody surely read it: they began with no other one.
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
    oddities: tuple[Oddity, ...] = ()
    started_as: tuple[tuple[Value, Value], ...] = ()
    fixed: frozenset[int] = frozenset()

    def __len__(self) -> int:
        return len(self.numbers)

    @cached_property
    def by_session(self) -> Numbers:
        """All transactions, session by session, each session in its order."""
        return sorted_by(self.session)

    @cached_property
    def position(self) -> Numbers:
        """Of each transaction, its place in its session, from 0."""
        return positions(self.session, self.by_session)

    @cached_property
    def invocations(self) -> Numbers:
        """Of each transaction, the index of the event that began it; OUTSIDE for those from outside."""
        begins = self.history.columns.index[self.history.pairing.invocation]
        return np.where(self.numbers < 0, OUTSIDE, begins[self.numbers])

    def operation(self, transaction: int) -> Operation:
        """The operation that a transaction is; not for one from outside."""
        return operation_at(self.history, int(self.numbers[transaction]))


def positions(chain: Numbers, by_chain: Numbers) -> Numbers:
    """The place of each row in its chain; `by_chain` has them chain by chain."""
    position = np.empty(len(chain), dtype=np.int64)
    position[by_chain] = np.arange(len(chain)) - beginnings(chain)
    return position


def beginnings(chain: Numbers) -> Numbers:
    """Where the chain of each row begins, when they stand chain by chain."""
    counts = np.bincount(chain)
    return np.repeat(np.cumsum(counts) - counts, counts)


def operation_at(history: History, number: int) -> Operation:
    """The operation of that number."""
    return operations_at(history, np.array([number]))[0]


def operations_at(history: History, numbers: Numbers) -> tuple[Operation, ...]:
    """The operations of these numbers."""
    if len(history) <= 200:  # to make all of them once costs less than to make a few again and again
        return tuple(history.operations[number] for number in numbers.tolist())
    return operations(history.columns, history.pairing.take(numbers))


def part_of(traced: ReadsFrom, chosen: Numbers) -> ReadsFrom | None:
    """What tracing finds when all but these transactions are struck; None where a read lost its write by it.

    What came from outside is still there where somebody reads it. The history is the whole one, and so are the places in
    real time. O(n) for a history of n transactions.
    """
    inside = traced.numbers < 0
    inside[chosen] = True
    reads = traced.reads[inside[traced.reads[:, 0]]]
    if not np.all(inside[reads[reads[:, 2] >= 0, 2]]):
        return None
    rows = np.flatnonzero(_counts(traced, inside))
    place = np.full(len(traced), -1)
    place[rows] = np.arange(len(rows))
    reads, writes = traced.reads[place[traced.reads[:, 0]] >= 0], traced.writes[place[traced.writes[:, 0]] >= 0]
    keys, key = numbered(np.concatenate((writes[:, 1], reads[:, 1])))
    sessions, session = numbered(traced.session[rows])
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
        oddities=tuple(
            oddity._replace(reader=int(place[oddity.reader])) for oddity in traced.oddities if place[oddity.reader] >= 0
        ),
    )


def _counts(traced: ReadsFrom, inside: npt.NDArray[np.bool_]) -> npt.NDArray[np.bool_]:
    """Which of these took effect as far as they tell: what nobody completed did where one that counts has read from it."""
    reader, _, source = traced.reads[traced.reads[:, 2] >= 0].T
    counts = inside & traced.is_definite
    while True:
        grown = counts.copy()
        grown[source[counts[reader]]] = True
        if np.array_equal(grown, counts):
            return counts
        counts = grown
