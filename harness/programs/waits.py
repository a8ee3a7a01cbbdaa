"""Reads from Linux's /proc whether all threads of a process tree are blocked, and whether any wait has a timeout."""
# ruff: noqa: PTH115, PTH208  # this runs for every message, and pathlib would be slower than the system calls

from __future__ import annotations

import os
import platform
import struct
from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

CALLS: Final[dict[str, dict[str, tuple[int, ...]]]] = {
    "read": {"x86_64": (0, 19), "aarch64": (63, 65)},
    "child or signal": {"x86_64": (34, 61, 130, 247), "aarch64": (95, 133, 260)},
    "poll": {"x86_64": (7,)},
    "ppoll": {"x86_64": (271,), "aarch64": (73,)},
    "select": {"x86_64": (23, 270), "aarch64": (72,)},
    "epoll": {"x86_64": (232, 281), "aarch64": (22,)},
    "epoll2": {"x86_64": (441,), "aarch64": (441,)},
    "futex": {"x86_64": (202,), "aarch64": (98,)},
    "nanosleep": {"x86_64": (35,), "aarch64": (101,)},
    "clock_nanosleep": {"x86_64": (230,), "aarch64": (115,)},
}
"""The blocking system calls, with their numbers on each architecture."""

NUMBERS: Final = {number: call for call, by_cpu in CALLS.items() for number in by_cpu.get(platform.machine(), ())}

MILLISECONDS_AT: Final = {"poll": 2, "epoll": 3}
TIME_AT: Final = {"ppoll": 2, "select": 4, "epoll2": 3, "futex": 3, "nanosleep": 0, "clock_nanosleep": 2}
"""The index of each call's timeout argument: a number of milliseconds, or the address of a time struct."""

NAP_S: Final = 0.01
IDLE_S: Final = 60.0
"""Go's runtime sleeps for at most `NAP_S` while it has work, and for `IDLE_S` when it has no timer."""


class Wait(NamedTuple):
    """A blocked thread. Two samples are equal only if the thread has not run in between."""

    thread: str
    switches: bytes
    is_timed: bool
    children: tuple[int, ...] = ()


def can_inspect(pid: int) -> bool:
    """Return whether the kernel exposes this process's system calls."""
    try:
        _read(f"/proc/{pid}/task/{pid}/children")
        return bool(NUMBERS and _read(f"/proc/{pid}/syscall"))
    except OSError:
        return False


def waits_of(pid: int, before: Sequence[Wait] = ()) -> list[Wait] | None:
    """Return the wait of each thread, or None if a thread is running, starting or exiting.

    A thread that has not run since `before` is not queried again.
    """
    cache = {(wait.thread, wait.switches): wait for wait in before}
    waits, processes = [], [pid]
    try:
        while processes:
            tasks = f"/proc/{processes.pop()}/task"
            for name in os.listdir(tasks):
                wait = _wait_of(f"{tasks}/{name}", cache)
                if wait is None:
                    return None
                waits.append(wait)
                processes += wait.children
    except OSError, struct.error:
        return None
    return waits


def has_timer_file(pid: int) -> bool:
    """Return whether the process has a timerfd, on which a timed wait looks like a wait for input."""
    try:
        return any(
            "[timerfd]" in os.readlink(f"/proc/{pid}/fd/{fd}") for fd in os.listdir(f"/proc/{pid}/fd") if int(fd) > 2
        )
    except OSError:
        return False


def may_have_had_threads(pid: int) -> bool:
    """Return False if the process is known to have no child, and never to have had a second thread.

    Every thread causes a page fault on its stack. The count of the process includes the threads that have ended.
    """
    main_thread = f"/proc/{pid}/task/{pid}"
    try:
        total, own = (
            int(_read(f"{path}/stat").rpartition(b")")[2].split()[7]) for path in (f"/proc/{pid}", main_thread)
        )
        return not 0 < own == total or bool(_read(f"{main_thread}/children"))
    except OSError, IndexError:
        return True


def _wait_of(thread: str, cache: Mapping[tuple[str, bytes], Wait]) -> Wait | None:
    status = _read(f"{thread}/status")
    if b"\nState:\tS" not in status:
        return Wait(thread, b"", is_timed=False) if b"\nState:\tZ" in status else None
    switches = status[status.find(b"voluntary_ctxt_switches") :]
    if (thread, switches) in cache:
        return cache[thread, switches]
    number, *arguments = _read(f"{thread}/syscall").split()
    call = NUMBERS.get(int(number)) if number.isdigit() else None
    if call is None:
        return None
    is_timed = call in MILLISECONDS_AT and not int(arguments[MILLISECONDS_AT[call]], 16) & 1 << 31
    if call in TIME_AT and (address := int(arguments[TIME_AT[call]], 16)):
        tv_sec, tv_nsec = struct.unpack("qq", _read(f"{thread}/mem", 16, address))
        seconds = tv_sec + tv_nsec / 1e9
        if call in {"nanosleep", "futex"} and seconds <= NAP_S:
            return None
        is_timed = (call, seconds) != ("futex", IDLE_S)
    return Wait(thread, switches, is_timed, tuple(map(int, _read(f"{thread}/children").split())))


def _read(path: str, size: int = 8192, at: int = 0) -> bytes:
    fd = os.open(path, os.O_RDONLY)
    try:
        return os.pread(fd, size, at)
    finally:
        os.close(fd)
