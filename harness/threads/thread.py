"""One thread under control: its turns, what it asks for when it waits, sleeps or starts another one, and where it is stuck."""

from __future__ import annotations

import _thread
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from types import FrameType
from typing import Any, Final, NamedTuple, NoReturn, Protocol

from .locks import REAL_LOCK, SKIPPED, WAITERS, Begin, VisibleLock, launch
from .plan import thread_name
from .points import Place, Point, Points, within
from .tracing import told_of_calls

BETWEEN: Final = 1 << 30
"""The operation of a thread that has not begun any."""

GRACE: Final = 1_000
"""So many points a thread may pass when it has been told to end; one that goes on all the same is told again."""


WAITS_TO_BE_WOKEN: Final = threading.Condition.wait.__code__
"""All that `threading` and `queue` build waits here, as long as it does not wait for a lock."""


class Switcher(Protocol):
    """Who decides which thread runs (see `scheduler.Scheduler`)."""

    points: Points
    is_closed: bool

    def at_point(self, thread: Thread, place: Place | None, *, is_usual: bool) -> None:
        """Another thread may run now."""
        ...

    def leave(self, thread: Thread) -> None:
        """The thread waits, sleeps or has ended."""
        ...

    def adopt(self, function: Callable[[], object]) -> Thread:
        """A thread that the object starts."""
        ...


class Thread:
    """One thread under control.

    Attributes:
        number: from 0, in turn; threads that the object starts are -1, -2, ...
        identity: as `threading` has it.
        operation, step: where it is, as in `plan.Switch`.
        lock: what it waits for, if anything.
        patience_s: how long it would wait; None: for ever.
        is_done: it has come to its end.
        is_away: it waits for something that nobody sees.
    """

    def __init__(self, number: int, scheduler: Switcher, body: Callable[[Thread], None]) -> None:
        self.number, self._scheduler, self._body = number, scheduler, body
        self.identity = self._native = 0
        self.operation, self.step = number if number < 0 else BETWEEN, 0
        self.lock: VisibleLock | None = None
        self.patience_s: float | None = None
        self.is_done = self.is_away = self._is_watched = False
        self._ends: list[VisibleLock] = []
        self._grace = 0
        self._turn, self._end = REAL_LOCK(), REAL_LOCK()
        self._turn.acquire()
        self._end.acquire()

    @property
    def can_run(self) -> bool:
        """Whether it could go on at once."""
        return not (self.is_done or self.is_away or (self.lock is not None and self.lock.locked()))

    def sleeps(self) -> str:
        """The same text as long as it waits for something; "" when it runs, or waits for nothing but a free core.

        A thread that waits for the interpreter's lock, or for a core, will go on; the system counts how often it does.
        """
        if not self._native:  # it has not begun
            return ""
        try:
            status = Path(f"/proc/self/task/{self._native}/status").read_text(encoding="utf-8")
        except OSError:
            return "nobody knows"
        told = dict(line.split(":", 1) for line in status.splitlines() if ":" in line)
        counts = [count.strip() for name, count in told.items() if name.endswith("ctxt_switches")]
        return "" if told["State"].split()[0] == "R" else " ".join(counts)

    def begin(self, operation: int) -> None:
        """It begins an operation; before that, another thread may run."""
        self.operation, self.step = operation, 0
        self._scheduler.at_point(self, None, is_usual=True)

    def __str__(self) -> str:
        return thread_name(self.number)

    # --- what `locks` asks of it

    def place(self, frame: FrameType) -> Place | None:
        """Where that frame is in the code of the object."""
        return self._scheduler.points.innermost(frame)

    def wait_for(self, lock: VisibleLock, timeout_s: float | None) -> bool:
        """Let others run until the lock is free; False when the time is over."""
        self.lock, self.patience_s = lock, timeout_s
        self._scheduler.leave(self)
        is_free = self.lock is not None
        self.lock = None
        return is_free

    def give_up(self) -> None:
        """The time for which it waits is over."""
        SKIPPED[0] += self.patience_s or 0
        self.lock = None

    def sleep(self, duration_s: float) -> None:
        """Let others run, and come back that much later."""
        SKIPPED[0] += duration_s
        self._scheduler.leave(self)

    def start_another(self, function: Callable[[], object], begin: Begin) -> Any:
        """Start a thread of the object, which is under control, too; answers what `begin` does."""
        return self._scheduler.adopt(function).start(begin)

    def held_to_the_end(self) -> VisibleLock:
        """A lock that is free when the thread has ended: others join it by that."""
        lock = VisibleLock()
        lock.ends = str(self)
        self._ends.append(lock)
        return lock

    # --- its turns

    def start(self, begin: Begin = launch) -> Any:
        """Start it; it does nothing before its first turn. Answers what `begin` does."""
        started = begin(self._live)
        self.identity = started if isinstance(started, int) else started.ident
        return started

    def wake(self) -> None:
        """It is its turn, or the run is over."""
        if self._turn.locked():
            self._turn.release()

    def await_turn(self) -> None:
        """Wait until it is its turn."""
        self._turn.acquire()
        if self._scheduler.is_closed:
            self.end()

    def end(self) -> NoReturn:
        """The run is over: leave whatever it does, and clean up undisturbed."""
        self._grace = GRACE
        raise SystemExit

    def join(self, timeout_s: float) -> bool:
        """Wait until it has ended, but not for ever; whether it has."""
        has_ended = self._end.acquire(timeout=timeout_s)
        if has_ended:
            self._end.release()
        return has_ended

    def _live(self) -> None:
        identity, self._native = _thread.get_ident(), _thread.get_native_id()
        WAITERS[identity] = self
        try:
            self.await_turn()
            self._body(self)
        except SystemExit:  # the run is over, or it wished to end
            pass
        finally:
            del WAITERS[identity]
            for lock in self._ends:
                if lock.locked():
                    lock.release()
            self.is_done = True
            self._scheduler.leave(self)
            self._end.release()

    @contextmanager
    def watched(self) -> Iterator[None]:
        """Inside of the block it may be switched at any point."""
        self._is_watched = True
        try:
            with told_of_calls(self, self._scheduler.points):
                yield
        finally:
            self._is_watched = False

    def at(self, place: Place, point: Point) -> None:
        """It is about to perform an instruction before which it may be switched."""
        if self._grace:
            self._grace -= 1
        elif self._is_watched:
            self._scheduler.at_point(self, place, is_usual=point.is_usual)


