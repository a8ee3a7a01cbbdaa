"""`select`, `poll` and `epoll`. A real descriptor counts as a regular file, which is always ready."""

from __future__ import annotations

import select
import selectors
from collections.abc import Iterable
from errno import EBADF, EEXIST, ENOENT, EPERM
from importlib import reload
from select import POLLERR, POLLHUP, POLLIN, POLLNVAL, POLLOUT, POLLPRI
from typing import Any, Final, Self

from ..core.patching import patch
from ..core.scheduler import wait
from .descriptors import (
    ALL_EVENTS,
    ALWAYS_REPORTED,
    DESCRIPTOR_MIN,
    FILES,
    File,
    allocate,
    close,
    descriptor_of,
    lookup,
    os_error,
)

DEFAULT_EVENTS: Final = POLLIN | POLLPRI | POLLOUT
SELECT_EVENTS: Final = (POLLIN | POLLHUP | POLLERR, POLLOUT | POLLERR, POLLPRI)
EPOLLONESHOT: Final = 1 << 30
EPOLLET: Final = 1 << 31


def _events_of(descriptor: int) -> int:
    if file := FILES.get(descriptor):
        return file.ready
    return POLLIN | POLLOUT if descriptor < DESCRIPTOR_MIN else POLLNVAL


def _select(
    readers: Iterable[Any], writers: Iterable[Any], others: Iterable[Any], timeout: float | None = None, /
) -> tuple[list[Any], ...]:
    if timeout is not None and timeout < 0:
        raise ValueError("timeout must be non-negative")
    watched = [
        (each, descriptor_of(each), mask)
        for group, mask in zip((readers, writers, others), SELECT_EVENTS, strict=True)
        for each in group
    ]
    if any(_events_of(descriptor) == POLLNVAL for _, descriptor, _ in watched):
        raise os_error(EBADF)
    wait(lambda: any(_events_of(descriptor) & mask for _, descriptor, mask in watched), timeout)
    return tuple(
        [each for each, descriptor, mask in watched if mask == wanted and _events_of(descriptor) & mask]
        for wanted in SELECT_EVENTS
    )


class Poll:
    """Replaces `select.poll`."""

    def __init__(self) -> None:
        self._masks: dict[int, int] = {}

    def register(self, source: Any, mask: int = DEFAULT_EVENTS, /) -> None:
        self._masks[descriptor_of(source)] = mask | ALWAYS_REPORTED | POLLNVAL

    def modify(self, source: Any, mask: int, /) -> None:
        if descriptor_of(source) not in self._masks:
            raise os_error(ENOENT)
        self.register(source, mask)

    def unregister(self, source: Any, /) -> None:
        descriptor = descriptor_of(source)
        if self._masks.pop(descriptor, None) is None:
            raise KeyError(descriptor)

    def poll(self, timeout_ms: float | None = None, /) -> list[tuple[int, int]]:
        masks = list(self._masks.items())

        def collect() -> list[tuple[int, int]]:
            return [(descriptor, events) for descriptor, mask in masks if (events := _events_of(descriptor) & mask)]

        return collect() if wait(collect, None if timeout_ms is None or timeout_ms < 0 else timeout_ms / 1000) else []


class Interest:
    """The registration of a descriptor with an epoll instance. It lasts until the file is closed."""

    def __init__(self, owner: InterestList, descriptor: int, file: File) -> None:
        self.owner, self.descriptor, self.file, self.mask = owner, descriptor, file, 0
        owner.interests[descriptor, file] = self
        file.watchers.append(self.refresh)

    def refresh(self, occurred: int) -> None:
        if not self.file.references:
            self.remove()
        elif not self.file.ready & self.mask:
            self.owner.pending.pop(self, None)
        elif occurred & self.mask:
            self.owner.pending[self] = None
        self.owner.update()

    def remove(self) -> None:
        del self.owner.interests[self.descriptor, self.file]
        self.file.watchers.remove(self.refresh)
        self.owner.pending.pop(self, None)
        self.owner.update()


class InterestList(File):
    """An epoll instance. `pending` holds the registrations that have events to report, oldest first."""

    def __init__(self) -> None:
        super().__init__()
        self.interests: dict[tuple[int, File], Interest] = {}
        self.pending: dict[Interest, None] = {}

    def events(self) -> int:
        return POLLIN if self.pending else 0

    def collect(self, limit: int | None) -> list[tuple[int, int]]:
        found = []
        for interest in list(self.pending)[:limit]:
            found.append((interest.descriptor, interest.file.ready & interest.mask))
            del self.pending[interest]
            if interest.mask & EPOLLONESHOT:
                interest.mask = 0
            elif not interest.mask & EPOLLET:
                self.pending[interest] = None
        self.update()
        return found

    def close(self) -> None:
        for interest in list(self.interests.values()):
            interest.remove()


class Epoll:
    """Replaces `select.epoll`."""

    def __init__(self, sizehint: int = -1, flags: int = 0) -> None:  # noqa: ARG002  # Linux ignores them too
        self._list = InterestList()
        self._descriptor, self.closed = allocate(self._list), False

    def fileno(self) -> int:
        self._require_open()
        return self._descriptor

    def register(self, fd: Any, eventmask: int = DEFAULT_EVENTS) -> None:
        if (key := self._key(fd)) in self._list.interests:
            raise os_error(EEXIST)
        Interest(self._list, *key)
        self.modify(fd, eventmask)

    def modify(self, fd: Any, eventmask: int) -> None:
        interest = self._find(fd)
        interest.mask = eventmask | ALWAYS_REPORTED
        interest.refresh(ALL_EVENTS)

    def unregister(self, fd: Any) -> None:
        self._find(fd).remove()

    def poll(self, timeout: float | None = None, maxevents: int = -1) -> list[tuple[int, int]]:
        self._require_open()
        if maxevents < 1 and maxevents != -1:
            raise ValueError(f"maxevents must be greater than 0, got {maxevents}")
        if wait(self._list.pending.__len__, None if timeout is None or timeout < 0 else timeout):
            return self._list.collect(None if maxevents < 0 else maxevents)
        return []

    def close(self) -> None:
        if not self.closed:
            self.closed = True
            close(self._descriptor)

    __del__ = close

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _require_open(self) -> None:
        if self.closed:
            raise ValueError("I/O operation on closed epoll object")

    def _key(self, source: Any) -> tuple[int, File]:
        self._require_open()
        if (descriptor := descriptor_of(source)) < DESCRIPTOR_MIN:
            raise os_error(EPERM)
        return descriptor, lookup(descriptor)

    def _find(self, source: Any) -> Interest:
        if (interest := self._list.interests.get(self._key(source))) is None:
            raise os_error(ENOENT)
        return interest


def install() -> None:
    patch(select, select=_select, poll=Poll, epoll=Epoll)
    for name in ("kqueue", "devpoll"):
        vars(select).pop(name, None)
    reload(selectors)
