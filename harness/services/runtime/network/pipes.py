"""Pipes and event counters."""

from __future__ import annotations

import os
import sys
from errno import EINVAL, EPIPE
from select import PIPE_BUF, POLLERR, POLLHUP, POLLIN, POLLOUT
from stat import S_IFIFO
from typing import Final

from ..core.patching import patch
from .descriptors import File, allocate, os_error

PIPE_BYTES: Final = 1 << 16
COUNTER_BYTES: Final = 8


class PipeEnd(File):
    """One end of a pipe. It is writable only if PIPE_BUF bytes fit, so writes up to that size are atomic."""

    file_type = S_IFIFO

    def __init__(self, access: int, buffer: bytearray, flags: int) -> None:
        super().__init__()
        self.access, self._buffer, self.is_blocking = access, buffer, not flags & os.O_NONBLOCK
        self.other: PipeEnd | None = None

    def events(self) -> int:
        if self.access == os.O_RDONLY:
            return (POLLIN if self._buffer else 0) | (0 if self.other else POLLHUP)
        return (POLLOUT if len(self._buffer) + PIPE_BUF <= PIPE_BYTES else 0) | (0 if self.other else POLLERR)

    def available(self) -> int:
        return len(self._buffer)

    def take(self, size: int) -> bytes:
        data = bytes(self._buffer[:size])
        del self._buffer[:size]
        self.update()
        if self.other:
            self.other.update()
        return data

    def put(self, data: memoryview) -> int:
        if not self.other:
            raise os_error(EPIPE)
        part = data[: PIPE_BYTES - len(self._buffer)]
        self._buffer += part
        self.update()
        self.other.update(POLLIN)
        return len(part)

    def close(self) -> None:
        if self.other:
            self.other.other = None
            self.other.update()


class EventCounter(File):
    """What `os.eventfd` opens."""

    def __init__(self, value: int, flags: int) -> None:
        super().__init__()
        self._value, self._is_semaphore = value, flags & os.EFD_SEMAPHORE
        self.is_blocking = not flags & os.EFD_NONBLOCK

    def events(self) -> int:
        return POLLOUT | (POLLIN if self._value else 0)

    def take(self, size: int) -> bytes:
        if size < COUNTER_BYTES:
            raise os_error(EINVAL)
        taken = 1 if self._is_semaphore else self._value
        self._value -= taken
        self.update()
        return taken.to_bytes(COUNTER_BYTES, sys.byteorder)

    def put(self, data: memoryview) -> int:
        if len(data) != COUNTER_BYTES:
            raise os_error(EINVAL)
        self._value += int.from_bytes(data, sys.byteorder)
        self.update(POLLIN)
        return COUNTER_BYTES


def _pipe(flags: int = 0) -> tuple[int, int]:
    buffer = bytearray()
    reader, writer = PipeEnd(os.O_RDONLY, buffer, flags), PipeEnd(os.O_WRONLY, buffer, flags)
    reader.other, writer.other = writer, reader
    return allocate(reader), allocate(writer)


def _eventfd_write(fd: int, value: int) -> None:
    os.write(fd, value.to_bytes(COUNTER_BYTES, sys.byteorder))


def install() -> None:
    patch(
        os,
        pipe=_pipe,
        pipe2=_pipe,
        eventfd=lambda initval, flags=0: allocate(EventCounter(initval, flags)),
        eventfd_read=lambda fd: int.from_bytes(os.read(fd, COUNTER_BYTES), sys.byteorder),
        eventfd_write=_eventfd_write,
    )