class Stuck(NamedTuple):
    """A thread that cannot go on.

    Attributes:
        words: who it is, where it is, and what it waits for.
        is_locked_out: it waits for a lock that somebody has taken.
        is_unseen: it waits for something that nobody sees, and may wait for ever or not.
    """

    words: str
    is_locked_out: bool = False
    is_unseen: bool = False


def stuck(thread: Thread, frame: FrameType | None, points: Points) -> Stuck:
    """What this thread waits for, which is now in this frame."""
    where = within(points.innermost(frame))
    if thread.is_away:
        return Stuck(f"{thread} waits {where} for what nobody can see", is_unseen=True)
    if thread.lock is None:
        return Stuck(f"{thread} goes round {where}")
    while frame is not None and points.of(frame.f_code) is None:
        if frame.f_code is WAITS_TO_BE_WOKEN:
            return Stuck(f"{thread} waits {where} until somebody wakes it")
        frame = frame.f_back
    return Stuck(f"{thread} waits {where} for {_taken(thread.lock, thread)}", is_locked_out=True)


def _taken(lock: VisibleLock, waiter: Thread) -> str:
    """`a lock that thread 1 took in read at bank.py:17 (with self.lock:)`."""
    if lock.ends:
        return f"{lock.ends} to end"
    if lock.taken is None:
        return "a lock that is taken"
    holder, place = lock.taken
    where = within(place)
    if holder is waiter:
        return f"a lock that it took itself {where}"
    return f"a lock that {holder} took {where}" + (", and never gave back" if holder.is_done else "")
