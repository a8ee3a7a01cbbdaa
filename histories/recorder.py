"""Recording a history while it happens. Each event is written immediately, so it survives a crash of the process.

    with record("history.jsonl") as recorder:
        with recorder.operation(process=3, action="write", key="x", argument=1):
            client.put("x", 1)
        with recorder.operation(process=3, action="read", key="x") as operation:
            operation.result = client.get("x")

The invocation is written before the block runs. A block that exits normally is recorded as `ok`, with the result that
it assigned, if any. A block that raises is recorded as `info`, or as `fail` if the exception's type was declared
definite, and the exception propagates. Put retries inside one operation, each in `operation.attempt()`.

Each event is a single write(2) to a descriptor in append mode, so threads, asyncio tasks and processes can share a
file. Pass them the recorder (it survives fork and pickle), or let them call `record(path, join=True)`.
"""

from __future__ import annotations

import os
import threading
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from time import monotonic_ns
from types import TracebackType
from typing import Any, Final, Literal, Self, TypeAlias

import msgspec

from ..platforms.files import open_for_appending
from .errors import MalformedHistory, UsageError
from .event import MISSING, NOTHING, Event, Kind, Missing, Process
from .formats.json.jsonl import decode_object, encode_event, encode_header
from .history import EMPTY_HEADER, Header
from .io.sources import open_source
from .open_operation import OpenOperation, describe_exception, freeze_for_recording
from .values import Map, Value

__all__ = ["ORIGIN", "SUCCESSOR", "Clock", "Fsync", "OpenOperation", "Recorder", "record"]

Fsync: TypeAlias = Literal["never", "close", "always"]
Clock: TypeAlias = Callable[[], int]

ORIGIN: Final = "began_monotonic_ns"
"""The header field with the recording's start on the machine's monotonic clock. Joining recorders read it."""

SUCCESSOR: Final = 1_000_000
"""The increment of a client's process number after an `info`, which ends a process as in Jepsen.

A named process gets a suffix instead: `web-1`, `web-1 #2`, `web-1 #3`.
"""


def record(
    path: Path | str,
    *,
    header: Header = EMPTY_HEADER,
    fsync: Fsync = "close",
    definite: tuple[type[BaseException], ...] = (),
    join: bool = False,
    clock: Clock | None = None,
) -> Recorder:
    """Start recording a history.

    Args:
        path: The file to write. It must be new or empty, unless `join` is set.
        header: Metadata for the whole history.
        fsync: When to flush the file to disk: `never`, on `close`, or `always` (after each event).
        definite: Exception types that guarantee that the operation has not taken effect and never will.
        join: Append to a file that another recorder has started.
        clock: Returns the time in nanoseconds. The default is the time since the recording started.

    Raises:
        UsageError: The file is not empty, or cannot be written.
    """
    origin = _read_origin(path, clock) if join else monotonic_ns()
    recorder = Recorder(path, origin, fsync=fsync, definite=definite, clock=clock)
    if join:
        return recorder
    if recorder.path.stat().st_size:
        recorder.close()
        raise UsageError(f"{path}: the file already holds a recording. Choose another name, or append with join=True")
    if clock is None:
        header = msgspec.structs.replace(header, extra=Map({**header.extra, ORIGIN: origin}))
    recorder.write(encode_header(header))
    return recorder


def _read_origin(path: Path | str, clock: Clock | None) -> int:
    """Return the start time in the header of the recording at `path`."""
    with open_source(path) as source:
        first = next(iter(source), b"")
    try:
        origin = decode_object(first).get(ORIGIN)
    except MalformedHistory as problem:
        raise problem.located(path=str(path), line=1) from problem
    if clock is None and type(origin) is not int:
        raise UsageError(f"{path}: the header has no start time for the recording; pass your own clock=")
    return origin or 0


