"""A controlled thread: its turns, its waits and sleeps, and the description of where it is stuck."""

from __future__ import annotations

import _thread
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from types import FrameType
from typing import Any, Final, NamedTuple, NoReturn, Protocol

from ..plan import thread_name
from .locks import REAL_LOCK, SKIPPED_S, WAITERS, Begin, VisibleLock, launch
from .points import Place, Point, Points, format_place
from .tracing import trace_thread

NO_OPERATION: Final = 1 << 30
"""The operation number of a thread that has not started an operation."""

EXIT_STEPS_MAX: Final = 1_000
"""The number of switch points that a thread may pass while exiting. After that, SystemExit is raised again."""


CONDITION_WAIT_CODE: Final = threading.Condition.wait.__code__
"""The code in which all primitives of `threading` and `queue` wait, other than for a lock."""


class Switcher(Protocol):
    """The scheduler, as seen by a thread (see `scheduler.Scheduler`)."""

    points: Points
    is_closed: bool

    def at_point(self, thread: Thread, place: Place | None, *, is_possible_with_gil: bool) -> None:
        """Offer to switch to another thread."""
        ...

    def leave(self, thread: Thread) -> None:
        """Run another thread, because `thread` waits, sleeps or has finished."""
        ...

    def adopt(self, function: Callable[[], object]) -> Thread:
        """Create a controlled thread for a function that the object starts."""
        ...


class Thread:
    """A thread that runs under the scheduler's control.

    Attributes:
        number: 0, 1, ... for client threads, and -1, -2, ... for threads that the object starts.
        identity: The identifier used by `threading`.
        operation, step: The current position, as in `plan.Switch`.
        lock: The lock that it is waiting for, if any.
        timeout_s: The timeout of that wait, or None.
        is_done: Whether it has finished.
        is_blocked_externally: Whether it is blocked outside the scheduler's control.
    """

    def __init__(self, number: int, scheduler: Switcher, body: Callable[[Thread], None]) -> None:
        self.number, self._scheduler, self._body = number, scheduler, body
        self.identity = self._native = 0
        self.operation, self.step = number if number < 0 else NO_OPERATION, 0
        self.lock: VisibleLock | None = None
        self.timeout_s: float | None = None
        self.is_done = self.is_blocked_externally = self._is_watched = False
        self._join_locks: list[VisibleLock] = []
        self._exit_steps_left = 0
        self._turn, self._end = REAL_LOCK(), REAL_LOCK()
        self._turn.acquire()
        self._end.acquire()

    @property
    def can_run(self) -> bool:
        return not (self.is_done or self.is_blocked_externally or (self.lock is not None and self.lock.locked()))

    def blocked_token(self) -> str:
        """Return a token that stays the same while the thread is blocked, or "" if it is runnable.

        The token is the kernel's count of context switches, which keeps changing while a thread only waits for the GIL.
        """
        if not self._native:  # not started yet
            return ""
        try:
            status = Path(f"/proc/self/task/{self._native}/status").read_text(encoding="utf-8")
        except OSError:
            return "unknown"
        fields = dict(line.split(":", 1) for line in status.splitlines() if ":" in line)
        counts = [count.strip() for name, count in fields.items() if name.endswith("ctxt_switches")]
        return "" if fields["State"].split()[0] == "R" else " ".join(counts)

    def begin(self, operation: int) -> None:
        """Start an operation. This is a switch point."""
        self.operation, self.step = operation, 0
        self._scheduler.at_point(self, None, is_possible_with_gil=True)

    def __str__(self) -> str:
        return thread_name(self.number)

    # --- the interface for `locks` (see `locks.Waiter`)

    def place(self, frame: FrameType) -> Place | None:
        return self._scheduler.points.innermost(frame)

    def wait_for(self, lock: VisibleLock, timeout_s: float | None) -> bool:
        self.lock, self.timeout_s = lock, timeout_s
        self._scheduler.leave(self)
        is_free = self.lock is not None
        self.lock = None
        return is_free

    def time_out(self) -> None:
        """Time out the current wait."""
        SKIPPED_S[0] += self.timeout_s or 0
        self.lock = None

    def sleep(self, duration_s: float) -> None:
        SKIPPED_S[0] += duration_s
        self._scheduler.leave(self)

    def start_another(self, function: Callable[[], object], begin: Begin) -> Any:
        return self._scheduler.adopt(function).start(begin)

    def held_to_the_end(self) -> VisibleLock:
        lock = VisibleLock()
        lock.ends = str(self)
        self._join_locks.append(lock)
        return lock

    # --- scheduling

    def start(self, begin: Begin = launch) -> Any:
        """Start the thread, which waits for its first turn. Return the result of `begin`."""
        started = begin(self._run)
        self.identity = started if isinstance(started, int) else started.ident
        return started

    def wake(self) -> None:
        """Wake the thread, because it is its turn or the run is over."""
        if self._turn.locked():
            self._turn.release()

    def await_turn(self) -> None:
        self._turn.acquire()
        if self._scheduler.is_closed:
            self.end()

    def end(self) -> NoReturn:
        """Exit the thread because the run is over. Its cleanup code runs without being switched."""
        self._exit_steps_left = EXIT_STEPS_MAX
        raise SystemExit

    def join(self, timeout_s: float) -> bool:
        """Wait for the thread to finish, and return whether it did within the timeout."""
        has_ended = self._end.acquire(timeout=timeout_s)
        if has_ended:
            self._end.release()
        return has_ended

    def _run(self) -> None:
        identity, self._native = _thread.get_ident(), _thread.get_native_id()
        WAITERS[identity] = self
        try:
            self.await_turn()
            self._body(self)
        except SystemExit:  # the run is over, or the thread exited
            pass
        finally:
            del WAITERS[identity]
            for lock in self._join_locks:
                if lock.locked():
                    lock.release()
            self.is_done = True
            self._scheduler.leave(self)
            self._end.release()

    @contextmanager
    def watched(self) -> Iterator[None]:
        """Enable switch points for the duration of the block."""
        self._is_watched = True
        try:
            with trace_thread(self, self._scheduler.points):
                yield
        finally:
            self._is_watched = False

    def at(self, place: Place, point: Point) -> None:
        if self._exit_steps_left:
            self._exit_steps_left -= 1
        elif self._is_watched:
            self._scheduler.at_point(self, place, is_possible_with_gil=point.is_possible_with_gil)


