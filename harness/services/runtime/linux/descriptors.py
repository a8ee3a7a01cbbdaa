"""The server's table of descriptors, and the system calls that apply to any of them.

The numbers are the server's own, so they repeat, and the server cannot reach the other descriptors of the machine.
"""

from __future__ import annotations

import fcntl
import os
import re
import termios
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from errno import EAGAIN, EBADF, EINVAL, ENOTTY, ESPIPE
from functools import partial
from itertools import count
from select import POLLIN, POLLOUT
from stat import S_IFIFO
from typing import Final

from ..link import LINK
from ..network.descriptors import ALWAYS_REPORTED, FILES, File, allocate, os_error
from .dispatch import refuse_feature, system_call
from .process import PROCESS, Blocked

USAGE_HEADING: Final = re.compile(r"^(?=usage)", re.IGNORECASE | re.MULTILINE)
OUTPUT_WRITES_KEPT: Final = 200
TERMINAL_REQUESTS: Final = frozenset({termios.TCGETS, termios.TIOCGWINSZ, termios.TIOCGPGRP})


class OpenFile:
    """What a descriptor of the server and its duplicates refer to. `descriptor` is that of the machine."""

    def __init__(self, descriptor: int, flags: int = 0) -> None:
        self.descriptor = descriptor
        self.is_blocking = not flags & os.O_NONBLOCK
        self.references = 0

    def is_drained(self) -> bool:
        """Return whether a read is known to fail with EAGAIN."""
        return False

    def read(self, size: int, offset: int | None = None) -> bytes:
        raise NotImplementedError

    def write(self, data: bytes, offset: int | None = None) -> int:
        raise NotImplementedError

    def control(self, command: int, argument: int) -> int:
        """Perform a command of `fcntl` that depends on the kind of file."""
        return fcntl.fcntl(self.descriptor, command, argument)

    def close(self) -> None:
        os.close(self.descriptor)


class Pollable(OpenFile):
    """A socket, pipe or other simulated file. The machine never waits for it, since only one goroutine must block."""

    def __init__(self, descriptor: int, flags: int = 0) -> None:
        super().__init__(descriptor, flags)
        self.file = FILES[descriptor]
        self.file.is_blocking = False

    def require(self, event: int, resume: Callable[[], int] | None = None) -> None:
        """Block the goroutine or fail, unless the file is ready for the event."""
        events = event | ALWAYS_REPORTED
        if not self.file.ready & events:
            raise Blocked(lambda: self.file.ready & events, resume) if self.is_blocking else os_error(EAGAIN)

    def read(self, size: int, offset: int | None = None) -> bytes:
        if offset is not None or self.file.access == os.O_WRONLY:
            raise os_error(EBADF if offset is None else ESPIPE)
        self.require(POLLIN)
        return self.file.take(size)

    def write(self, data: bytes, offset: int | None = None) -> int:
        if offset is not None or self.file.access == os.O_RDONLY:
            raise os_error(EBADF if offset is None else ESPIPE)
        self.require(POLLOUT)
        return self.write_rest(data, self.file.put(memoryview(data)))

    def write_rest(self, data: bytes, written: int) -> int:
        """In blocking mode, continue a short write until it is whole or fails. Return the total number of bytes."""
        with suppress(OSError):
            while self.is_blocking and written < len(data):
                self.require(POLLOUT, partial(self.write_rest, data, written))
                written += self.file.put(memoryview(data)[written:])
        return written


class Output(File):
    """Standard output and error. They look like a pipe, because the size of the real file depends on tracing."""

    file_type, access = S_IFIFO, os.O_WRONLY

    def __init__(self) -> None:
        super().__init__()
        self._latest: deque[bytes] = deque(maxlen=OUTPUT_WRITES_KEPT)
        self._copied = 0

    def events(self) -> int:
        return POLLOUT

    def put(self, data: memoryview) -> int:
        self.copy_from_runtime()
        self._record(bytes(data))
        return len(data)

    def copy_from_runtime(self) -> int:
        """Add what Go's runtime has printed by itself, as for `println` or a panic. Return its total size."""
        while data := os.pread(PROCESS.errors, 1 << 16, self._copied):
            self._copied += len(data)
            self._record(data)
        return self._copied

    def last_message(self) -> str:
        """Return the last line that is neither indented nor a heading in a usage text, or ""."""
        before, *usages = USAGE_HEADING.split(b"".join(self._latest).decode(errors="replace"))
        lines = before.splitlines()
        lines += [line for usage in usages for line in usage.splitlines() if not line.endswith(":")]
        return next((line for line in reversed(lines) if line[:1].strip()), "")

    def _record(self, data: bytes) -> None:
        self._latest.append(data)
        if LINK.is_traced:
            os.write(1, data)


