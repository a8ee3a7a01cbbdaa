"""Waits with a deadline or a temporary signal mask. Only the main loop of executables heeds these.

A handler that cannot finish raises one of three things, which differ in what a signal handler does to the call:

- `Blocked(is_ready)`: it fails with EINTR, or is repeated under SA_RESTART, like `read`.
- `Blocked(is_ready, resume)`: it finishes first, like `fsync`.
- `Wait`: it fails with EINTR, like `poll`, or returns the result of `on_signal`.

`is_ready` is also called while other processes run, so it must use neither the server's memory nor its descriptors.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from errno import EINTR, EINVAL
from functools import partial
from typing import Final, TypeVar

from ..core.link import LINK
from ..network.descriptors import os_error
from .process import PROCESS, Blocked, Resume

T = TypeVar("T", bound=int | None)

NEVER: Final = 1 << 62
SECOND_NS: Final = 10**9
MILLISECOND_NS: Final = 10**6
MICROSECOND_NS: Final = 10**3
TIMESPEC_BYTES: Final = 16
TIMEVAL_BYTES: Final = 16


@dataclass
class Clock:
    """The time of an executable, without the uptime. Each reading advances it, so it may be ahead of `LINK.now_ns`."""

    now_ns: int = 0


CLOCK: Final = Clock()


def never_ready() -> bool:
    """Return False, for a wait that no event ends."""
    return False


class Wait(Blocked):
    """A call waits until `is_ready()` or the time `until_ns`. It then returns the result of `resume`.

    Attributes:
        mask: The signals that are blocked during the wait, or None to keep the thread's own.
        on_signal: Returns the result if a signal handler interrupts the wait.
    """

    def __init__(
        self,
        is_ready: Callable[[], object],
        resume: Resume | None,
        until_ns: int = NEVER,
        *,
        mask: int | None = None,
        on_signal: Callable[[], int] = lambda: -EINTR,
    ) -> None:
        self.is_ready = is_ready
        self.resume = resume
        self.until_ns = until_ns
        self.mask = mask
        self.on_signal = on_signal


def wait_until(is_ready: Callable[[], object], finish: Callable[[], int], until_ns: int, mask_address: int = 0) -> int:
    """Return `finish()` once `is_ready()` or at the deadline. `mask_address` is null or points to a `sigset_t`."""
    if is_ready() or (until_ns <= CLOCK.now_ns and not mask_address):
        return finish()
    mask = PROCESS.unpack("Q", mask_address)[0] if mask_address else None
    raise Wait(is_ready, finish, until_ns, mask=mask)


def follow_with(action: Callable[[int], object], call: Callable[[], T]) -> T:
    """Make a call, and pass its result to `action` once it has one, which may be after several waits."""
    try:
        result = call()
    except Blocked as blocked:
        if blocked.resume:
            blocked.resume = partial(follow_with, action, blocked.resume)
        if isinstance(blocked, Wait):
            blocked.on_signal = partial(follow_with, action, blocked.on_signal)
        raise
    if result is not None:
        action(result)
    return result


def read_duration(address: int, unit_ns: int = 1) -> int:
    """Return the nanoseconds in a `timespec`, or in a `timeval` if `unit_ns` is 1000."""
    seconds, fraction = PROCESS.unpack("qq", address)
    if seconds < 0 or not 0 <= fraction * unit_ns < SECOND_NS:
        raise os_error(EINVAL)
    return int(seconds * SECOND_NS + fraction * unit_ns)


def deadline_after(duration_ns: int) -> int:
    """Return the time at which a timeout expires. A negative one never does."""
    return NEVER if duration_ns < 0 else min(NEVER, CLOCK.now_ns + duration_ns)


def read_deadline(address: int, *, is_absolute: bool = False, is_wall: bool = False) -> int:
    """Return the monotonic time at which the timeout in a `timespec` expires. A null one never does."""
    if not address:
        return NEVER
    time_ns = read_duration(address)
    if not is_absolute:
        return deadline_after(time_ns)
    offset_ns = LINK.wall_offset_ns if is_wall else LINK.uptime_ns
    return min(NEVER, time_ns - offset_ns)


TIMERS: Final[dict[Callable[[], object], int]] = {}
"""Functions, and the time at which the main loop removes and calls each. The rule for `is_ready` applies to them."""