class Stuck(NamedTuple):
    """A thread that cannot continue.

    Attributes:
        description: The thread, its location, and what it waits for.
        is_locked_out: Whether it waits for a held lock.
        is_blocked_externally: Whether it is blocked outside the scheduler's control, so it might still continue.
    """

    description: str
    is_locked_out: bool = False
    is_blocked_externally: bool = False


def describe_stuck(thread: Thread, frame: FrameType | None, points: Points) -> Stuck:
    """Describe what the thread, currently in `frame`, is waiting for."""
    where = format_place(points.innermost(frame))
    if thread.is_blocked_externally:
        return Stuck(
            f"{thread} waits {where} for something outside the scheduler's control", is_blocked_externally=True
        )
    if thread.lock is None:
        return Stuck(f"{thread} loops {where}")
    while frame is not None and points.of(frame.f_code) is None:
        if frame.f_code is CONDITION_WAIT_CODE:
            return Stuck(f"{thread} waits {where} to be notified")
        frame = frame.f_back
    return Stuck(f"{thread} waits {where} for {_describe_lock(thread.lock, thread)}", is_locked_out=True)


def _describe_lock(lock: VisibleLock, waiter: Thread) -> str:
    """Describe a lock, as in `a lock that thread 1 took in read at bank.py:17 (with self.lock:)`."""
    if lock.ends:
        return f"{lock.ends} to end"
    if lock.taken is None:
        return "a lock that is taken"
    holder, place = lock.taken
    where = format_place(place)
    if holder is waiter:
        return f"a lock that it took itself {where}"
    return f"a lock that {holder} took {where}" + (", and never released" if holder.is_done else "")