OUTPUT: Final = Output()
TABLE: Final[dict[int, OpenFile]] = {}


def open_output() -> int:
    return add(Pollable(allocate(OUTPUT)))


def add(file: OpenFile, lowest: int = 0) -> int:
    """Return a new descriptor of the server for the file."""
    number = next(each for each in count(lowest) if each not in TABLE)
    TABLE[number] = file
    file.references += 1
    return number


def lookup(number: int) -> OpenFile:
    if number not in TABLE:
        raise os_error(EBADF)
    return TABLE[number]


@system_call("close")
def close(number: int) -> None:
    file = lookup(number)
    del TABLE[number]
    file.references -= 1
    if not file.references:
        file.close()


@system_call("dup")
def _dup(number: int) -> int:
    return add(lookup(number))


@system_call("dup2", "dup3")
def _dup2(number: int, target: int) -> int:
    file = lookup(number)
    if TABLE.get(target) is file:
        return target
    if target in TABLE:
        close(target)
    return add(file, target)


@system_call("read")
def _read(number: int, address: int, size: int) -> int:
    file = lookup(number)
    if file.is_drained():  # half of all reads
        return -EAGAIN
    return PROCESS.write(address, file.read(size))


@system_call("pread64")
def _pread(number: int, address: int, size: int, offset: int) -> int:
    return PROCESS.write(address, lookup(number).read(size, offset))


@system_call("readv")
def _readv(number: int, address: int, length: int) -> int:
    vectors = PROCESS.read_vectors(address, length)
    return PROCESS.scatter(vectors, lookup(number).read(sum(size for _, size in vectors)))


@system_call("write")
def _write(number: int, address: int, size: int) -> int:
    return lookup(number).write(PROCESS.read(address, size))


@system_call("pwrite64")
def _pwrite(number: int, address: int, size: int, offset: int) -> int:
    return lookup(number).write(PROCESS.read(address, size), offset)


@system_call("writev")
def _writev(number: int, address: int, length: int) -> int:
    return lookup(number).write(PROCESS.gather(PROCESS.read_vectors(address, length)))


@system_call("sendfile", "splice", "copy_file_range")
def _copy() -> None:
    """Fail as for files that do not support the call. Go then copies with `read` and `write`."""
    raise os_error(EINVAL)


@system_call("pipe2")
def _pipe(address: int, flags: int) -> None:
    PROCESS.pack("ii", address, *(add(Pollable(each, flags)) for each in os.pipe()))


@system_call("fcntl")
def _fcntl(number: int, command: int, argument: int) -> int:
    file = lookup(number)
    match command:
        case fcntl.F_DUPFD | fcntl.F_DUPFD_CLOEXEC:
            return add(file, argument)
        case fcntl.F_GETFL:
            flags = fcntl.fcntl(file.descriptor, command)
            return flags & ~os.O_NONBLOCK if file.is_blocking else flags | os.O_NONBLOCK
        case fcntl.F_SETFL:
            file.is_blocking = not argument & os.O_NONBLOCK
            return fcntl.fcntl(file.descriptor, command, argument & os.O_APPEND | os.O_NONBLOCK)
        case fcntl.F_GETFD | fcntl.F_SETFD:
            return fcntl.fcntl(file.descriptor, command, argument)
        case fcntl.F_SETPIPE_SZ:
            raise os_error(EINVAL)
    return file.control(command, argument)


@system_call("ioctl")
def _ioctl(number: int, request: int, address: int) -> None:
    file = lookup(number)
    if request in TERMINAL_REQUESTS:
        raise os_error(ENOTTY)
    if request == termios.FIONBIO:
        file.is_blocking = not PROCESS.unpack("i", address)[0]
        return
    if request == termios.FIOCLEX:
        return
    if request != termios.FIONREAD or not isinstance(file, Pollable):
        refuse_feature(f"ioctl request {request:#x}")
    PROCESS.pack("i", address, file.file.available())
