"""Locks that tell the scheduler when a thread waits, time that passes at once, and how code comes to use them.

Whatever `threading` and `queue` build (conditions, events, semaphores, queues) stands on locks, and so on these.
"""

from __future__ import annotations

import _thread
import logging
import queue
import sys
import threading
import time
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import partial
from types import BuiltinMethodType, FrameType, ModuleType
from typing import Any, Final, Protocol, TypeAlias

from .points import Place, Point

REAL_LOCK: Final = _thread.allocate_lock
REAL_START: Final = _thread.start_new_thread
REAL_JOINABLE: Final[Any] = getattr(_thread, "start_joinable_thread", None)
REAL_SENTINEL: Final[Any] = getattr(_thread, "_set_sentinel", None)
REAL_SLEEP: Final = time.sleep
REAL_MONOTONIC: Final = time.monotonic
REAL_TIME: Final = time.time


Begin: TypeAlias = Callable[[Callable[[], None]], Any]
"""Starts a thread that does what it is given; answers its identity or its handle."""


class Waiter(Protocol):
    """A thread under control, as locks and `tracing` know it.

    Attributes:
        is_done: it has come to its end.
    """

    is_done: bool

    def at(self, place: Place, point: Point) -> None:
        """It is about to perform an instruction before which it may be switched."""
        ...

    def place(self, frame: FrameType) -> Place | None:
        """Where that frame is in the code of the object."""
        ...

    def wait_for(self, lock: VisibleLock, timeout_s: float | None) -> bool:
        """Let others run until the lock is free; False when the time is over."""
        ...

    def sleep(self, duration_s: float) -> None:
        """Let others run, and come back that much later."""
        ...

    def start_another(self, function: Callable[[], object], begin: Begin) -> Any:
        """Start a thread that is under control, too; answers what `begin` does."""
        ...

    def held_to_the_end(self) -> VisibleLock:
        """A lock that is free when the thread has ended."""
        ...


WAITERS: Final[dict[int, Waiter]] = {}
"""Threads under control, by their identity; to all others a lock is a lock, and time passes."""

SKIPPED: Final = [0.0]
"""The seconds that threads under control have slept or waited, without anybody having spent them."""


class VisibleLock:
    """`threading.Lock`, with which a thread under control waits where the scheduler sees it.

    Attributes:
        taken: which thread under control took it last, and where.
        ends: the thread that gives it back at its end, if it is for that.
    """

    def __init__(self) -> None:
        self.taken: tuple[Waiter, Place | None] | None = None
        self.ends = ""
        self._lock = REAL_LOCK()
        self.release = self._lock.release
        self.locked = self._lock.locked

    def acquire(self, blocking: bool = True, timeout: float = -1) -> bool:  # noqa: FBT001, FBT002  # as `threading` has it
        """Take the lock; False when it was not to be had in time."""
        waiter = WAITERS.get(_thread.get_ident())
        if waiter is None:
            return self._lock.acquire(blocking, timeout)
        while not self._lock.acquire(blocking=False):
            if not blocking or not waiter.wait_for(self, None if timeout < 0 else timeout):
                return False
        self.taken = waiter, waiter.place(sys._getframe())  # noqa: SLF001  # there is no other way to one's own frame
        return True

    def reset(self, *, is_taken: bool) -> None:
        """Let it be taken, or not, whoever has it."""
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
        self.__init__()  # type: ignore[misc]  # what `threading` asks of a lock after a fork: to be a new one


def sleep(duration_s: float) -> None:
    """`time.sleep`, during which others run."""
    waiter = WAITERS.get(_thread.get_ident())
    if waiter is None:
        REAL_SLEEP(duration_s)
    else:
        waiter.sleep(duration_s)


def monotonic() -> float:
    """`time.monotonic`, with the time that nobody spent."""
    return REAL_MONOTONIC() + SKIPPED[0]


def now() -> float:
    """`time.time`, likewise."""
    return REAL_TIME() + SKIPPED[0]


def start(function: Callable[..., object], arguments: tuple[Any, ...], named: Mapping[str, Any] | None = None) -> Any:
    """`_thread.start_new_thread`, by which a thread under control starts another one."""
    waiter = WAITERS.get(_thread.get_ident())
    if waiter is None:
        return REAL_START(function, arguments, dict(named or {}))
    return waiter.start_another(partial(function, *arguments, **(named or {})), launch)


