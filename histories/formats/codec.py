"""The seam for file formats: what every codec offers, and the draft of a history that it fills while it reads."""

from __future__ import annotations

from array import array
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import chain
from types import MappingProxyType
from typing import Any, Final, Literal, Protocol, TypeAlias

import msgspec
import numpy as np

from ..builder import ColumnsBuilder
from ..columns import NO_TIME, Columns, order_of, reordered
from ..errors import MalformedHistory
from ..event import MISSING, NOTHING, Event, Kind, Missing, Process, fields_of, may_be_client
from ..header import EMPTY_HEADER, Header
from ..native_table import NativeTable
from ..pages import PageBuffer, Paged, PageList
from ..sources import Limits, Source
from ..values import Map, Value
from .dates import First
from .pairs import are_pairs, split
from .refusals import is_mismatch

FailedCas: TypeAlias = Literal["drop", "observe"]

INDEXED: Final = "the lines are not in the order of their index; the index is taken for the order"


class Codec(Protocol):
    """A format that histories are read from: a module with these three members."""

    NAME: str
    """What `--format` calls it."""

    def recognise(self, head: bytes, /) -> bool:
        """Whether a file that begins like this is a history in this format."""
        ...

    def read(self, source: Source, draft: Draft, /) -> None:
        """Add all events of the file to the draft.

        Raises:
            MalformedHistory: it is no history; the caller adds the path.
        """
        ...


class Writer(Codec, Protocol):
    """A codec that also writes."""

    def write(self, history: Paged, /) -> Iterator[bytes]:
        """The file, piece by piece."""
        ...


