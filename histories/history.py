"""`History`: the events of a run, stored in columns and paired into operations on demand."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import cached_property
from typing import Any, Final, TypeVar, overload

import numpy as np
import numpy.typing as npt

from . import export
from .columnar.builder import ColumnsBuilder
from .columnar.columns import ABSENT, CODES, KINDS, NO_TIME, Columns
from .columnar.numbers import normalize_columns, normalize_header
from .columnar.pages import Page
from .columnar.pairing import Pairing, nil_reads, operations, pair, times_go_back
from .columnar.real_time import keeps_own_order, ranks, real_time_positions, sequential_positions
from .coverage import NO_COVERAGE, Coverage, CoverageEntry
from .event import Event, Missing, Operation, Process
from .header import EMPTY_HEADER, Header, NilRead, Order
from .values import Value, identity
lazy from .formats.codec import PartialHistory
lazy from .formats.tables.frames import read_frame
lazy from .kept import KeptEvidence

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

H = TypeVar("H", bound="History")

CACHED_EVENTS_MAX: Final = 10_000
"""The length up to which a history keeps its event objects, for the next checker that iterates over it."""

BACKWARD_TIMES_NOTE: Final = (
    "timestamps go backward, but the line order is used as real-time order. If this file joins the logs of several "
    "clients, pass --order time"
)
"""The remark for a history whose line order contradicts its timestamps."""


class History(Sequence[Event]):
    """An immutable sequence of the events that clients observed. Event and operation objects are created on demand.

    A whole number such as 1.0 appears as an integer in keys, values and initial values, but is saved as recorded.

    Attributes:
        header: Metadata for the whole history.
        recorded_header: The header with its numbers as recorded.
        recorded_columns: The events with their numbers as recorded.
        notes: Remarks from reading the history, such as skipped lines.
        lines: The source line of each event, by index; empty if the history did not come from a file.
        path: The source file, or None.
        coverage: What was interpreted or set aside while the history was read.
        kept: The claims and notes that its file has besides it, or None. A history that is derived from it has none.
    """

    kept: KeptEvidence | None = None

    def __init__(
        self,
        columns: Columns,
        *,
        header: Header = EMPTY_HEADER,
        notes: Sequence[str] = (),
        path: str | None = None,
        lines: Sequence[int] = (),
        coverage: Coverage = NO_COVERAGE,
    ) -> None:
        self.recorded_columns, self.recorded_header = columns, header
        self.notes, self.path, self.lines, self.coverage = tuple(notes), path, lines, coverage
        self.columns, self.header = normalize_columns(columns), normalize_header(header, columns)

    def replace(
        self,
        *,
        columns: Columns | None = None,
        header: Header | None = None,
        notes: Sequence[str] | None = None,
        entries: Iterable[CoverageEntry] = (),
    ) -> History:
        """Return a history from the same source with other columns, header or notes, and more coverage entries."""
        other = self._copy_as(History)
        if columns is not None:
            other.recorded_columns, other.columns = columns, normalize_columns(columns)
        if header is not None and header is not self.header:
            other.recorded_header, other.header = header, normalize_header(header, other.recorded_columns)
        other.notes = self.notes if notes is None else tuple(notes)
        other.coverage = self.coverage.with_entries(entries)
        return other

    def _copy_as(self, cls: type[H], selection: Any = None) -> H:
        """Return a copy with all rows or the selected ones, without normalizing the numbers again."""
        columns = self.columns if selection is None else self.columns.take(selection)
        other = cls(columns, notes=self.notes, path=self.path, lines=self.lines, coverage=self.coverage)
        other.header, other.recorded_header = self.header, self.recorded_header
        if (recorded := self.recorded_columns) is not self.columns:
            other.recorded_columns = recorded if selection is None else recorded.take(selection)
        return other

    @classmethod
    def of_events(cls, events: Iterable[Event], *, header: Header = EMPTY_HEADER, notes: Sequence[str] = ()) -> History:
        """Return a history of `events`, numbered in the given order."""
        builder = HistoryBuilder()
        for event in events:
            builder.add_event(event)
        return builder.build(header=header, notes=notes)

    @classmethod
    def from_table(
        cls, table: Any, columns: Mapping[str, str] | None = None, *, header: Header = EMPTY_HEADER
    ) -> History:
        """Return the history in a table. Each row is an event, or an operation with its start and end times.

        Args:
            table: A pandas or Polars DataFrame, an Arrow table, a dict of columns, or a list of dicts.
            columns: Column names by role, such as `{"process": "worker"}`. Common names are detected automatically.
            header: Metadata for the whole history.

        Raises:
            UsageError: `table` is not a table.
            MalformedHistory: A column is missing or a cell is invalid. The message gives the row as a line number.
        """
        draft = read_frame(table, columns or {}, header=header)
        return cls.of_draft(draft, draft.header)

    @classmethod
    def of_draft(cls, draft: PartialHistory, header: Header, path: str | None = None) -> History:
        """Return the history that a format reader has collected in `draft`.

        Raises:
            MalformedHistory: The events cannot be paired.
        """
        columns = draft.finish()
        header = draft.final_header(header)
        coverage = NO_COVERAGE.with_entries(draft.coverage)
        history = cls(columns, header=header, notes=draft.notes, path=path, lines=draft.lines, coverage=coverage)
        history.kept = draft.kept_evidence(path)
        history.pairing  # noqa: B018  # raise pairing errors now, while the file is known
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
        if len(self) <= CACHED_EVENTS_MAX:
            return iter(self._events)
        return map(self.columns.event, range(len(self)))

    @cached_property
    def _events(self) -> list[Event]:
        return self.columns.events()

    def __eq__(self, other: object) -> bool:
        return (
            isinstance(other, History)
            and len(self) == len(other)
            and all(_comparison_key(mine) == _comparison_key(theirs) for mine, theirs in zip(self, other, strict=True))
        )

    def __hash__(self) -> int:
        return hash(tuple(_comparison_key(event) for event in self))

    def pages(self) -> Iterator[Page]:
        """Yield all events as a single page, the form that format writers take."""
        yield Page(columns=self.recorded_columns)

    def __repr__(self) -> str:
        return f"History({len(self)} events" + (f", {self.path}" if self.path else "") + ")"

    def at_rows(self, rows: Iterable[int]) -> History:
        """Return the events at these positions, in history order. They keep their indices."""
        return self._select(np.sort(np.fromiter(rows, dtype=np.int64)))

    def _select(self, selection: Any) -> History:
        return self._copy_as(type(self), selection)

    # --- selecting events

    def filter(self, keep: Callable[[Event], bool]) -> History:
        """Return the events for which `keep` is true. They keep their indices."""
        return self._select(np.fromiter((keep(event) for event in self), dtype=np.bool_, count=len(self)))

    @cached_property
    def clients(self) -> frozenset[Process]:
        """The client processes: all that invoke an operation, whether they have a number or a name."""
        return frozenset(
            process
            for process, is_client in zip(self.columns.processes, self.columns.clients, strict=True)
            if is_client
        )

    def client(self) -> History:
        """Return the events of clients."""
        return self._select(self._clients)

    def nemesis(self) -> History:
        """Return the events of non-clients: faults and phases."""
        return self._select(~self._clients)

    def of(self, *processes: Process) -> History:
        """Return the events of `processes`."""
        is_selected = np.array([process in processes for process in self.columns.processes], dtype=np.bool_)
        return self._select(is_selected[self.columns.process])

    def by_key(self) -> tuple[tuple[Value, History], ...]:
        """Return a (key, subhistory) pair for each key, in order of first appearance.

        The result is not a dict, because a dict would merge the keys 1 and true. A completion without a key has the key
        of its invocation.
        """
        columns, pairing = self.columns, self.pairing
        rows: dict[int, list[int]] = {}
        for begin, end in zip(pairing.invocation.tolist(), pairing.completion.tolist(), strict=True):
            key_rows = rows.setdefault(int(columns.key[begin]), [])
            key_rows += [begin] if end == ABSENT else [begin, end]
        return tuple(
            (None if key == ABSENT else columns.values[key], self.at_rows(key_rows)) for key, key_rows in rows.items()
        )

    def only(self, operations: Iterable[Operation]) -> History:
        """Return the events of `operations`, in history order. They keep their indices."""
        return self._select(np.isin(self.columns.index, _indices(operations)))

    @cached_property
    def _clients(self) -> npt.NDArray[np.bool_]:
        return self.columns.is_client()

    # --- operations

    @cached_property
    def operations(self) -> tuple[Operation, ...]:
        """The client operations, in invocation order.

        Raises:
            MalformedHistory: The events cannot be paired; see `pairing`.
        """
        return operations(self.columns, self.pairing)

    @cached_property
    def pairing(self) -> Pairing:
        """The client operations as row numbers of the columns, which is cheaper than `operations`.

        Raises:
            MalformedHistory: A completion has no invocation, or differs from it in action or key; a process has two
                open operations; an ok read has no value; or an event has no time although the header orders by time.
        """
        return pair(self.columns, positions=self._positions, where=self.where)

    @cached_property
    def remarks(self) -> tuple[str, ...]:
        """`notes`, followed by the remarks from pairing: events after an `info`, and timestamps that go backward."""
        backwards = self.header.order == "lines" and self.header.real_time and times_go_back(self.columns.time)
        return (*self.notes, *self.pairing.remarks, *((BACKWARD_TIMES_NOTE,) if backwards else ()))

    @property
    def _positions(self) -> npt.NDArray[np.int64]:
        """Each row's position in real-time order."""
        if self.header.order == "lines":
            return self.columns.index
        return real_time_positions(self.columns, clock_error_ns=self.header.time_error_ns, where=self.where)

    @cached_property
    def keeps_own_order(self) -> bool:
        """Whether real-time order preserves each process's own order. Clock error can break it."""
        return self.header.order == "lines" or keeps_own_order(self.columns, self._positions)

    def as_timed(self) -> History:
        """Return the history ordered by its exact timestamps, ignoring clock error and breaking ties by line.

        If the header orders by time, this is one of the orders in which the events may have happened.
        """
        return self._copy_as(_AsTimed)

    def as_sequential(self) -> History:
        """Return the history in an order like `as_timed`, with the concurrency that the resolution leaves room for."""
        if not self.header.resolution_ns:
            return self.as_timed()
        index = self.columns.index
        has_lines = index.max(initial=0) < len(self.lines)
        lines = np.asarray(self.lines, dtype=np.int64)[index] if has_lines else index
        history = self._copy_as(_Pinned)
        history.pinned_positions = sequential_positions(self.columns, lines, self.header.resolution_ns)
        return history if history.keeps_own_order else self.as_timed()

    def pinned(self) -> History:
        """Return the history with its real-time order fixed, so that subhistories inherit it.

        Otherwise, removing events can change how events with equal timestamps are ordered.
        """
        if self.header.order == "lines":
            return self
        history = self._copy_as(_Pinned)
        history.pinned_positions = self._positions
        return history

    def in_order(self) -> History:
        """Return the events sorted into real-time order, for consumers that rely on line order."""
        if self.header.order == "lines":
            return self
        source = self if self.keeps_own_order else self.as_timed()
        return self._select(np.argsort(source._positions, kind="stable"))  # noqa: SLF001  # same class

    @property
    def nil_reads(self) -> tuple[Operation, ...]:
        """The ok reads of null. A verdict that depends on them must report the header's `nil_read` setting."""
        return operations(self.columns, self.pairing.take(nil_reads(self.columns, self.pairing)))

    def without(self, operations: Iterable[Operation]) -> History:
        """Return all events except those of `operations`."""
        return self._select(~np.isin(self.columns.index, _indices(operations)))

    def where(self, index: int) -> dict[str, Any]:
        """Return the location of event `index` as keyword arguments for `MalformedHistory`.

        The location has the path and the line, and also the event number if other events share the line.
        """
        if not 0 <= index < len(self.lines):
            return {"path": self.path, "line": index + 1}
        line = self.lines[index]
        is_shared = line in (*self.lines[max(index - 1, 0) : index], *self.lines[index + 1 : index + 2])
        return {"path": self.path, "line": line, "event": index + 1 if is_shared else None}

    # --- export

    def to_pandas(self) -> Any:
        """Return the events as a pandas DataFrame with one row per event.

        Raises:
            UsageError: pandas is not installed.
        """
        return export.to_pandas(self)

    def to_arrow(self) -> Any:
        """Return the events as an Arrow table. Keys, values and other JSON fields are stored as JSON text.

        Raises:
            UsageError: pyarrow is not installed.
        """
        return export.to_arrow(self)

    def _repr_html_(self) -> str:
        return export.to_html(self)