def launch(body: Callable[[], None]) -> int:
    """Start a thread."""
    return REAL_START(body, ())


def start_joinable(function: Callable[[], object], handle: Any = None, daemon: bool = True) -> Any:  # noqa: FBT001, FBT002  # as `_thread` has it
    """`_thread.start_joinable_thread`, which `threading` uses from 3.13 on."""
    waiter = WAITERS.get(_thread.get_ident())
    real = partial(REAL_JOINABLE, handle=handle, daemon=daemon)
    return real(function) if waiter is None else waiter.start_another(function, real)


def sentinel() -> Any:
    """The lock by which `threading` joins the thread that asks for it."""
    waiter = WAITERS.get(_thread.get_ident())
    return REAL_SENTINEL() if waiter is None else waiter.held_to_the_end()


DISGUISES: Final[Sequence[tuple[Any, Any]]] = (
    (REAL_LOCK, VisibleLock),
    (threading.Lock, VisibleLock),
    (threading.RLock, threading._RLock),  # noqa: SLF001  # the reentrant lock in Python, which stands on a plain one
    (REAL_SLEEP, sleep),
    (REAL_MONOTONIC, monotonic),
    (REAL_TIME, now),
    (REAL_START, start),
    (REAL_JOINABLE, start_joinable),
    (REAL_SENTINEL, sentinel),
    (queue.SimpleQueue, queue._PySimpleQueue),  # type: ignore[attr-defined]  # noqa: SLF001  # likewise in Python
)


NAMED: Final = {id(real): other for real, other in DISGUISES if real is not None}

MADE: Final[Mapping[type, Callable[[], Any]]] = {
    type(REAL_LOCK()): VisibleLock,
    type(threading.RLock()): threading._RLock,  # noqa: SLF001  # as above
    queue.SimpleQueue: queue._PySimpleQueue,  # type: ignore[attr-defined]  # noqa: SLF001  # as above
}
"""What somebody made before, and what makes such a thing here."""

Visible: TypeAlias = Callable[[Any], Any]
"""Answers what threads under control should find in the place of a value; most often the value."""


def visibly() -> Visible:
    """The same thing for the same value, wherever it is found."""
    made: dict[int, tuple[Any, Any]] = {}  # with the value, so that no other one gets its id

    def visible(value: Any) -> Any:
        if type(value) is BuiltinMethodType and type(value.__self__) in MADE:  # a condition holds those of its lock
            owner = visible(value.__self__)
            return value if owner is value.__self__ else getattr(owner, value.__name__)
        if id(value) in NAMED:
            return NAMED[id(value)]
        if type(value) not in MADE or _is_in_use(value):
            return value
        if id(value) not in made:
            made[id(value)] = value, MADE[type(value)]()
        return made[id(value)][1]

    return visible


def _is_in_use(thing: Any) -> bool:
    """Whether a lock is taken, or a queue holds something; who waits for it would wait for ever."""
    return not thing.empty() if isinstance(thing, queue.SimpleQueue) else repr(thing).startswith("<locked")


def _without_ends(hook: Callable[[Any], object], arguments: Any) -> None:
    """Who is told of exceptions in threads, as pytest is, need not know how a run ends."""
    if arguments.exc_type is not SystemExit:
        hook(arguments)


@contextmanager
def disguised(visible: Visible, modules: Iterable[ModuleType]) -> Iterator[None]:
    """Let `threading`, `queue`, `time` and these modules find what is here, under the names that they know."""
    handlers = [vars(handler) for handler in (each() for each in logging._handlerList) if handler]  # type: ignore[attr-defined]  # noqa: SLF001  # they call code of users, with their locks taken
    places = [vars(module) for module in (threading, queue, time, *modules)]
    before: list[tuple[dict[str, Any], str, Any]] = [(vars(threading), "excepthook", threading.excepthook)]
    threading.excepthook = partial(_without_ends, threading.excepthook)
    pools = logging.getLogger("concurrent.futures")
    was_disabled, pools.disabled = pools.disabled, True  # a worker whose run is over would say so
    try:
        for variables in (*places, *handlers):
            for name, value in list(variables.items()):
                other = visible(value)
                if other is not value:
                    before.append((variables, name, value))
                    variables[name] = other
        yield
    finally:
        pools.disabled = was_disabled
        for variables, name, value in before:
            variables[name] = value
