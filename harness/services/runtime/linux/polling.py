"""`poll`, `select` and `epoll`, for executables. Go's hosting runtime watches descriptors without them."""

from __future__ import annotations

import os
import struct
from collections.abc import Callable
from errno import EEXIST, EINVAL, ENOENT, EPERM
from select import POLLIN, POLLNVAL, POLLOUT, POLLRDNORM, POLLWRNORM
from typing import Final

from ..network.descriptors import ALL_EVENTS, ALWAYS_REPORTED, allocate, os_error
from ..network.polling import SELECT_EVENTS, Interest, InterestList
from .descriptors import DESCRIPTORS_MAX, TABLE, OpenFile, Pollable, add, lookup
from .dispatch import EXECUTABLE, check_flags, system_call
from .process import PROCESS
from .waits import (
    CLOCK,
    MICROSECOND_NS,
    MILLISECOND_NS,
    NEVER,
    SECOND_NS,
    deadline_after,
    follow_with,
    read_duration,
    wait_until,
)

EPOLL_CTL_ADD: Final = 1
EPOLL_CTL_DEL: Final = 2
EPOLL_CTL_MOD: Final = 3
EPOLL_EVENT: Final = struct.Struct("=IQ")
POLL_ENTRY: Final = struct.Struct("iHH")
FD_SETSIZE: Final = 1024


def _add_synonyms(events: int) -> int:
    if events & (POLLIN | POLLRDNORM):
        events |= POLLIN | POLLRDNORM
    if events & (POLLOUT | POLLWRNORM):
        events |= POLLOUT | POLLWRNORM
    return events


def _find_events(file: OpenFile | None, mask: int) -> int:
    if file is None:
        return POLLNVAL
    ready = file.file.ready if isinstance(file, Pollable) else POLLIN | POLLOUT
    return _add_synonyms(ready) & mask


