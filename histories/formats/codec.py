"""The interface of a file format (`Codec`, `Writer`), and the `PartialHistory` that a reader fills."""

from __future__ import annotations

from array import array
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import chain
from types import MappingProxyType
from typing import Any, Final, Literal, Protocol, TypeAlias

import msgspec
import numpy as np

from ..columnar.builder import ColumnsBuilder
from ..columnar.columns import CODES, NO_TIME, Columns, reorder, sort_order
from ..columnar.native_table import NativeTable
from ..columnar.pages import PageBuffer, Paged, PageList
from ..coverage import CoverageEntry
from ..errors import LimitExceeded, MalformedHistory
from ..event import MISSING, NOTHING, Event, Kind, Missing, Process, fields_of, may_be_client
from ..field_names import plain_name
from ..header import EMPTY_HEADER, Header
from ..io.sources import Limits, Source
from ..kept import KeptEvidence, RunRecord, find_older_evidence
from ..outcomes.words import Meaning, is_mismatch, parse_overrides
from ..tally import Tally
from ..trace import Note, Trace
from ..values import Map, Value
from .log_lines import LogLines, mark_explainable
from .lookalikes import Lookalikes
from .parsing.dates import DateOrder
from .parsing.key_value_pairs import TRANSACTION, are_pairs, split_pairs
from .transactions import NO_INVOCATION, REUSED_PROCESS, OmittedFields, find_reuses, find_uninvoked, insert_invocations
lazy from ..outcomes.events import TypeOverrider

FailedCas: TypeAlias = Literal["drop", "observe"]
StartRows: TypeAlias = Literal["paired", "pending"]

SORTED_BY_INDEX_NOTE: Final = "the lines are not in index order; events were sorted by index"
OTHER_LOG_LINES: Final = CoverageEntry(
    kind="line", name="other log lines", treatment="ignored", reason="they are not events"
)
_SKIPPED: Final = CoverageEntry(
    kind="line", name="malformed", treatment="accepted", reason="skipped, as --lenient allows"
)
_PAIRS: Final = CoverageEntry(
    kind="value", name="[key value]", treatment="interpreted", reason="every value is a pair of a key and a value"
)
_FAILED_CAS: Final[Mapping[FailedCas, CoverageEntry]] = {
    "drop": CoverageEntry(
        kind="outcome",
        name="failed cas",
        treatment="ignored",
        reason="has no effect, and observes nothing",
        remedy="pass --failed-cas observe if it found another value",
    ),
    "observe": CoverageEntry(
        kind="outcome", name="failed cas", treatment="interpreted", reason="treated as having found another value"
    ),
}


class Codec(Protocol):
    """A readable history format, implemented as a module with these three members."""

    NAME: str
    """The format's name for `--format`."""

    def recognize(self, head: bytes, /) -> bool:
        """Return whether a file that starts with `head` is a history in this format."""
        ...

    def read(self, source: Source, draft: PartialHistory, /) -> None:
        """Add all events of the file to `draft`.

        Raises:
            MalformedHistory: The file is not a valid history. The caller adds the path to the error.
        """
        ...


class Writer(Codec, Protocol):
    """A format that can also be written."""

    def write(self, history: Paged, /) -> Iterator[bytes]:
        """Yield the file's contents in chunks."""
        ...


