"""What checkers of staleness look at: registers, the clusters of operations on them, and when everything was open.

A *cluster* is a write and the reads that returned what it wrote (Gibbons and Korach, Testing Shared Memories, 1997). The
initial value of a register heads a cluster, too, written before everything. All that real time says of a cluster is when its
write began and ended, when the first of its operations ended, and when the last of its reads began.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Final, TypeVar

import numpy as np
import numpy.typing as npt

from ...histories.columns import NO_TIME, sorted_by
from ...histories.history import History
from ..reads_from.traced import INITIAL, NEVER, NO_CLOCK, NotApplicable, Numbers, ReadsFrom

START: Final = -(2**61)
"""Before everything; a number that arithmetic with times cannot overflow."""
END: Final = 2**61
"""After everything."""
AXIS: Final = 2**61
"""How long the axis may be on which registers lie one after the other."""

_Number = TypeVar("_Number", np.int64, np.bool_)


@dataclass(frozen=True, eq=False)
class Spans:
    """When each transaction was open: places in real-time order, or times in ns. `ended` is END for what is not definite."""

    began: Numbers
    ended: Numbers

    def on_axis(self, register: Numbers, moment: Numbers) -> Numbers:
        """Moments of registers on one axis, on which each register lies behind those of lower numbers.

        What comes before what in a register stays so, and nothing of one register overlaps anything of another, so that a
        question about each register is one about all. A moment that was moved back stays behind the START of its register.
        """
        lowest, length = self._range
        inside = moment - (lowest - 2)
        np.clip(inside, 1, length - 1, out=inside)
        inside[moment == START] = 0
        inside += register * length
        return inside

    @property
    def registers_max(self) -> int:
        """How many registers fit on one axis."""
        return int(max(1, AXIS // self._range[1]))

    @cached_property
    def _range(self) -> tuple[int, int]:
        """The first moment, and how much room a register takes."""
        lowest = int(self.began.min(initial=END, where=self.began > START + 1))
        highest = int(max(self.began.max(initial=lowest), self.ended.max(initial=lowest, where=self.ended < END)))
        return lowest, highest - lowest + 4


def places(traced: ReadsFrom) -> Spans:
    """When transactions were open, as places in real-time order.

    Raises:
        NotApplicable: the clocks do not tell real time.
    """
    if not traced.history.header.tells_real_time:
        raise NotApplicable(NO_CLOCK)
    return Spans(
        np.where(traced.numbers < 0, START + 1, traced.began), np.where(traced.ended == NEVER, END, traced.ended)
    )


def times(traced: ReadsFrom) -> Spans:
    """When transactions were open, in ns, widened by the error of the clocks on both sides.

    Raises:
        NotApplicable: an event has no time, the clocks do not tell real time, or times go back in the order of lines.
    """
    history = traced.history
    header, columns, pairing = history.header, history.columns, history.pairing
    if header.clocks > 1 and header.clock_error_ns is None:
        raise NotApplicable(NO_CLOCK)
    inside, definite = traced.numbers >= 0, traced.is_definite
    began, ended = (columns.time[rows][traced.numbers] for rows in (pairing.invocation, pairing.completion))
    if np.any(inside & (began == NO_TIME)) or np.any(definite & (ended == NO_TIME)):
        raise NotApplicable("bounds are measured in ns, and there are events without a time")
    if header.order == "lines" and _go_back(history):
        raise NotApplicable(
            'bounds are measured in ns, and times go back; say that times tell the order ("order":"time"), if they do'
        )
    error = header.clock_error_ns or 0
    return Spans(np.where(inside, began - error, START + 1), np.where(definite, ended + error, END))


def _go_back(history: History) -> bool:
    columns = history.columns
    told = columns.time[columns.is_client() & (columns.time != NO_TIME)]
    return bool(np.any(np.diff(told) < 0))


def by_register(traced: ReadsFrom) -> ReadsFrom:
    """The same with transactions, reads and writes numbered register by register, those of each in their order.

    What is asked for one after the other then lies close together; sessions are no longer in their order. O(n) for up to
    65,536 registers.

    Raises:
        NotApplicable: naming an operation that is none on one register.
    """
    register = np.zeros(len(traced), dtype=np.int64)
    for table in (traced.writes, traced.reads):
        register[table[:, 0]] = table[:, 1]
    touches_others = [table[register[table[:, 0]] != table[:, 1], 0] for table in (traced.writes, traced.reads)]
    _refuse(traced, np.concatenate(touches_others), "a transaction touches several keys")
    _refuse(traced, np.flatnonzero(np.bincount(traced.reads[:, 0]) > 1), "a transaction reads several times")
    place = np.full(len(traced) + 1, INITIAL)  # that of INITIAL stands at the end
    place[sorted_by(register)] = np.arange(len(traced))
    (reader, key, source), (writer, written) = traced.reads.T, traced.writes.T
    reads = np.stack((place[reader], key, place[source]), axis=1)
    writes = np.stack((place[writer], written), axis=1)
    return replace(
        traced,
        numbers=_moved(traced.numbers, place),
        session=_moved(traced.session, place),
        is_definite=_moved(traced.is_definite, place),
        began=_moved(traced.began, place),
        ended=_moved(traced.ended, place),
        reads=reads.take(sorted_by(key), axis=0),
        writes=writes.take(sorted_by(written), axis=0),
        oddities=tuple(oddity._replace(reader=int(place[oddity.reader])) for oddity in traced.oddities),
    )


def _moved(column: npt.NDArray[_Number], place: Numbers) -> npt.NDArray[_Number]:
    """Each to its place: writing to a place for each register misses the caches less often than reading from there."""
    found = np.empty_like(column)
    found[place[: len(column)]] = column
    return found


def must_be_plain(traced: ReadsFrom) -> None:
    """Refuse what both reads and writes.

    Raises:
        NotApplicable: naming such an operation.
    """
    writes = np.zeros(len(traced), dtype=np.bool_)
    writes[traced.writes[:, 0]] = True
    readers = traced.reads[:, 0]
    _refuse(traced, readers[writes[readers]], "an operation both reads and writes")


def _refuse(traced: ReadsFrom, transactions: Numbers, reason: str) -> None:
    """Name the first of these that is an operation, if one is."""
    inside = transactions[traced.numbers[transactions] >= 0]
    if len(inside):
        raise NotApplicable(reason, (traced.operation(int(inside[np.argmin(traced.numbers[inside])])),))


@dataclass(frozen=True, eq=False)
class Clusters:
    """The clusters of one register, or of several one after the other; each member has a number for each cluster.

    Attributes:
        write: the transaction that wrote; INITIAL for what was there at first.
        key: the number of the register.
        began, ended: of the write.
        first_end: when the first operation of the cluster ended.
        last_read: when the last of its reads began; START where nobody read.
        first_read_end: when the first of its reads ended; END where nobody read.
    """

    write: Numbers
    key: Numbers
    began: Numbers
    ended: Numbers
    first_end: Numbers
    last_read: Numbers
    first_read_end: Numbers

    def __len__(self) -> int:
        return len(self.write)

    def take(self, chosen: Numbers) -> Clusters:
        """The chosen ones, in this order."""
        return replace(self, **{name: getattr(self, name)[chosen] for name in self.__dataclass_fields__})


def clusters(traced: ReadsFrom, spans: Spans) -> Iterator[Clusters]:
    """All clusters, of as many registers at a time as fit on one axis, by the end of their first operation. O(n log n)."""
    writers, keys = traced.writes[:, 0], traced.writes[:, 1]
    size = len(traced) + len(traced.keys)
    first_read_end, last_read = np.full(size, END), np.full(size, START)
    reader = traced.reads[:, 0]
    of = heads(traced, *traced.reads[:, 1:].T)
    np.minimum.at(first_read_end, of, spans.ended[reader])
    np.maximum.at(last_read, of, spans.began[reader])
    initial = np.flatnonzero(last_read[len(traced) :] > START)
    chosen = np.concatenate((writers, len(traced) + initial))
    before = np.full(len(initial), START)
    ended = np.concatenate((spans.ended[writers], before))
    found = Clusters(
        write=np.concatenate((writers, np.full(len(initial), INITIAL))),
        key=np.concatenate((keys, initial)),
        began=np.concatenate((spans.began[writers], before)),
        ended=ended,
        first_end=np.minimum(ended, first_read_end[chosen]),
        last_read=last_read[chosen],
        first_read_end=first_read_end[chosen],
    )
    by_key = sorted_by(found.key)
    key = found.key[by_key]
    for rows in np.split(by_key, np.flatnonzero(np.diff(key // spans.registers_max)) + 1):
        if len(rows):
            on_axis = spans.on_axis(found.key[rows] - found.key[rows[0]], found.first_end[rows])
            yield found.take(rows[np.argsort(on_axis, kind="stable")])


def heads(traced: ReadsFrom, key: Numbers, write: Numbers) -> Numbers:
    """A number for the head of each cluster: the transaction that wrote, or one behind these for what a register held at first."""
    found: Numbers = np.where(write == INITIAL, len(traced) + key, write)
    return found