def _count_down(timeout_address: int, unit_ns: int, wait: Callable[[int], int]) -> int:
    """Call `wait` with the deadline of a timeout, and then replace the timeout with the time that is left."""
    if not timeout_address:
        return wait(NEVER)
    until_ns = deadline_after(read_duration(timeout_address, unit_ns))

    def write_remainder(_: int) -> None:
        seconds, nanoseconds = divmod(max(0, until_ns - CLOCK.now_ns), SECOND_NS)
        PROCESS.pack("qq", timeout_address, seconds, nanoseconds // unit_ns)

    return follow_with(write_remainder, lambda: wait(until_ns))


@system_call("poll", only=EXECUTABLE)
def _poll(address: int, count: int, timeout_ms: int) -> int:
    return _wait_for_entries(address, count, deadline_after(timeout_ms * MILLISECOND_NS), 0)


@system_call("ppoll", only=EXECUTABLE)
def _poll_with_mask(address: int, count: int, timeout: int, signals: int) -> int:
    return _count_down(timeout, 1, lambda until_ns: _wait_for_entries(address, count, until_ns, signals))


def _wait_for_entries(address: int, count: int, until_ns: int, signals: int) -> int:
    if count > DESCRIPTORS_MAX:
        raise os_error(EINVAL)
    entries = list(POLL_ENTRY.iter_unpack(PROCESS.read(address, count * POLL_ENTRY.size)))
    watched = [(TABLE.get(number), mask | ALWAYS_REPORTED) for number, mask, _ in entries if number >= 0]

    def finish() -> int:
        results = bytearray()
        found = 0
        for number, mask, _ in entries:
            events = _find_events(TABLE.get(number), mask | ALWAYS_REPORTED) if number >= 0 else 0
            results += POLL_ENTRY.pack(number, mask, events)
            found += bool(events)
        PROCESS.write(address, bytes(results))
        return found

    # Linux also clears the events of the last call if a signal interrupts this one.
    return finish() or wait_until(lambda: any(_find_events(*each) for each in watched), finish, until_ns, signals)


@system_call("select", only=EXECUTABLE)
def _select(count: int, readers: int, writers: int, others: int, timeout: int) -> int:
    sets = (readers, writers, others)
    return _count_down(timeout, MICROSECOND_NS, lambda until_ns: _wait_for_sets(count, sets, until_ns, 0))


@system_call("pselect6", only=EXECUTABLE)
def _select_with_mask(count: int, readers: int, writers: int, others: int, timeout: int, mask_and_size: int) -> int:
    sets = (readers, writers, others)
    signals = PROCESS.unpack("P", mask_and_size)[0] if mask_and_size else 0
    return _count_down(timeout, 1, lambda until_ns: _wait_for_sets(count, sets, until_ns, signals))


def _wait_for_sets(count: int, addresses: tuple[int, ...], until_ns: int, signals: int) -> int:
    if count < 0:
        raise os_error(EINVAL)
    # Some programs pass the limit on descriptors. Linux reads no further than its table reaches.
    count = min(count, max(FD_SETSIZE, max(TABLE, default=0) + 1))
    size = (count + 63) // 64 * 8  # whole words
    sets = []
    for address, mask in zip(addresses, SELECT_EVENTS, strict=True):
        if address:
            bits = int.from_bytes(PROCESS.read(address, size), "little")
            numbers = [number for number in range(min(count, bits.bit_length())) if bits >> number & 1]
            sets.append((address, mask, {number: lookup(number) for number in numbers}))

    def is_ready() -> bool:
        return any(_find_events(file, mask) for _, mask, files in sets for file in files.values())

    def finish() -> int:
        found = 0
        for address, mask, files in sets:
            ready = sum(1 << number for number, file in files.items() if _find_events(file, mask))
            PROCESS.write(address, ready.to_bytes(size, "little"))
            found += ready.bit_count()
        return found

    return wait_until(is_ready, finish, until_ns, signals)


class _Registration(Interest):
    """An interest, with the events that the server asked for and the value that it gets back with them."""

    requested = 0
    data = 0


@system_call("epoll_create1", only=EXECUTABLE)
def _create_epoll(flags: int) -> int:
    check_flags(flags, os.O_CLOEXEC)
    return add(Pollable(allocate(InterestList()), flags))


@system_call("epoll_create", only=EXECUTABLE)
def _create_epoll_of_size(size: int) -> int:
    if size <= 0:
        raise os_error(EINVAL)
    return _create_epoll(0)


def _lookup_epoll(number: int) -> InterestList:
    opened = lookup(number)
    if not isinstance(opened, Pollable) or not isinstance(opened.file, InterestList):
        raise os_error(EINVAL)
    return opened.file


@system_call("epoll_ctl", only=EXECUTABLE)
def _control_epoll(number: int, operation: int, target: int, address: int) -> None:
    """Change an interest. EPOLLEXCLUSIVE needs no handling, since it allows several waiters to wake."""
    owner = _lookup_epoll(number)
    opened = lookup(target)
    if not isinstance(opened, Pollable):
        raise os_error(EPERM)
    if opened.file is owner or operation not in {EPOLL_CTL_ADD, EPOLL_CTL_DEL, EPOLL_CTL_MOD}:
        raise os_error(EINVAL)
    interest = owner.interests.get((target, opened.file))
    if operation == EPOLL_CTL_ADD:
        if interest:
            raise os_error(EEXIST)
        interest = _Registration(owner, target, opened.file)
    if not isinstance(interest, _Registration):
        raise os_error(ENOENT)
    if operation == EPOLL_CTL_DEL:
        interest.remove()
        return
    events, interest.data = PROCESS.unpack(EPOLL_EVENT.format, address)
    interest.requested = events | ALWAYS_REPORTED
    interest.mask = _add_synonyms(interest.requested)
    interest.refresh(ALL_EVENTS)


@system_call("epoll_wait", "epoll_pwait", only=EXECUTABLE)
def _wait_for_epoll(number: int, address: int, limit: int, timeout_ms: int, signals: int = 0) -> int:
    owner = _lookup_epoll(number)
    if limit <= 0:
        raise os_error(EINVAL)

    def finish() -> int:
        interests = list(owner.pending)[:limit]
        results = []
        for interest, (_, events) in zip(interests, owner.collect(limit), strict=True):
            assert isinstance(interest, _Registration)
            results.append(EPOLL_EVENT.pack(_add_synonyms(events) & interest.requested, interest.data))
        if results:
            PROCESS.write(address, b"".join(results))
        return len(results)

    return wait_until(owner.pending.__len__, finish, deadline_after(timeout_ms * MILLISECOND_NS), signals)