class PartialHistory:
    """A history that is being read. Variables of this type are called `draft`.

    Attributes:
        header: The metadata given by the file or implied by its format.
        notes: Remarks for the user.
        coverage: What was interpreted or set aside.
        tally: Counts the decisions that repeat. `finish` adds them to `coverage`.
        log_lines: The lines of a log, for finding damaged operations among the skipped ones.
        outcomes: The meanings that the user gave to outcome words.
        lenient: Whether malformed lines are skipped with a note, instead of raising an error.
        failed_cas: Whether a failed cas is dropped, or observed with the result false.
        pairs: Whether client values are `[key value]` pairs; None to infer it from the events.
        anonymous: Whether the events have no process field.
        omitted: Supplies the fields that transactions may omit.
        columns: The user's column names, by role.
        actions: The user's standard names of actions, which determine how their rows are read.
        dates: Whether the day or the month comes first in dates such as 1/3/2026, if the user specified it.
        start_rows: What a row without an end is if a matching row has one, if the user specified it.
        clock_error_ns: The error of the times, if the user specified it along with the order by time.
        uses_index: Whether events are sorted by their `index` field, if they have one, instead of by line.
        time_origin: The origin that is subtracted from all timestamps.
        time_units: The units in which a table's times were read, or `date` for dates and Unix times.
        has_guessed_unit: Whether the name of a time column lacks its unit.
        is_part: Whether other files belong to the same history, so that a constant column may differ there.
        record, node_notes: What a kept file has besides its history.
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
        self.actions: Mapping[str, str] = {}
        self.dates: DateOrder | None = None
        self.start_rows: StartRows | None = None
        self.clock_error_ns: int | None = None
        self.header: Header = EMPTY_HEADER
        self.notes: list[str] = []
        self.coverage: list[CoverageEntry] = []
        self.tally = Tally()
        self.log_lines = LogLines()
        self.omitted = OmittedFields(self.tally)
        self.outcomes: Mapping[str, Meaning] = {}
        self._overrider: TypeOverrider | None = None
        self.pairs: bool | None = False
        self.anonymous, self.uses_index = False, True
        self.time_origin: int | None = None
        self.time_units: set[str | None] = set()
        self.is_part = self.has_guessed_unit = False
        self.record: RunRecord | None = None
        self.node_notes: list[Note] = []
        self._builder = ColumnsBuilder()
        self._lines, self._indices = array("q"), array("q")
        self._open: dict[Process, str | None] = {}

    def __len__(self) -> int:
        return len(self._lines)

    def doubt_update(self, entry: CoverageEntry, line: int | None, key: str | None = None) -> None:
        """Record under `entry` that a line could explain a violation on `key`, or by default on any key."""
        self.tally.add(entry, line)
        self.log_lines.updated_keys[entry.name].add(key)

    def standard_action(self, action: str) -> str:
        """Return the name that the user gave to an action, or else its own."""
        if not self.actions:
            return action
        plain = plain_name(action)
        mapped = (target for name, target in self.actions.items() if plain_name(name) == plain)
        target = self.actions.get(action) or next(mapped, action)
        return action if target == "ignore" else target

    def set_outcomes(self, outcomes: Mapping[str, str]) -> None:
        """Set the meanings that the user gave to outcome words.

        Raises:
            UsageError: A meaning is unknown.
        """
        if outcomes:
            self.outcomes = parse_overrides(outcomes)
            self._overrider = TypeOverrider(self.outcomes, self.tally)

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
        is_decided: bool = False,
    ) -> None:
        """Append the event on `line`. `index` is the value of its `index` field, if any.

        The user's meaning of a word in `error` or `extra` changes the kind, unless that is already so (`is_decided`).
        With `failed_cas="observe"`, a cas that failed because it saw another value becomes `ok` with the result false.

        Raises:
            MalformedHistory: The time is not a 64-bit integer, there are too many events, or (if lenient) a completion
                has no invocation.
        """
        if self._overrider is not None and not is_decided:
            kind, value, error = self._overrider.apply(
                line, process, kind, action, value=value, error=error, extra=extra, may_be_pair=self.pairs is not False
            )
        if kind is Kind.FAIL and self.failed_cas == "observe" and action == "cas" and is_mismatch(error):
            kind, value = Kind.OK, False
        if time is not None and not NO_TIME < time < -NO_TIME:
            raise MalformedHistory(
                f"{time} is out of range for a time in nanoseconds", field="time", hint="Use a 64-bit integer"
            )
        if len(self) >= self.limits.events_max:
            raise self.limits.exceeded("events_max", "there are more events", line=line)
        if self.lenient and may_be_client(process, action) and (type(process) is int or kind is not Kind.INFO):
            self._repair_pairing(line, process, kind, action)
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
        self._after_add()

    def takes_all(self, events: int) -> bool:
        """Return whether `events` more events can be added in bulk: none needs repair or rewriting, and they fit the limit."""
        is_rewritten = self.lenient or self.failed_cas != "drop" or bool(self.outcomes)
        return not is_rewritten and len(self) + events <= self.limits.events_max

    def add_all(self, first: int, *, index: Sequence[int | None], **columns: Sequence[Any]) -> None:
        """Append the events of consecutive lines starting at line `first`; see `ColumnsBuilder.extend`."""
        begin = len(self._builder)
        self._builder.extend(**columns)
        self._indices.extend(each for each in index if each is not None)
        self._lines.extend(range(first, first + len(self._builder) - begin))
        self._after_add()

    def texts(self) -> Sequence[Any]:
        """Return the value tables that the Rust core uses to encode events."""
        return self._builder.texts()

    def add_coded(self, arrays: Sequence[bytes], errors: Iterable[tuple[int, Value]]) -> None:
        """Append events encoded by the Rust core. The last two arrays are their lines and their `index` fields, if any."""
        *columns, lines, indices = arrays
        self._builder.add_coded(columns, errors)
        self._lines.frombytes(lines)
        self._indices.frombytes(indices)
        self._after_add()

    def add_rows(self, lines: Sequence[int], *, is_decided: bool = False, **columns: Sequence[Any]) -> None:
        """Append one event for each of `lines`, in bulk if possible."""
        if self.takes_all(len(lines)):
            self._builder.extend(**columns)
            self._lines.extend(lines)
            self._after_add()
            return
        for line, *fields in zip(lines, *columns.values(), strict=True):
            self.add(line, is_decided=is_decided, **dict(zip(columns, fields, strict=True)))

    def add_event(self, line: int, event: Event) -> None:
        """Append `event` as the event on `line`, ignoring its index."""
        self.add(line, **fields_of(event))

    def lower_time_origin(self, times: Iterable[int]) -> None:
        """Lower `time_origin` to the earliest of `times`."""
        self.time_origin = min(chain(times, () if self.time_origin is None else (self.time_origin,)), default=None)

    def spill_buffer(self) -> PageBuffer:
        """Return a new buffer for data that must wait until the whole file has been read."""
        return PageList()

    def batches_so_far(self) -> Iterator[Columns]:
        """Yield the events read so far, in line order and in batches."""
        yield self._builder.columns()

    def _after_add(self) -> None:
        """Handle the addition of events. Subclasses override this hook."""

    def skip_or_raise(self, problem: MalformedHistory) -> None:
        """Record that a malformed line was skipped, or raise `problem` if reading is not lenient."""
        if not self.lenient or isinstance(problem, LimitExceeded):
            raise problem
        self.notes.append(f"skipped: {problem}")
        self.tally.add(_SKIPPED, problem.line)

    @property
    def lines(self) -> Sequence[int]:
        """The source line of each event."""
        return self._lines

    def finish(self) -> Columns:
        """Return the final columns of the history. No event may be added afterwards."""
        columns, table = self._builder.finish()
        columns = self._sort_by_index(self._relative_times(columns))
        if TRANSACTION in columns.actions:
            columns = self._pair_transactions(columns)
        if self.pairs is None and are_pairs([(columns, table if isinstance(table, NativeTable) else table.values)]):
            self.pairs = True
        if self.pairs:
            self.tally.add(_PAIRS, count=0)
            columns = split_pairs(columns, table)
        else:
            columns = msgspec.structs.replace(columns, values=tuple(table.values))
        self._count_failed_cas(columns)
        self.coverage += mark_explainable(self.tally.entries(), [self.log_lines], columns, self._lines)
        self.coverage += self._lookalikes.find(columns, self._lines)
        return columns

    @property
    def _lookalikes(self) -> Lookalikes:
        return Lookalikes(has_final_commas=self.log_lines.has_final_commas)

    def kept_evidence(self, path: str | None) -> KeptEvidence | None:
        """Return what the file at `path` keeps for deciding a claim, or None if it is a plain history."""
        if self.record is None:
            return find_older_evidence(self.header, path)
        return KeptEvidence(self.record, Trace(self.node_notes, nodes=self.record.nodes))

    def final_header(self, header: Header) -> Header:
        """Return `header` with what the finished events reveal about real-time order."""
        return header if self.omitted.has_real_time else msgspec.structs.replace(header, real_time=False)

    def _pair_transactions(self, columns: Columns) -> Columns:
        """Add the omitted invocations of transactions, and record the processes that continue after an `info`."""
        if len(rows := find_uninvoked(columns, lenient=self.lenient)):
            self.tally.add(NO_INVOCATION, self._lines[rows[0]], count=len(rows))
            self.notes.append("transactions are recorded without their invocations, so there is no real-time order")
            self.omitted.has_real_time = False
            columns, lines = insert_invocations(columns, self._lines, rows)
            self._lines = array("q", lines.tobytes())
        if len(rows := find_reuses(columns)):
            self.tally.add(REUSED_PROCESS, self._lines[rows[0]], count=len(rows))
        return columns

    def _count_failed_cas(self, columns: Columns) -> None:
        if "cas" not in columns.actions:
            return
        kind = Kind.FAIL if self.failed_cas == "drop" else Kind.OK
        rows = np.flatnonzero(columns.has_action({"cas"}) & (columns.kind == CODES[kind]))
        if kind is Kind.OK:
            false = [code for code, value in enumerate(columns.values) if value is False]
            rows = rows[np.isin(columns.value[rows], false)]
        if len(rows):
            self.tally.add(_FAILED_CAS[self.failed_cas], self._lines[rows[0]], count=len(rows))

    def _relative_times(self, columns: Columns) -> Columns:
        if not self.time_origin:
            return columns
        time = np.where(columns.time == NO_TIME, NO_TIME, columns.time - self.time_origin)
        return msgspec.structs.replace(columns, time=time)

    def _sort_by_index(self, columns: Columns) -> Columns:
        """Sort the events by their `index` field, if each has a distinct one and the lines are in another order."""
        if len(self._indices) != len(self) or not self.uses_index:
            return columns
        order = sort_order(np.frombuffer(self._indices, dtype=np.int64))
        if order is None:
            return columns
        self.notes.append(SORTED_BY_INDEX_NOTE)
        self._lines = array("q", np.array(self._lines, dtype=np.int64)[order].tobytes())
        return reorder(columns, order)

    def _repair_pairing(self, line: int, process: Process, kind: Kind, action: str) -> None:
        """Repair the pairing after skipped lines: an operation whose completion was skipped becomes pending."""
        open_action = self._open.get(process)
        if kind is not Kind.INVOKE:
            if action == TRANSACTION and process not in self._open:
                return  # `finish` adds its invocation
            if open_action != action and (open_action is not None or process not in self._open):
                raise MalformedHistory(
                    f"process {process} completed {action} without an invocation", line=line, field="process"
                )
            self._open[process] = None
            return
        if open_action is not None and self.notes:
            self.notes.append(
                f"line {line}: process {process} invokes again, so its {open_action} is treated as pending"
            )
            self._builder.add(process, Kind.INFO, open_action, error="its completion was left out")
            self._lines.append(line)
        self._open[process] = action
