"""Reading, writing and converting history and trace files."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

import msgspec

from .columnar.pages import Paged
from .errors import MalformedHistory
from .event import MISSING, Missing
from .fields import could_change_verdict, extra_fields
from .formats import trace as trace_codec
from .formats.codec import FailedCas, StartRows
from .formats.parsing.dates import DateOrder
from .formats.registry import WRITERS, find_format
from .history import History, NilRead, Order
from .io.sinks import write_pieces
from .io.sources import DEFAULT_LIMITS, Limits, open_source
from .loading.options import DEFAULT_OPTIONS, ReadingOptions
from .trace import Trace
from .values import Value


def read_history(
    path: Path | str | Any,
    *,
    format: str | None = None,  # noqa: A002  # the same word as on the command line
    parse: Callable[[Any], Any] | None = None,
    lenient: bool = False,
    initial: Value | Missing = MISSING,
    initial_by_key: Mapping[Any, Any] | None = None,
    failed_cas: FailedCas = "drop",
    nil_read: NilRead = "absent",
    columns: Mapping[str, str] | None = None,
    outcomes: Mapping[str, str] | None = None,
    actions: Mapping[str, str] | None = None,
    order: Order | None = None,
    clock_error_ns: int | None = None,
    encoding: str | None = None,
    dates: DateOrder | None = None,
    start_rows: StartRows | None = None,
    limits: Limits = DEFAULT_LIMITS,
) -> History:
    """Read a history from a file, from standard input (`-`), or from a data frame (see `History.from_table`).

    Args:
        path: The file. It may be compressed, and its events may be embedded in a log (see `docs/formats.md`).
            A list of files is joined into one history that is ordered by time, as the clients of one run.
        format: The format's name. By default it is detected from the content.
        parse: A function from each record to an operation, an event, several of them or None (see `docs/formats.md`).
            Its exceptions propagate.
        lenient: Skip malformed lines and completions without an invocation, and list them in the history's notes.
        initial: The initial value of every key. It overrides the file's header.
        initial_by_key: The initial values of single keys, such as `{"x": 1}`. They override `initial`.
        failed_cas: `drop` ignores a failed cas. `observe` treats it as an ok with the result false, meaning that
            the current value differed from the expected one.
        nil_read: `absent` treats an ok read of null as observing absence. `unknown` treats it as observing nothing.
        columns: A table's column names by role, such as `{"process": "worker"}`.
        outcomes: The meanings of status and error words, such as `{"ErrBusy": "fail"}`: `ok`, `fail` (no effect), `info`
            (indeterminate) or `absent` (a read found nothing, and an update had no effect).
        actions: The standard names of actions, as given to the check, such as `{"Peek": "get"}`. They determine how a
            table's values and statuses are read. The history keeps the recorded names.
        order: Whether `lines` or `time` determines real-time order. It overrides the file's header. By default events
            are ordered by index if each has a distinct one, and otherwise by line.
        clock_error_ns: The maximum skew between the clocks that recorded the times.
        encoding: The encoding of a file that is not UTF-8 or UTF-16, such as `cp1252`.
        dates: Whether the `day` or the `month` comes first in dates such as 1/3/2026.
        start_rows: Whether a row without an end is `paired` with a row that repeats it, or is a `pending` operation.
        limits: Size limits for the input.

    Raises:
        UsageError: The file cannot be read, or the format or an outcome is unknown.
        MalformedHistory: The input is not a valid history. The message gives the line, the field and a suggested fix.
    """
    return ReadingOptions(
        format=format,
        parse=parse,
        lenient=lenient,
        initial=initial,
        initial_by_key=initial_by_key or {},
        failed_cas=failed_cas,
        nil_read=nil_read,
        columns=columns or {},
        outcomes=outcomes or {},
        actions=actions or {},
        order=order,
        clock_error_ns=clock_error_ns,
        encoding=encoding,
        dates=dates,
        start_rows=start_rows,
        limits=limits,
    ).read(path)


class Conversion(msgspec.Struct, frozen=True):
    """The result of `convert_history`.

    Attributes:
        events: The number of events written.
        remarks: Remarks about the input, such as skipped lines.
    """

    events: int
    remarks: tuple[str, ...]


def convert_history(
    path: Path | str,
    target: Path | str,
    *,
    format: str = "jsonl",  # noqa: A002  # see read_history
    options: ReadingOptions = DEFAULT_OPTIONS,
    warn: Callable[[str], object] = lambda _: None,
) -> Conversion:
    """Read a history and write it in another format.

    The history may be larger than memory; it is buffered in a temporary file.

    Args:
        path: The input file, or `-` for standard input.
        target: The output file; see `write_history`.
        format: The name of the output format.
        options: How to read the input.
        warn: Called with each doubt about the input, and each remark on what the output omits.

    Raises:
        UsageError: A file cannot be read or written, or the format is unknown.
        MalformedHistory: The input is not a valid history. Nothing is written in that case.
    """
    writer = find_format(format, WRITERS)
    with options.pages(path, warn) as history:
        write_pieces(writer.write(history), target, keeps_secrets=True)
        header = history.recorded_header
        if header.resolution_ns or header.logger_time:
            warn("the times are inexact; the file's header says so, but other checkers will take its order as exact")
        if format == "csv" and (names := _omitted_from_csv(history)):
            remark = f"the CSV file omits fields that could change a verdict: {names}; write JSON Lines to keep them"
            warn(remark)
            return Conversion(len(history), (*history.remarks, remark))
        return Conversion(len(history), history.remarks)


def _omitted_from_csv(history: Paged) -> str:
    """Return the names of the extra fields that could change a verdict, since a CSV file has no columns for them."""
    extras = (extra for page in history.pages() for extra in page.columns.extras.values())
    names = {name for extra in extras for name, value in extra_fields(extra) if could_change_verdict(name, value)}
    return ", ".join(sorted(names))


def write_history(history: History, path: Path | str, *, format: str = "jsonl") -> None:  # noqa: A002  # see read_history
    """Write a history to a file atomically, or to standard output if `path` is `-`.

    A file whose name ends in `.gz` or `.zst` is compressed.

    Raises:
        UsageError: The file cannot be written, or `format` is not a writable format.
    """
    write_pieces(find_format(format, WRITERS).write(history), path, keeps_secrets=True)


def read_trace(path: Path | str, *, limits: Limits = DEFAULT_LIMITS) -> Trace:
    """Read a trace from a file, which may be compressed.

    Raises:
        UsageError: The file cannot be read.
        MalformedHistory: The file is not a valid trace. The message gives the line and the field.
    """
    with open_source(path, limits) as source:
        try:
            return trace_codec.read(source)
        except MalformedHistory as problem:
            raise problem.located(path=source.path) from problem
