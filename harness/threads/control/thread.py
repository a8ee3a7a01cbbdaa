"""A controlled thread: its turns, its waits and its sleeps."""

from __future__ import annotations

import _thread
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from types import FrameType
from typing import Any, Final, NoReturn, Protocol

from ....platforms.thread_states import blocked_token
from .clock import Clock
from .locks import REAL_LOCK, WAITERS, Begin, VisibleLock, launch
from .log import RunLog
from .long_loops import LoopSampler
from .points import Place, Point, Points, is_generated_for_us

NO_OPERATION: Final = 1 << 30
"""The operation number of a thread that has not started an operation."""

EXIT_STEPS_MAX: Final = 1_000
"""The number of switch points that a thread may pass while exiting. After that, SystemExit is raised again."""

EXITS_MAX: Final = 20
"""The number of times that a thread may catch SystemExit. After that, it is left blocked."""


class Switcher(Protocol):
    """The scheduler, as seen by a thread (see `scheduler.Scheduler`)."""

    points: Points
    clock: Clock
    log: RunLog
    is_closed: bool
    loop_phase: int | None

    def at_point(self, thread: Thread, place: Place | None, point: Point | None, weight: int = 1) -> None: ...

    def wait(self, thread: Thread, lock: VisibleLock | None, timeout_s: float | None) -> None: ...

    def leave(self, thread: Thread) -> None: ...

    def adopt(self, function: Callable[[], object]) -> Thread: ...

    def poll_external(self, duration_s: float, *, has_timeout: bool) -> None: ...


