"""Locks that report waits to the scheduler, and the registry of controlled threads.

Conditions, events, semaphores and queues in `threading` and `queue` are built on locks, so they are covered too.
"""

from __future__ import annotations

import _thread
import sys
from collections.abc import Callable
from types import FrameType
from typing import Any, Final, Protocol, TypeAlias

from .clock import Clock
from .long_loops import LoopSampler
from .points import Place, Point

REAL_LOCK: Final = _thread.allocate_lock
REAL_START: Final = _thread.start_new_thread


Begin: TypeAlias = Callable[[Callable[[], None]], Any]
"""Starts a thread that runs the given function, and returns its identifier or handle."""


class Waiter(Protocol):
    """A controlled thread, as seen by the replacements of locks, clocks and event loops.

    Attributes:
        is_done: Whether the thread has finished.
        has_exited: Whether it will never run again.
        is_watched: Whether its switch points are enabled.
        loops: Selects its switch points in long loops, or None if it has all of them.
        clock: The clock of its run.
    """

    is_done: bool
    has_exited: bool
    is_watched: bool
    loops: LoopSampler | None
    clock: Clock

    def at_lock(self, *, is_acquired: bool) -> None:
        """Note that the thread has just acquired or released a lock."""
        ...

    def note_assertion(self, error: AssertionError) -> None:
        """Record a failed assertion, which the code may still catch."""

    def report(self, source: str, error: BaseException) -> None:
        """Record an exception that no operation received. `source` is `thread`, `task` or `callback`."""
        ...

    def poll_external(self, duration_s: float, *, has_timeout: bool) -> None:
        """Note that the thread waits for a file descriptor in real time, and whether a timer could end that wait."""
        ...

    def await_exit(self, identity: int | None, timeout_s: float | None) -> bool:
        """Wait for another thread if it is controlled. Return False on timeout."""
        ...

    def at(self, place: Place, point: Point, weight: int = 1) -> None:
        """Handle a switch point that the thread is about to execute, and that stands for `weight` visits."""
        ...

    def place(self, frame: FrameType) -> Place | None:
        """Return the innermost location of `frame` in the object's code."""
        ...

    def wait_for(self, lock: VisibleLock, timeout_s: float | None) -> bool:
        """Run other threads until the lock is free. Return False on timeout."""
        ...

    def sleep(self, duration_s: float) -> None:
        """Run other threads for `duration_s` of virtual time."""
        ...

    def start_another(self, function: Callable[[], object], begin: Begin) -> Any:
        """Start another controlled thread, and return the result of `begin`."""
        ...

    def held_to_the_end(self) -> VisibleLock:
        """Return a lock that is released when the thread finishes."""
        ...


WAITERS: Final[dict[int, Waiter]] = {}
"""The controlled threads, by identifier. For all other threads, locks and time behave normally."""


class VisibleLock:
    """A replacement for `threading.Lock` that reports waits to the scheduler.

    Attributes:
        taken: The controlled thread that holds it, and where.
        ends: For a lock used by `join`, the name of the thread that releases it on finishing.
    """

    def __init__(self) -> None:
        self.taken: tuple[Waiter, Place | None] | None = None
        self.ends = ""
        self._lock = REAL_LOCK()
        self.locked = self._lock.locked

    def acquire(self, blocking: bool = True, timeout: float = -1) -> bool:  # noqa: FBT001, FBT002  # the signature of `threading.Lock`
        waiter = WAITERS.get(_thread.get_ident())
        if waiter is None:
            if self.taken is not None and self.taken[0].has_exited:
                self.reset(is_taken=False)  # a finalizer must not wait for a run that is over
            return self._lock.acquire(blocking, timeout)
        while not self._lock.acquire(blocking=False):
            if not blocking or not waiter.wait_for(self, None if timeout < 0 else timeout):
                return False
        self.taken = waiter, waiter.place(sys._getframe())  # noqa: SLF001  # the only fast way to get the current frame
        waiter.at_lock(is_acquired=True)
        return True

    def release(self) -> None:
        self.taken = None
        self._lock.release()
        if waiter := WAITERS.get(_thread.get_ident()):
            waiter.at_lock(is_acquired=False)

    def reset(self, *, is_taken: bool) -> None:
        """Force the lock into the given state, regardless of its holder."""
        if is_taken:
            self._lock.acquire(blocking=False)
        elif self.locked():
            self.release()
        self.taken = None

    def __enter__(self) -> bool:
        return self.acquire()

    def __exit__(self, *_failure: object) -> None:
        self.release()

    def _at_fork_reinit(self) -> None:
        self.__init__()  # type: ignore[misc]  # `threading` expects a fresh lock after a fork


def launch(body: Callable[[], None]) -> int:
    return REAL_START(body, ())
