"""Futexes, sleeps and polling."""

from __future__ import annotations

import os
import struct
from collections.abc import Callable
from errno import EAGAIN, EEXIST, ENOENT, EPERM, ETIMEDOUT
from select import POLLIN, POLLNVAL, POLLOUT

from ..errors import refuse
from ..linux.descriptors import TABLE, Pollable, add, lookup
from ..linux.dispatch import EXECUTABLE, GO, refuse_feature, system_call
from ..linux.process import PROCESS
from ..linux.system import WALL_CLOCKS
from ..link import LINK
from ..network.descriptors import ALL_EVENTS, ALWAYS_REPORTED, allocate, os_error
from ..network.polling import Interest, InterestList
from .tasks import NEVER, TASKS, Wait

FUTEX_WAIT, FUTEX_WAKE, FUTEX_WAIT_BITSET, FUTEX_WAKE_BITSET, FUTEX_REALTIME = 0, 1, 9, 10, 256
EPOLL_ADD, EPOLL_DELETE = 1, 2
YIELD_NS = 20_000


def deadline(address: int, *, is_absolute: object = False, is_wall: object = False) -> int:
    if not address:
        return NEVER
    seconds, nanoseconds = PROCESS.unpack("qq", address)
    origin = (-LINK.wall_offset_ns if is_wall else 0) if is_absolute else TASKS.now_ns
    return min(NEVER, origin + seconds * 10**9 + nanoseconds)


def _after_ms(timeout: int) -> int:
    return NEVER if timeout < 0 else TASKS.now_ns + timeout * 10**6


def _wait(is_ready: Callable[[], object], finish: Callable[[], int], until_ns: int) -> int:
    if is_ready() or until_ns <= TASKS.now_ns:
        return finish()
    raise Wait(is_ready, finish, until_ns)


@system_call("futex", only=EXECUTABLE)
def _futex(address: int, operation: int, value: int, timeout: int) -> int:
    thread, kind, value = TASKS.current, operation & 127, value & 0xFFFFFFFF
    group = thread.group if operation & 128 else None
    if kind in {FUTEX_WAKE, FUTEX_WAKE_BITSET}:
        return TASKS.wake(address, value, group)
    if kind not in {FUTEX_WAIT, FUTEX_WAIT_BITSET}:
        refuse(f"futex operation {kind}", "use `upheld live`")
    if PROCESS.unpack("I", address)[0] != value:
        return -EAGAIN
    thread.futex = group, address
    until_ns = deadline(timeout, is_absolute=kind, is_wall=operation & FUTEX_REALTIME)
    raise Wait(lambda: not thread.futex, lambda: -ETIMEDOUT if thread.futex else 0, until_ns)


@system_call("clock_nanosleep", only=EXECUTABLE)
def _sleep(clock: int, flags: int, address: int) -> None:
    raise Wait(bool, int, deadline(address, is_absolute=flags & 1, is_wall=clock in WALL_CLOCKS))


@system_call("sched_yield", only=EXECUTABLE)
def _yield() -> None:
    raise Wait(bool, int, TASKS.now_ns + YIELD_NS)


for name, handler in dict(
    nanosleep=lambda address: _sleep(1, 0, address),
).items():
    system_call(name, only=EXECUTABLE)(handler)