class Thread:
    """A thread that runs under the scheduler's control.

    A client thread lives until the run is closed, and can be given one body after another. So it keeps its thread-local
    state and reentrant locks, and no other thread gets its identifier.

    Attributes:
        number: 0, 1, ... for client threads, and -1, -2, ... for threads that the object starts.
        name: Its name in explanations. The thread of the event loop takes the name of the running task.
        identity: The identifier used by `threading`.
        operation, step: The current position, as in `plan.Switch`.
        lock: The lock that it is waiting for, if any.
        deadline_us: The time at which its wait or sleep ends, or None.
        is_done: Whether it has finished its body.
        is_blocked_externally: Whether it is blocked outside the scheduler's control.
        is_first_sleep: Whether it sleeps, and has not slept at this place in its operation before. It may then continue
            before a preempted thread does. In a loop, it may be waiting for that thread.
        point_kind: The `Choice.kind` of its next switch point, which depends on its last lock operation before that.
    """

    def __init__(self, number: int, name: str, scheduler: Switcher) -> None:
        self.number, self.name, self._scheduler, self.clock = number, name, scheduler, scheduler.clock
        self.identity = self._native = 0
        self.operation, self.step = number if number < 0 else NO_OPERATION, 0
        self.lock: VisibleLock | None = None
        self.deadline_us: int | None = None
        self.is_done = True
        self.has_exited = self.is_blocked_externally = self.is_watched = self.is_first_sleep = False
        self.point_kind = "point"
        self.loops: LoopSampler | None = None
        self._sleeps: set[tuple[int, Place | None]] = set()
        self._body: Callable[[Thread], None] = lambda _: None
        self._join_locks: list[VisibleLock] = []
        self._exit_steps_left = self._exits = 0
        self._turn, self._end = REAL_LOCK(), REAL_LOCK()
        self._turn.acquire()
        self._end.acquire()

    def __str__(self) -> str:
        return self.name

    def blocked_token(self) -> str:
        """Return a token that stays the same while the thread is blocked, or "" if it is runnable or not yet started."""
        return blocked_token(self._native) if self._native else ""

    # --- the interface of `locks.Waiter`

    def at(self, place: Place, point: Point, weight: int = 1) -> None:
        if self._exit_steps_left:
            self._exit_steps_left -= 1
        elif self.is_watched and not (place[0].co_filename == "<string>" and is_generated_for_us(sys._getframe(2))):  # noqa: SLF001  # the traced frame
            if point.needs_traced_caller and not self._scheduler.points.has_traced_caller(sys._getframe(2)):  # noqa: SLF001  # as above
                return
            self._scheduler.at_point(self, place, point, weight)

    def at_lock(self, *, is_acquired: bool) -> None:
        self.point_kind = "lock" if is_acquired else "unlock"
        if is_acquired:
            self._scheduler.log.note_lock(self.operation)

    def place(self, frame: FrameType) -> Place | None:
        return self._scheduler.points.innermost(frame)

    def wait_for(self, lock: VisibleLock, timeout_s: float | None) -> bool:
        self._scheduler.wait(self, lock, timeout_s)
        return timeout_s is None or not lock.locked()

    def sleep(self, duration_s: float) -> None:
        if duration_s < 0:
            raise ValueError("sleep length must be non-negative")
        sleep = self.operation, self.place(sys._getframe())  # noqa: SLF001  # the current frame
        self.is_first_sleep = self.number >= 0 and sleep not in self._sleeps
        self._sleeps.add(sleep)
        self._scheduler.wait(self, None, duration_s)

    def start_another(self, function: Callable[[], object], begin: Begin) -> Any:
        if self._scheduler.is_closed:
            self.end()
        return self._scheduler.adopt(function).start(begin)

    def held_to_the_end(self) -> VisibleLock:
        lock = VisibleLock()
        lock.ends = self.name
        self._join_locks.append(lock)
        return lock

    def await_exit(self, identity: int | None, timeout_s: float | None) -> bool:
        other = WAITERS.get(identity or 0)
        if other is None or other is self:
            return True
        lock = other.held_to_the_end()
        lock.reset(is_taken=True)
        return self.wait_for(lock, timeout_s)

    def report(self, source: str, error: BaseException) -> None:
        if not self._scheduler.is_closed:
            self._scheduler.log.errors.append((source, error))

    def note_assertion(self, error: AssertionError) -> None:
        if self.is_watched and not self._scheduler.is_closed:
            self._scheduler.log.assertions.append(error)

    def poll_external(self, duration_s: float, *, has_timeout: bool) -> None:
        self._scheduler.poll_external(duration_s, has_timeout=has_timeout)

    # --- scheduling

    def assign(self, body: Callable[[Thread], None]) -> None:
        """Set the function that the thread runs at its next turn."""
        self._body, self.is_done = body, False

    def start(self, begin: Begin = launch) -> Any:
        """Start the thread, which waits for its first turn. Return the result of `begin`."""
        try:
            started = begin(self._run)
        except RuntimeError:  # it will never take a turn
            self.is_done = self.has_exited = True
            self._end.release()
            raise
        self.identity = started if isinstance(started, int) else started.ident
        return started

    def wake(self) -> None:
        """Wake the thread, because it is its turn or the run is over."""
        if self._turn.locked():
            self._turn.release()

    def await_turn(self) -> None:
        if not self._exits:
            self._turn.acquire()
        if self._scheduler.is_closed:
            self.end()

    def end(self) -> NoReturn:
        """Exit the thread because the run is over. Its cleanup code runs without being switched."""
        self._exit_steps_left, self._exits = EXIT_STEPS_MAX, self._exits + 1
        while self._exits > EXITS_MAX:
            self._turn.acquire()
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
            while self.number >= 0:
                self.is_done = True
                self._scheduler.leave(self)
                self._body(self)
        except SystemExit:  # the run is over, or the thread exited
            pass
        finally:
            del WAITERS[identity]
            for lock in self._join_locks:
                lock.reset(is_taken=False)
            self.is_done = self.has_exited = True
            self._scheduler.leave(self)
            self._end.release()

    @contextmanager
    def watched(self) -> Iterator[None]:
        """Enable switch points for the duration of the block."""
        phase = self._scheduler.loop_phase
        self.loops = None if phase is None else LoopSampler(phase)
        self.is_watched = True
        try:
            yield
        finally:
            self.is_watched = False