class Draft:
    """A history while it is being read.

    Attributes:
        header: what the file, or its format, says about the whole.
        notes: what a reader of the history should know.
        lenient: whether broken lines are left out and noted, or raise.
        failed_cas: whether a failed cas is dropped, or observed as the result false.
        pairs: whether the values of clients are keys with values; None where the events have to tell.
        anonymous: whether no event names its process.
        columns: the names of columns, by what they mean, where somebody says so.
        dates: what comes first in dates such as 1/3/2026, where somebody says so.
        heeds_index: whether events that have an index stand in its order, whatever that of the lines is.
        began: the time from which those of the events are counted.
    """

    def __init__(
        self,
        limits: Limits,
        *,
        lenient: bool = False,
        failed_cas: FailedCas = "drop",
        columns: Mapping[str, str] = MappingProxyType({}),
    ) -> None:
        self.limits, self.lenient, self.failed_cas, self.columns = limits, lenient, failed_cas, columns
        self.dates: First | None = None
        self.header: Header = EMPTY_HEADER
        self.notes: list[str] = []
        self.pairs: bool | None = False
        self.anonymous, self.heeds_index = False, True
        self.began: int | None = None
        self._builder = ColumnsBuilder()
        self._lines, self._indices = array("q"), array("q")
        self._open: dict[Process, str | None] = {}

    def __len__(self) -> int:
        return len(self._lines)

    def add(
        self,
        line: int,
        process: Process,
        kind: Kind,
        action: str,
        *,
        key: Value = None,
        value: Value | Missing = MISSING,
        time: int | None = None,
        session: Process | None = None,
        node: str | None = None,
        error: Value = None,
        extra: Map = NOTHING,
        index: int | None = None,
    ) -> None:
        """Append the event of this line; `index` is the place that it says it has.

        With `failed_cas="observe"` a cas that failed since it saw another value becomes `ok` with the result false.

        Raises:
            MalformedHistory: its time is no 64-bit integer, there are too many events, or (lenient) it completes nothing.
        """
        if kind is Kind.FAIL and self.failed_cas == "observe" and action == "cas" and is_mismatch(error):
            kind, value = Kind.OK, False
        if time is not None and not NO_TIME < time < -NO_TIME:
            raise MalformedHistory(f"{time} is no time in nanoseconds", field="time", hint="Use a 64-bit integer")
        if len(self) >= self.limits.events_max:
            raise self.limits.exceeded("events_max", "there are more events", line=line)
        if self.lenient and may_be_client(process, action) and (type(process) is int or kind is not Kind.INFO):
            self._mend(line, process, kind, action)
        self._builder.add(
            process,
            kind,
            action,
            key=key,
            value=value,
            time=time,
            session=session,
            node=node,
            error=error,
            extra=extra,
        )
        self._lines.append(line)
        if index is not None:
            self._indices.append(index)
        self._grown()

    def takes_all(self, events: int) -> bool:
        """Whether so many more need no closer look: nothing is to be mended or seen otherwise, and they are not too many."""
        return not self.lenient and self.failed_cas == "drop" and len(self) + events <= self.limits.events_max

    def add_all(self, first: int, *, index: Sequence[int | None], **columns: Sequence[Any]) -> None:
        """Append the events of lines that follow one another, as `ColumnsBuilder.extend` does."""
        begin = len(self._builder)
        self._builder.extend(**columns)
        self._indices.extend(place for place in index if place is not None)
        self._lines.extend(range(first, first + len(self._builder) - begin))
        self._grown()

    def texts(self) -> Sequence[Any]:
        """The tables by which the native core codes the next events."""
        return self._builder.texts()

    def add_coded(self, arrays: Sequence[bytes], errors: Iterable[tuple[int, Value]]) -> None:
        """Append these events; the last two arrays are their lines, and the indices of those that have one."""
        *columns, lines, indices = arrays
        self._builder.add_coded(columns, errors)
        self._lines.frombytes(lines)
        self._indices.frombytes(indices)
        self._grown()

    def add_rows(self, lines: Sequence[int], **columns: Sequence[Any]) -> None:
        """Append an event from each of these lines, at once where none needs a closer look."""
        if self.takes_all(len(lines)):
            self._builder.extend(**columns)
            self._lines.extend(lines)
            self._grown()
            return
        for line, *told in zip(lines, *columns.values(), strict=True):
            self.add(line, **dict(zip(columns, told, strict=True)))

    def add_event(self, line: int, event: Event) -> None:
        """Append this event as that of the line, whatever its index was."""
        self.add(line, **fields_of(event))

    def count_from(self, times: Iterable[int]) -> None:
        """Count the times of all events from the first of these, or of others that were given so."""
        self.began = min(chain(times, () if self.began is None else (self.began,)), default=None)

    def shelf(self) -> PageBuffer:
        """Where pages may wait until all of the file is read."""
        return PageList()

    def so_far(self) -> Iterator[Columns]:
        """All that was read so far, in the order of lines, part by part."""
        yield self._builder.columns()

    def _grown(self) -> None:
        """Do what is to be done whenever events were added."""

    def leave_out(self, problem: MalformedHistory) -> None:
        """Leave a broken line out and say so, or raise what is wrong with it where readers are strict."""
        if not self.lenient:
            raise problem
        self.notes.append(f"left out: {problem}")

    @property
    def lines(self) -> Sequence[int]:
        """The line of each event that it has told."""
        return self._lines

    def told(self) -> Columns:
        """All events that were read, as the history has them; none may follow."""
        columns, table = self._builder.finish()
        columns = self._in_order(self._counted(columns))
        if self.pairs is None and are_pairs([(columns, table if isinstance(table, NativeTable) else table.values)]):
            self._take_pairs()
        return split(columns, table) if self.pairs else msgspec.structs.replace(columns, values=tuple(table.values))

    def _counted(self, columns: Columns) -> Columns:
        """The same events with their times since `began`."""
        if not self.began:
            return columns
        time = np.where(columns.time == NO_TIME, NO_TIME, columns.time - self.began)
        return msgspec.structs.replace(columns, time=time)

    def _take_pairs(self) -> None:
        self.pairs = True
        self.notes.append("every value is a pair, and taken for a key and its value")

    def _in_order(self, columns: Columns) -> Columns:
        """The events in the order of their indices, where each has one, and the lines stand in another order."""
        if len(self._indices) != len(self) or not self.heeds_index:
            return columns
        order = order_of(np.frombuffer(self._indices, dtype=np.int64))
        if order is None:
            return columns
        self.notes.append(INDEXED)
        self._lines = array("q", np.array(self._lines, dtype=np.int64)[order].tobytes())
        return reordered(columns, order)

    def _mend(self, line: int, process: Process, kind: Kind, action: str) -> None:
        """Where lines were left out, whatever they said is unknown: an operation that lost its completion is pending."""
        waiting = self._open.get(process)
        if kind is not Kind.INVOKE:
            if waiting != action and (waiting is not None or process not in self._open):
                raise MalformedHistory(
                    f"process {process} completes {action} without an invocation", line=line, field="process"
                )
            self._open[process] = None
            return
        if waiting is not None and self.notes:
            self.notes.append(f"line {line}: process {process} goes on, so its {waiting} is taken as pending")
            self._builder.add(process, Kind.INFO, waiting, error="its completion was left out")
            self._lines.append(line)
        self._open[process] = action
