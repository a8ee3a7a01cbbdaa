"""The table of simulated file descriptors, and the base class of what they refer to."""

from __future__ import annotations

import os
from collections.abc import Callable
from errno import EAGAIN, EBADF, EINVAL
from heapq import heapify, heappop, heappush
from select import POLLERR, POLLHUP, POLLIN, POLLOUT
from typing import Any, Final, TypeVar

from ..core.errors import refuse
from ..core.scheduler import wait

T = TypeVar("T")

DESCRIPTOR_MIN: Final = 1_000_000
"""Simulated descriptors lie above all real ones, so the kernel rejects them, and `drivers` can trap their use."""

POLLRDHUP: Final = 0x2000
ALWAYS_REPORTED: Final = POLLERR | POLLHUP
ALL_EVENTS: Final = -1

FILES: Final[dict[int, File]] = {}
_free: Final[list[int]] = []


def os_error(code: int) -> OSError:
    return OSError(code, os.strerror(code))


class File:
    """An open socket, pipe or similar object. Duplicates of a descriptor share it.

    Attributes:
        ready: Its current poll events. Every change of state must be followed by `update`.
        watchers: Called by `update`, with the events that have just occurred.
        references: The number of its descriptors and of the calls that wait for it. It is closed at 0.
        file_type, access: What `fstat` and `fcntl` report.
    """

    file_type, access = 0, os.O_RDWR

    def __init__(self) -> None:
        self.ready = self.references = 0
        self.is_blocking, self.is_inheritable = True, False
        self.watchers: list[Callable[[int], None]] = []

    def events(self) -> int:
        raise NotImplementedError

    def available(self) -> int:
        """Return the number of bytes that one read could return now."""
        return 0

    def check_transfer(self, event: int, /) -> None:
        """Raise the error of a read (`POLLIN`) or a write (`POLLOUT`) that fails without waiting."""

    def take(self, size: int, /) -> bytes:  # noqa: ARG002  # used by subclasses
        """Read from a file that is ready for it."""
        raise os_error(EINVAL)

    def put(self, data: memoryview, /) -> int:  # noqa: ARG002  # used by subclasses
        """Write to a file that is ready for it, and return the number of bytes that fit."""
        raise os_error(EINVAL)

    def close(self) -> None:
        """Handle the loss of the last reference. A destructor may call this, so it must not wait or take a step."""

    def update(self, occurred: int = 0) -> None:
        before, self.ready = self.ready, self.events()
        if occurred or before != self.ready:
            for watcher in self.watchers:
                watcher(occurred | (self.ready & ~before))

    def release(self) -> None:
        self.references -= 1
        if not self.references:
            self.close()
            for watcher in self.watchers[:]:
                watcher(0)

    def when_ready(self, event: int, timeout_s: float | None, action: Callable[..., T], *arguments: Any) -> T:
        """Wait for the event and call `action`. Raise BlockingIOError if the time runs out first."""
        event |= ALWAYS_REPORTED
        self.references += 1
        try:
            if not wait(lambda: self.ready & event, timeout_s):
                raise os_error(EAGAIN)
            return action(*arguments)
        finally:
            self.release()

    def read(self, size: int) -> bytes:
        if self.access == os.O_WRONLY or size < 0:
            raise os_error(EINVAL if size < 0 else EBADF)
        if not size:
            return b""
        self.check_transfer(POLLIN)
        return self.when_ready(POLLIN, None if self.is_blocking else 0, self.take, size)

    def write(self, data: Any) -> int:
        if self.access == os.O_RDONLY:
            raise os_error(EBADF)
        self.check_transfer(POLLOUT)
        with memoryview(data).cast("B") as view:
            sent = self.when_ready(POLLOUT, None if self.is_blocking else 0, self.put, view)
            while self.is_blocking and sent < len(view) and self.references:
                sent += self.when_ready(POLLOUT, None, self.put, view[sent:])
        return sent


def allocate(file: File) -> int:
    """Return a new descriptor for the file. It is the lowest free one, as POSIX requires."""
    descriptor = heappop(_free) if _free else DESCRIPTOR_MIN + len(FILES)
    FILES[descriptor] = file
    file.references += 1
    file.update()
    return descriptor


def lookup(descriptor: int) -> File:
    if (file := FILES.get(descriptor)) is None:
        raise os_error(EBADF)
    return file


def duplicate(descriptor: int) -> int:
    return allocate(lookup(descriptor))


def duplicate_to(descriptor: int, target: int, inheritable: bool = True) -> int:  # noqa: ARG001, FBT001, FBT002  # as in `os.dup2`
    file = lookup(descriptor)
    if target not in FILES and target not in _free:
        refuse(f"os.dup2 of a socket or pipe to descriptor {target}", "use os.dup")
    file.references += 1
    if target in FILES:
        close(target)
    _free.remove(target)
    heapify(_free)
    FILES[target] = file
    return target


def close(descriptor: int) -> None:
    file = lookup(descriptor)
    del FILES[descriptor]
    heappush(_free, descriptor)
    file.release()


def descriptor_of(source: Any) -> int:
    """Return the descriptor of an object that has `fileno`, or the number itself."""
    if not isinstance(source, int) and not hasattr(source, "fileno"):
        raise TypeError("argument must be an int, or have a fileno() method")
    descriptor: int = source if isinstance(source, int) else source.fileno()
    if descriptor < 0:
        raise ValueError(f"file descriptor cannot be a negative integer ({descriptor})")
    return descriptor
