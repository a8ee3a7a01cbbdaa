"""The history of a run: events in order, kept in columns, paired into operations when somebody looks."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import cached_property
from typing import TYPE_CHECKING, Any, Final, overload

import numpy as np
import numpy.typing as npt

from . import views
from .builder import ColumnsBuilder
from .columns import ABSENT, CODES, KINDS, NO_TIME, Columns
from .event import Event, Missing, Operation, Process
from .header import EMPTY_HEADER, Header, NilRead, Order
from .pages import Page
from .pairing import (
    Pairing,
    nil_reads,
    operations,
    pair,
    times_go_back,
)
from .real_time import keeps_own_order, ranks, real_time_places
from .values import Value, identity

if TYPE_CHECKING:
    from .formats.codec import Draft

__all__ = (
    "ABSENT",
    "CODES",
    "EMPTY_HEADER",
    "KINDS",
    "NO_TIME",
    "Columns",
    "Header",
    "History",
    "HistoryBuilder",
    "NilRead",
    "Order",
)

BACKWARDS: Final = (
    "times go back; real-time order is the order of lines. If these are the logs of several clients, one after the other, "
    "let the times say the order (--order time)"
)
"""What is said of lines that stand in another order than their times."""


class History(Sequence[Event]):
    """What clients saw, in order. Immutable; events and operations are made when somebody looks at them.

    Attributes:
        header: what is said about it as a whole.
        notes: what a reader should know, and what was found on the way (lines left out, times that go back).
        lines: the line of the file that each event came from, by index; empty where there was no file.
        path: that file, or None.
    """

    def __init__(
        self,
        columns: Columns,
        *,
        header: Header = EMPTY_HEADER,
        notes: Sequence[str] = (),
        path: str | None = None,
        lines: Sequence[int] = (),
    ) -> None:
        self.columns, self.header, self.notes, self.path, self.lines = columns, header, tuple(notes), path, lines

    @classmethod
    def of_events(cls, events: Iterable[Event], *, header: Header = EMPTY_HEADER, notes: Sequence[str] = ()) -> History:
        """A history of these events, numbered in the order given."""
        builder = HistoryBuilder()
        for event in events:
            builder.add_event(event)
        return builder.build(header=header, notes=notes)

    @classmethod
    def from_table(
        cls, table: Any, columns: Mapping[str, str] | None = None, *, header: Header = EMPTY_HEADER
    ) -> History:
        """The history in a table: one row an event, or one row an operation with its begin and end.

        Args:
            table: a frame of pandas or Polars, a table of Arrow, a dict of columns, or a list of dicts.
            columns: the names of columns by what they mean, such as `{"process": "worker"}`; usual names need no entry.
            header: what is known about the whole.

        Raises:
            UsageError: it is no table.
            MalformedHistory: a column is missing, or a cell is not what it should be; the text names the row as a line.
        """
        from .frames import draft_of  # noqa: PLC0415  # only those need the readers who have a table

        draft = draft_of(table, columns or {}, header=header)
        return cls.of_draft(draft, draft.header)

    @classmethod
    def of_draft(cls, draft: Draft, header: Header, path: str | None = None) -> History:
        """The history that somebody has read.

        Raises:
            MalformedHistory: its events cannot be paired.
        """
        history = cls(draft.told(), header=header, notes=draft.notes, path=path, lines=draft.lines)
        history.pairing  # noqa: B018  # it is said here, while the file is known
        return history

    # --- a sequence of events

    def __len__(self) -> int:
        return len(self.columns.index)

    @overload
    def __getitem__(self, at: int) -> Event: ...
    @overload
    def __getitem__(self, at: slice) -> History: ...
    def __getitem__(self, at: int | slice) -> Event | History:
        return self._select(at) if isinstance(at, slice) else self.columns.event(range(len(self))[at])

    def __iter__(self) -> Iterator[Event]:
        return map(self.columns.event, range(len(self)))

    def __eq__(self, other: object) -> bool:
        return (
            isinstance(other, History)
            and len(self) == len(other)
            and all(_told(mine) == _told(theirs) for mine, theirs in zip(self, other, strict=True))
        )

    def __hash__(self) -> int:
        return hash(tuple(_told(event) for event in self))

    def pages(self) -> Iterator[Page]:
        """All events, as those take them who write them."""
        yield Page(columns=self.columns)

    def __repr__(self) -> str:
        return f"History({len(self)} events" + (f", {self.path}" if self.path else "") + ")"

    def at_rows(self, rows: Iterable[int]) -> History:
        """The events at these places of this history, in order; they keep their index."""
        return self._select(np.sort(np.fromiter(rows, dtype=np.int64)))

    def _select(self, chosen: Any) -> History:
        return type(self)(
            self.columns.take(chosen), header=self.header, notes=self.notes, path=self.path, lines=self.lines
        )

    # --- parts of it

    def filter(self, keep: Callable[[Event], bool]) -> History:
        """The events for which `keep` says yes; they keep their index."""
        return self._select(np.fromiter((keep(event) for event in self), dtype=np.bool_, count=len(self)))

    @cached_property
    def clients(self) -> frozenset[Process]:
        """Who is a client: every process that invokes something, whatever its name is made of."""
        return frozenset(
            process for process, is_one in zip(self.columns.processes, self.columns.clients, strict=True) if is_one
        )

    def client(self) -> History:
        """The events of clients."""
        return self._select(self._clients)

    def nemesis(self) -> History:
        """The events of everybody else: faults and phases."""
        return self._select(~self._clients)

    def of(self, *processes: Process) -> History:
        """The events of these processes."""
        codes = [code for code, process in enumerate(self.columns.processes) if process in processes]
        return self._select(np.isin(self.columns.process, codes))

    def by_key(self) -> tuple[tuple[Value, History], ...]:
        """Each key with the events of its operations, in the order in which the keys appear.

        Pairs and no dict, in which the keys 1 and true would be one. A completion without a key belongs to its
        invocation's.
        """
        columns, pairing = self.columns, self.pairing
        rows: dict[int, list[int]] = {}
        for begin, end in zip(pairing.invocation.tolist(), pairing.completion.tolist(), strict=True):
            mine = rows.setdefault(int(columns.key[begin]), [])
            mine += [begin] if end == ABSENT else [begin, end]
        return tuple((None if key == ABSENT else columns.values[key], self.at_rows(mine)) for key, mine in rows.items())

    def only(self, operations: Iterable[Operation]) -> History:
        """The events of these operations alone, in order, with their indices."""
        return self._select(np.isin(self.columns.index, _indices(operations)))

    @cached_property
    def _clients(self) -> npt.NDArray[np.bool_]:
        return self.columns.is_client()

    # --- operations

    @cached_property
    def operations(self) -> tuple[Operation, ...]:
        """The operations of clients, in the order in which they began.

        Raises:
            MalformedHistory: the events cannot be paired; see `pairing`.
        """
        return operations(self.columns, self.pairing)

    @cached_property
    def pairing(self) -> Pairing:
        """The operations of clients as rows of the columns, for those who need no objects.

        Raises:
            MalformedHistory: a completion without an invocation, or with another action or key; two open operations of
                one process; an ok read that does not say what it read; no time where the header orders by time.
        """
        return pair(self.columns, places=self._places, where=self.where)

    @cached_property
    def remarks(self) -> tuple[str, ...]:
        """`notes`, and what pairing found: answers after an info, times that go back."""
        backwards = self.header.order == "lines" and times_go_back(self.columns.time)
        return (*self.notes, *self.pairing.remarks, *((BACKWARDS,) if backwards else ()))

    @property
    def _places(self) -> npt.NDArray[np.int64]:
        """The place of each row in real-time order."""
        if self.header.order == "lines":
            return self.columns.index
        return real_time_places(self.columns, clock_error_ns=self.header.clock_error_ns or 0, where=self.where)

    @cached_property
    def keeps_own_order(self) -> bool:
        """Whether real-time order has what each process did one after the other; times with an error may lose that."""
        return self.header.order == "lines" or keeps_own_order(self.columns, self._places)

    def as_timed(self) -> History:
        """The same, with everything at the very time that its line says, and in order of lines where several have that time.

        It is one of the ways in which it may have been where real-time order is told by times.
        """
        return _AsTimed(self.columns, header=self.header, notes=self.notes, path=self.path, lines=self.lines)

    def pinned(self) -> History:
        """The same, but its parts keep their places in real time. Else what is left out may decide how equal times are ordered."""
        if self.header.order == "lines":
            return self
        found = _Pinned(self.columns, header=self.header, notes=self.notes, path=self.path, lines=self.lines)
        found.places = self._places
        return found

    def in_order(self) -> History:
        """The same events in real-time order, for those to whom the order of lines tells it."""
        if self.header.order == "lines":
            return self
        told = self if self.keeps_own_order else self.as_timed()
        return self._select(np.argsort(told._places, kind="stable"))  # noqa: SLF001  # a history, too

    @property
    def nil_reads(self) -> tuple[Operation, ...]:
        """The ok reads of null. A verdict that changes without them depends on how null is read, and has to say so."""
        return operations(self.columns, self.pairing.take(nil_reads(self.columns, self.pairing)))

    def without(self, operations: Iterable[Operation]) -> History:
        """All events but those of these operations."""
        return self._select(~np.isin(self.columns.index, _indices(operations)))

    def where(self, index: int) -> dict[str, Any]:
        """The path and line of an event, as keyword arguments of `MalformedHistory`; its number, too, where others share the line."""
        if not 0 <= index < len(self.lines):
            return {"path": self.path, "line": index + 1}
        line = self.lines[index]
        is_shared = line in (*self.lines[max(index - 1, 0) : index], *self.lines[index + 1 : index + 2])
        return {"path": self.path, "line": line, "event": index + 1 if is_shared else None}

    # --- for others

    def to_pandas(self) -> Any:
        """The events as a pandas frame, one row each.

        Raises:
            UsageError: pandas is not installed.
        """
        return views.to_pandas(self)

    def to_arrow(self) -> Any:
        """The events as an Arrow table; keys, values and other JSON are its text.

        Raises:
            UsageError: pyarrow is not installed.
        """
        return views.to_arrow(self)

    def _repr_html_(self) -> str:
        return views.to_html(self)


class _AsTimed(History):
    """One whose clocks are taken at their word."""

    @property
    def _places(self) -> npt.NDArray[np.int64]:
        return ranks(self.columns.index, self.columns.time)


class _Pinned(History):
    """One that has the places of the whole that it is a part of."""

    places: npt.NDArray[np.int64] | None = None

    @property
    def _places(self) -> npt.NDArray[np.int64]:
        return super()._places if self.places is None else self.places

    def _select(self, chosen: Any) -> History:
        part = _Pinned(
            self.columns.take(chosen), header=self.header, notes=self.notes, path=self.path, lines=self.lines
        )
        part.places = self._places[chosen]
        return part


class HistoryBuilder(ColumnsBuilder):
    """Collects events into a history; what readers and the simulator write into."""

    def build(
        self,
        *,
        header: Header = EMPTY_HEADER,
        notes: Sequence[str] = (),
        path: str | None = None,
        lines: Sequence[int] = (),
    ) -> History:
        """The history of all that was added so far."""
        return History(self.columns(), header=header, notes=notes, path=path, lines=lines)


def _indices(operations: Iterable[Operation]) -> npt.NDArray[np.int64]:
    """The indices of all events of these operations."""
    ends = ((operation.invocation, operation.completion) for operation in operations)
    return np.array([index for pair in ends for index in pair if index is not None], dtype=np.int64)


def _told(event: Event) -> Any:
    """What an event says, apart from its number; compared as JSON, by type."""
    value = "MISSING" if isinstance(event.value, Missing) else (identity(event.value),)
    return (
        identity(event.process),
        event.kind,
        event.action,
        identity(event.key),
        value,
        event.time,
        identity(event.session),
        event.node,
        identity(event.error),
        identity(event.extra),
    )
