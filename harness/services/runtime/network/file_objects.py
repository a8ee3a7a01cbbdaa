"""File objects on simulated descriptors.

A buffered object of `io` holds a real lock while it reads or writes. A second thread that waited for that lock would
stop the whole machine, so the subclasses here take a simulated lock first.
"""

from __future__ import annotations

import io
from collections.abc import Callable
from threading import RLock
from typing import Any, Final

from . import descriptors

READS: Final = ("read", "read1", "readinto", "readinto1", "readline", "peek", "close")
WRITES: Final = ("write", "flush", "close")


def _locked(method: Callable[..., Any], group: int) -> Callable[..., Any]:
    def locked(self: Any, *arguments: Any) -> Any:
        with self._locks[group]:
            return method(self, *arguments)

    return locked


def _with_locks(base: Any, *groups: tuple[str, ...]) -> Any:
    """Return a subclass in which each group of methods shares a lock."""

    def initialize(self: Any, *arguments: Any) -> None:
        self._locks = [RLock() for _ in groups]
        base.__init__(self, *arguments)

    kind = type(base.__name__, (base,), {"__init__": initialize})
    for group, names in enumerate(groups):
        for name in names:
            setattr(kind, name, _locked(getattr(kind, name), group))
    return kind


BUFFERED: Final = {
    "BufferedReader": _with_locks(io.BufferedReader, READS),
    "BufferedWriter": _with_locks(io.BufferedWriter, WRITES),
    "BufferedRWPair": _with_locks(io.BufferedRWPair, WRITES, READS),
}


class RawFile(io.RawIOBase):
    """Stands for `io.FileIO`."""

    def __init__(self, descriptor: int, mode: str, *, closefd: bool) -> None:
        self.name, self.mode, self.closefd = descriptor, mode, closefd

    def fileno(self) -> int:
        if self.closed:
            raise ValueError("I/O operation on closed file")
        return self.name

    def readable(self) -> bool:
        return "r" in self.mode or "+" in self.mode

    def writable(self) -> bool:
        return "r" not in self.mode or "+" in self.mode

    def readinto(self, buffer: Any) -> int | None:
        try:
            return read_into(self.fileno(), [buffer])
        except BlockingIOError:
            return None

    def write(self, data: Any) -> int | None:
        try:
            return descriptors.lookup(self.fileno()).write(data)
        except BlockingIOError:
            return None

    def close(self) -> None:
        if not self.closed:
            super().close()
            if self.closefd:
                descriptors.close(self.name)


def capacity_of(buffers: list[Any]) -> int:
    return sum(memoryview(each).nbytes for each in buffers)


def scatter(data: bytes, buffers: list[Any]) -> int:
    """Copy the data into the buffers, and return the number of bytes that fit."""
    offset = 0
    for buffer in buffers:
        view = memoryview(buffer).cast("B")
        part = data[offset : offset + len(view)]
        view[: len(part)] = part
        offset += len(part)
    return offset


def read_into(descriptor: int, buffers: list[Any]) -> int:
    return scatter(descriptors.lookup(descriptor).read(capacity_of(buffers)), buffers)


def open_descriptor(
    descriptor: int,
    mode: str = "r",
    buffering: int = -1,
    encoding: str | None = None,
    errors: str | None = None,
    newline: str | None = None,
    closefd: bool = True,  # noqa: FBT001, FBT002  # as in `open`
) -> Any:
    descriptors.lookup(descriptor)
    raw = RawFile(descriptor, mode, closefd=closefd)
    if not buffering:
        return raw
    kind = BUFFERED["BufferedReader" if raw.readable() else "BufferedWriter"]
    buffered = kind(raw, buffering if buffering > 1 else io.DEFAULT_BUFFER_SIZE)
    return buffered if "b" in mode else io.TextIOWrapper(buffered, encoding, errors, newline, buffering == 1)
