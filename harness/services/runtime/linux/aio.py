"""Linux's native asynchronous I/O on files; see io_submit(2).

A request reads or writes at its submission. If it must also sync, it completes when the disk has done so.
"""

from __future__ import annotations

import mmap
import struct
from collections.abc import Callable
from errno import EINVAL, EOPNOTSUPP
from typing import Final, NamedTuple

from ..disk.syncs import RWF_DSYNC, RWF_SYNC
from ..network.descriptors import os_error
from ..network.pipes import EventCounter
from .descriptors import Pollable, lookup
from .dispatch import EXECUTABLE, perform, system_call
from .files import RWF_HIPRI, lookup_file
from .memory_maps import map_memory
from .process import PROCESS, Blocked
from .waits import read_deadline, wait_until

COMMANDS: Final = {0: "pread64", 1: "pwrite64", 2: "fsync", 3: "fdatasync", 7: "preadv", 8: "pwritev"}
"""The system call that does the work of each command."""

IOCB_FLAG_RESFD: Final = 1
RWF_NOWAIT: Final = 8

REQUEST_LAYOUT: Final = "Q4xIH2xiqqq8xIi"
EVENT: Final = struct.Struct("Qqq8x")
RING_HEADER: Final = struct.pack("24xI", 1)
"""It has no magic number, and an incompatible feature. Libraries then ask for events, and do not read the ring."""


class _Request(NamedTuple):
    """The fields of `struct iocb`."""

    data: int
    transfer_flags: int
    command: int
    descriptor: int
    buffer: int
    size: int
    offset: int
    flags: int
    counter: int


CONTEXTS: Final[dict[tuple[int, int], list[bytes]]] = {}
"""The events that have not been collected, by process and context."""

SYNCING: Final[dict[Blocked, Callable[[int], None]]] = {}
"""What each incomplete request waits for, and the function that takes its result."""


def complete_synced_requests() -> None:
    for blocked in list(SYNCING):
        if blocked.is_ready():
            assert blocked.resume, "a call that syncs already knows its result"
            complete = SYNCING.pop(blocked)
            complete(blocked.resume() or 0)


def _events_of(context: int) -> list[bytes]:
    if (PROCESS.id, context) not in CONTEXTS:
        raise os_error(EINVAL)
    return CONTEXTS[PROCESS.id, context]


@system_call("io_setup", only=EXECUTABLE)
def _create_context(capacity: int, address: int) -> None:
    if not capacity or PROCESS.unpack("q", address)[0]:
        raise os_error(EINVAL)
    context = map_memory(0, mmap.PAGESIZE, mmap.PROT_READ | mmap.PROT_WRITE, mmap.MAP_PRIVATE | mmap.MAP_ANON, -1, 0)
    PROCESS.write(context, RING_HEADER)
    PROCESS.pack("q", address, context)
    CONTEXTS[PROCESS.id, context] = []


@system_call("io_destroy", only=EXECUTABLE)
def _destroy_context(context: int) -> None:
    if CONTEXTS.pop((PROCESS.id, context), None) is None:
        raise os_error(EINVAL)
    PROCESS.execute("munmap", context, mmap.PAGESIZE)
    if SYNCING:  # syncs complete in order
        raise Blocked(next(reversed(SYNCING)).is_ready, lambda: 0)


@system_call("io_submit", only=EXECUTABLE)
def _submit(context: int, count: int, addresses: int) -> int:
    events = _events_of(context)
    for submitted, address in enumerate(PROCESS.unpack(f"{count}q", addresses)):
        try:
            _start(address, events)
        except OSError:
            if not submitted:
                raise
            return submitted
    return count


def _start(address: int, events: list[bytes]) -> None:
    request = _Request(*PROCESS.unpack(REQUEST_LAYOUT, address))
    counter = _lookup_counter(request.counter) if request.flags & IOCB_FLAG_RESFD else None

    def complete(result: int) -> None:
        events.append(EVENT.pack(request.data, address, result))
        if counter:
            counter.put(memoryview(struct.pack("Q", 1)))

    try:
        complete(_transfer(request))
    except Blocked as blocked:
        SYNCING[blocked] = complete


def _lookup_counter(number: int) -> EventCounter:
    opened = lookup(number)
    if isinstance(opened, Pollable) and isinstance(opened.file, EventCounter):
        return opened.file
    raise os_error(EINVAL)


def _transfer(request: _Request) -> int:
    """Return the result of a request, or raise `Blocked` if it waits for the disk, or `OSError` if it is invalid."""
    file = lookup_file(request.descriptor)
    if request.command not in COMMANDS:
        raise os_error(EINVAL)
    if request.transfer_flags & ~(RWF_HIPRI | RWF_DSYNC | RWF_SYNC | RWF_NOWAIT):
        raise os_error(EOPNOTSUPP)
    call = COMMANDS[request.command]
    if request.transfer_flags & (RWF_DSYNC | RWF_SYNC):
        synchronous = file.with_sync(request.transfer_flags)
        if call == "pwrite64":
            return synchronous.write(PROCESS.read(request.buffer, request.size), request.offset)
        if call == "pwritev":
            return synchronous.write(PROCESS.gather(PROCESS.read_vectors(request.buffer, request.size)), request.offset)
    result = perform(call, (request.descriptor, request.buffer, request.size, request.offset))
    if result < 0:
        raise os_error(-result)
    return result


@system_call("io_getevents", only=EXECUTABLE)
def _collect(context: int, count_min: int, count_max: int, address: int, timeout: int) -> int:
    events = _events_of(context)
    if not 0 <= count_min <= count_max:
        raise os_error(EINVAL)

    key = PROCESS.id, context

    def is_ready() -> bool:
        return len(events) >= count_min or key not in CONTEXTS

    def take() -> int:
        if key not in CONTEXTS and not events:  # another thread has destroyed it
            raise os_error(EINVAL)
        taken = events[:count_max]
        PROCESS.write(address, b"".join(taken))
        del events[:count_max]
        return len(taken)

    return wait_until(is_ready, take, read_deadline(timeout))


@system_call("io_cancel", only=EXECUTABLE)
def _cancel() -> None:
    """Fail as Linux does for any request on a file."""
    raise os_error(EINVAL)
