"""Timers that an executable reads through a descriptor (`timerfd`)."""

from __future__ import annotations

import struct
import time
from errno import EINVAL
from select import POLLIN
from typing import Final

from ..core.link import LINK
from ..network.descriptors import File, allocate, os_error
from .descriptors import CREATION_FLAGS, Pollable, add, lookup
from .dispatch import EXECUTABLE, check_flags, system_call
from .process import PROCESS
from .waits import CLOCK, NEVER, SECOND_NS, TIMERS, TIMESPEC_BYTES, read_deadline, read_duration

TFD_TIMER_ABSTIME: Final = 1
COUNT: Final = struct.Struct("Q")


def _now_ns() -> int:
    return max(CLOCK.now_ns, LINK.now_ns)


class _Timer(File):
    """A timer. Expirations are counted when it is read, so one that is never read costs nothing."""

    def __init__(self, *, is_wall: bool) -> None:
        super().__init__()
        self.is_wall = is_wall
        self.interval_ns = 0
        self._first_unread_ns = NEVER

    def events(self) -> int:
        return POLLIN if self._first_unread_ns <= _now_ns() else 0

    def arm(self, time_ns: int) -> None:
        self._first_unread_ns = time_ns
        TIMERS.pop(self.update, None)
        if _now_ns() < time_ns < NEVER:
            TIMERS[self.update] = time_ns
        self.update(self.events())

    def count_expirations(self) -> tuple[int, int]:
        """Return the number of expirations that have not been read, and the time of the next one."""
        late_ns = _now_ns() - self._first_unread_ns
        if late_ns < 0:
            return 0, self._first_unread_ns
        if not self.interval_ns:
            return 1, NEVER
        count = late_ns // self.interval_ns + 1
        return count, self._first_unread_ns + count * self.interval_ns

    def take(self, size: int) -> bytes:
        if size < COUNT.size:
            raise os_error(EINVAL)
        count, next_ns = self.count_expirations()
        self.arm(next_ns)
        return COUNT.pack(count)

    def close(self) -> None:
        TIMERS.pop(self.update, None)


def _lookup_timer(number: int) -> _Timer:
    opened = lookup(number)
    if not isinstance(opened, Pollable) or not isinstance(opened.file, _Timer):
        raise os_error(EINVAL)
    return opened.file


@system_call("timerfd_create", only=EXECUTABLE)
def _create(clock: int, flags: int) -> int:
    check_flags(flags, CREATION_FLAGS)
    if clock not in {time.CLOCK_REALTIME, time.CLOCK_MONOTONIC, time.CLOCK_BOOTTIME}:
        raise os_error(EINVAL)
    return add(Pollable(allocate(_Timer(is_wall=clock == time.CLOCK_REALTIME)), flags))


@system_call("timerfd_gettime", only=EXECUTABLE)
def _get_time(number: int, buffer: int) -> None:
    timer = _lookup_timer(number)
    _, next_ns = timer.count_expirations()
    left_ns = 0 if next_ns == NEVER else next_ns - _now_ns()
    PROCESS.pack("4q", buffer, *divmod(timer.interval_ns, SECOND_NS), *divmod(left_ns, SECOND_NS))


@system_call("timerfd_settime", only=EXECUTABLE)
def _set_time(number: int, flags: int, new: int, old: int) -> None:
    check_flags(flags, TFD_TIMER_ABSTIME)
    timer = _lookup_timer(number)
    interval_ns = read_duration(new)
    value = new + TIMESPEC_BYTES
    time_ns = NEVER
    if read_duration(value):  # zero disarms it
        time_ns = read_deadline(value, is_absolute=bool(flags), is_wall=timer.is_wall)
    _get_time(number, old)
    timer.interval_ns = interval_ns
    timer.arm(time_ns)
