"""Histories and traces in files: read within limits, and written."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Any

import msgspec

from .errors import MalformedHistory
from .event import MISSING, Missing
from .formats import trace as trace_codec
from .formats.codec import FailedCas
from .formats.dates import First
from .formats.registry import WRITERS, named
from .history import History, NilRead, Order
from .reading import DEFAULT_OPTIONS, ReadingOptions
from .sinks import write_pieces
from .sources import DEFAULT_LIMITS, Limits, open_source
from .trace import Trace
from .values import Value


def read_history(
    path: Path | str | Any,
    *,
    format: str | None = None,  # noqa: A002  # the same word as on the command line
    lenient: bool = False,
    initial: Value | Missing = MISSING,
    failed_cas: FailedCas = "drop",
    nil_read: NilRead = "absent",
    columns: Mapping[str, str] | None = None,
    order: Order | None = None,
    clock_error_ns: int | None = None,
    encoding: str | None = None,
    dates: First | None = None,
    limits: Limits = DEFAULT_LIMITS,
) -> History:
    """The history in a file, on standard input for `-`, or in a frame (see `History.from_table`).

    Args:
        path: plain or compressed, whatever stands around the events (see `docs/files.md`).
        format: the name of a codec; by default the file is recognised by its content.
        lenient: leave broken lines and completions without an invocation out, and say so in the history's notes.
        initial: the state of every cell at first, whatever the file says.
        failed_cas: `drop`: a failed cas says nothing; `observe`: it saw another value, and is ok with the result false.
        nil_read: `absent`: an ok read of null observes absence; `unknown`: it observed nothing.
        columns: the names of a table's columns by what they mean, such as `{"process": "worker"}`.
        order: `lines`, `time`: what tells which event came first, whatever the file says. By default it is the index where
            every event has one of its own, and otherwise the order of lines.
        clock_error_ns: how far the clocks may be apart that told the times.
        encoding: of a file that is not in UTF-8 or UTF-16, such as `cp1252`.
        dates: `day`, `month`: what comes first in dates such as 1/3/2026.
        limits: how much to take in.

    Raises:
        UsageError: there is no such file or format, or it cannot be read.
        MalformedHistory: it is no history; the text names the line and the field, and says what to do.
    """
    return ReadingOptions(
        format=format,
        lenient=lenient,
        initial=initial,
        failed_cas=failed_cas,
        nil_read=nil_read,
        columns=columns or {},
        order=order,
        clock_error_ns=clock_error_ns,
        encoding=encoding,
        dates=dates,
        limits=limits,
    ).read(path)


class Conversion(msgspec.Struct, frozen=True):
    """What was converted: how many events, and what a reader of the history should know."""

    events: int
    remarks: tuple[str, ...]


def convert_history(
    path: Path | str,
    target: Path | str,
    *,
    format: str = "jsonl",  # noqa: A002  # see read_history
    options: ReadingOptions = DEFAULT_OPTIONS,
) -> Conversion:
    """Read a history and write it in another format.

    It may be longer than the memory: it waits in a temporary file.

    Args:
        path: what to read; `-` is standard input.
        target: what to write, see `write_history`.
        format: the name of the codec that writes.
        options: how to read.

    Raises:
        UsageError: a file cannot be read or written, or there is no such format.
        MalformedHistory: it is no history; then nothing is written.
    """
    writer = named(format, WRITERS)
    with options.pages(path) as history:
        write_pieces(writer.write(history), target)
        return Conversion(len(history), history.remarks)


def write_history(history: History, path: Path | str, *, format: str = "jsonl") -> None:  # noqa: A002  # see read_history
    """Write a history to a file, all of it or nothing; `-` is standard output.

    A name that ends in `.gz` or `.zst` is compressed.

    Raises:
        UsageError: the file cannot be written, or no codec of that name writes.
    """
    write_pieces(named(format, WRITERS).write(history), path)


def read_trace(path: Path | str, *, limits: Limits = DEFAULT_LIMITS) -> Trace:
    """The trace in a file, plain or compressed.

    Raises:
        UsageError: the file cannot be read.
        MalformedHistory: it is no trace; the text names the line and the field.
    """
    with open_source(path, limits) as source:
        try:
            return trace_codec.read(source)
        except MalformedHistory as problem:
            raise problem.located(path=source.path) from problem


def write_trace(trace: Trace, path: Path | str) -> None:
    """Write a trace to a file, all of it or nothing; a name that ends in `.gz` or `.zst` is compressed.

    Raises:
        UsageError: the file cannot be written.
    """
    write_pieces(trace_codec.write(trace), path)