class _AsTimed(History):
    """A history ordered by its exact timestamps, ignoring clock error."""

    @property
    def _positions(self) -> npt.NDArray[np.int64]:
        return ranks(self.columns.index, self.columns.time)


class _Pinned(History):
    """A history whose real-time positions are inherited from the history it was selected from."""

    pinned_positions: npt.NDArray[np.int64] | None = None

    @property
    def _positions(self) -> npt.NDArray[np.int64]:
        return super()._positions if self.pinned_positions is None else self.pinned_positions

    def _select(self, selection: Any) -> History:
        part = self._copy_as(_Pinned, selection)
        part.pinned_positions = self._positions[selection]
        return part


class HistoryBuilder(ColumnsBuilder):
    """Collects events into a `History`. Used by readers and the simulator."""

    def build(
        self,
        *,
        header: Header = EMPTY_HEADER,
        notes: Sequence[str] = (),
        path: str | None = None,
        lines: Sequence[int] = (),
    ) -> History:
        """Return a history of the events added so far."""
        return History(self.columns(), header=header, notes=notes, path=path, lines=lines)


def _indices(operations: Iterable[Operation]) -> npt.NDArray[np.int64]:
    ends = ((operation.invocation, operation.completion) for operation in operations)
    return np.array([index for pair in ends for index in pair if index is not None], dtype=np.int64)


def _comparison_key(event: Event) -> Any:
    """Return a key that compares events by all fields except `index`, with JSON equality."""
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