class Recorder:
    """Writes events to a file from any number of threads, tasks and (forked or pickled) processes.

    Create one with `record`. Each process ID must be used by one caller at a time.
    """

    def __init__(
        self,
        path: Path | str,
        origin: int,
        *,
        fsync: Fsync = "close",
        definite: tuple[type[BaseException], ...] = (),
        clock: Clock | None = None,
    ) -> None:
        self.path, self.definite = Path(path).absolute(), definite
        self._origin, self._fsync, self._clock = origin, fsync, clock
        self._lock = threading.Lock()
        self._open: dict[Process, str] = {}
        self._infos: Counter[Process] = Counter()
        try:
            self._descriptor = open_for_appending(self.path)
        except OSError as error:
            raise UsageError(f"{path}: cannot write the recording: {error.strerror or error}") from error

    def __reduce__(self) -> tuple[Any, ...]:
        return _reopen, (self.path, self._origin, self._fsync, self.definite, self._clock)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, at: TracebackType | None) -> None:
        self.close()

    def close(self) -> None:
        """End the recording. Operations that are still open remain pending."""
        descriptor, self._descriptor = self._descriptor, -1
        if descriptor >= 0:
            try:
                if self._fsync != "never":
                    os.fsync(descriptor)
            finally:
                os.close(descriptor)

    def event(
        self,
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
    ) -> None:
        """Write one event without validating it. `time` defaults to the recorder's clock.

        Raises:
            UsageError: The event cannot be written.
        """
        with self._lock:
            event = Event(
                process=process,
                kind=kind,
                action=action,
                key=key,
                value=value,
                time=self._now() if time is None else time,
                session=session,
                node=node,
                error=error,
                extra=extra,
            )
            self.write(encode_event(event))

    def write(self, line: bytes) -> None:
        """Append `line`, which must include its newline, in a single write.

        Raises:
            UsageError: The recorder is closed, or the write fails.
        """
        if self._descriptor < 0:
            raise UsageError(f"{self.path}: the recording has ended")
        try:
            written = os.write(self._descriptor, line)
            if self._fsync == "always":
                os.fsync(self._descriptor)
        except OSError as error:
            raise UsageError(f"{self.path}: cannot write the recording: {error.strerror or error}") from error
        if written != len(line):
            raise UsageError(f"{self.path}: only part of a line could be written; is the disk full?")

    @contextmanager
    def operation(
        self,
        *,
        process: Process,
        action: str,
        key: Value = None,
        argument: Any = MISSING,
        session: Process | None = None,
        node: str | None = None,
    ) -> Iterator[OpenOperation]:
        """Record the operation that the `with` block performs.

        After an `info`, the client continues under a new process ID (see `SUCCESSOR`) in the same session.

        Raises:
            UsageError: The process already has an open operation, the argument or result is not a JSON value, or an ok
                read has no result (it is then recorded as `info`).
        """
        operation = self._invoke(
            process, action, freeze_for_recording(key), freeze_for_recording(argument), session, node
        )
        try:
            yield operation
            kind, value, problem = operation.ending()
        except BaseException as error:
            self._complete(operation, operation.failure(error), MISSING, describe_exception(error))
            raise
        self._complete(operation, kind, value, problem)

    def _invoke(
        self,
        process: Process,
        action: str,
        key: Value,
        argument: Value | Missing,
        session: Process | None,
        node: str | None,
    ) -> OpenOperation:
        with self._lock:
            if process in self._open:
                raise UsageError(
                    f"process {process} has an open {self._open[process]}; a process runs one operation at a time"
                )
            self._open[process] = action
            infos = self._infos[process]
        if infos and session is None:
            session = process
        operation = OpenOperation(self.definite, process, _successor(process, infos), action, key, session, node)
        try:
            self._write_event(operation, Kind.INVOKE, argument, None)
        except UsageError:
            del self._open[process]  # the invocation was not recorded
            raise
        return operation

    def _complete(self, operation: OpenOperation, kind: Kind, value: Value | Missing, error: Value) -> None:
        self._write_event(operation, kind, value, error)
        with self._lock:
            del self._open[operation.caller]
            self._infos[operation.caller] += kind is Kind.INFO

    def _write_event(self, operation: OpenOperation, kind: Kind, value: Value | Missing, error: Value) -> None:
        self.event(
            operation.process,
            kind,
            operation.action,
            key=operation.key,
            value=value,
            session=operation.session,
            node=operation.node,
            error=error,
        )

    def _now(self) -> int:
        return monotonic_ns() - self._origin if self._clock is None else self._clock()


def _successor(process: Process, infos: int) -> Process:
    """Return the process ID that a client uses after `infos` indeterminate operations."""
    if isinstance(process, int):
        return process + SUCCESSOR * infos
    return f"{process} #{infos + 1}" if infos else process


def _reopen(path: Path, origin: int, fsync: Fsync, definite: Any, clock: Clock | None) -> Recorder:
    return Recorder(path, origin, fsync=fsync, definite=definite, clock=clock)
