"""Locks that report waits to the scheduler, sleeps that take no real time, and the patching that installs them.

Conditions, events, semaphores and queues in `threading` and `queue` are built on locks, so they are covered too.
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
"""Starts a thread that runs the given function, and returns its identifier or handle."""


class Waiter(Protocol):
    """A controlled thread, as seen by locks and `tracing`.

    Attributes:
        is_done: Whether the thread has finished.
    """

    is_done: bool

    def at(self, place: Place, point: Point) -> None:
        """Handle a switch point that the thread is about to execute."""
        ...

    def place(self, frame: FrameType) -> Place | None:
        """Return the innermost location of `frame` in the object's code."""
        ...

    def wait_for(self, lock: VisibleLock, timeout_s: float | None) -> bool:
        """Run other threads until the lock is free. Return False on timeout."""
        ...

    def sleep(self, duration_s: float) -> None:
        """Run other threads, and advance the virtual time by `duration_s`."""
        ...

    def start_another(self, function: Callable[[], object], begin: Begin) -> Any:
        """Start another controlled thread, and return the result of `begin`."""
        ...

    def held_to_the_end(self) -> VisibleLock:
        """Return a lock that is released when the thread finishes."""
        ...


WAITERS: Final[dict[int, Waiter]] = {}
"""The controlled threads, by identifier. For all other threads, locks and time behave normally."""

SKIPPED_S: Final = [0.0]
"""The total virtual seconds that controlled threads have slept or waited."""


class VisibleLock:
    """A replacement for `threading.Lock` that reports waits to the scheduler.

    Attributes:
        taken: The controlled thread that acquired it last, and where.
        ends: For a lock used by `join`, the name of the thread that releases it on finishing.
    """

    def __init__(self) -> None:
        self.taken: tuple[Waiter, Place | None] | None = None
        self.ends = ""
        self._lock = REAL_LOCK()
        self.release = self._lock.release
        self.locked = self._lock.locked

    def acquire(self, blocking: bool = True, timeout: float = -1) -> bool:  # noqa: FBT001, FBT002  # the signature of `threading.Lock`
        waiter = WAITERS.get(_thread.get_ident())
        if waiter is None:
            return self._lock.acquire(blocking, timeout)
        while not self._lock.acquire(blocking=False):
            if not blocking or not waiter.wait_for(self, None if timeout < 0 else timeout):
                return False
        self.taken = waiter, waiter.place(sys._getframe())  # noqa: SLF001  # the only fast way to get the current frame
        return True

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


def sleep(duration_s: float) -> None:
    """Replace `time.sleep`: other threads run in the meantime."""
    waiter = WAITERS.get(_thread.get_ident())
    if waiter is None:
        REAL_SLEEP(duration_s)
    else:
        waiter.sleep(duration_s)


def monotonic() -> float:
    """Replace `time.monotonic`, adding the skipped time."""
    return REAL_MONOTONIC() + SKIPPED_S[0]


def now() -> float:
    """Replace `time.time`, adding the skipped time."""
    return REAL_TIME() + SKIPPED_S[0]


def start(
    function: Callable[..., object], arguments: tuple[Any, ...], keywords: Mapping[str, Any] | None = None
) -> Any:
    """Replace `_thread.start_new_thread`, so that threads started by a controlled thread are also controlled."""
    waiter = WAITERS.get(_thread.get_ident())
    if waiter is None:
        return REAL_START(function, arguments, dict(keywords or {}))
    return waiter.start_another(partial(function, *arguments, **(keywords or {})), launch)


def launch(body: Callable[[], None]) -> int:
    return REAL_START(body, ())


def start_joinable(function: Callable[[], object], handle: Any = None, daemon: bool = True) -> Any:  # noqa: FBT001, FBT002  # the signature in `_thread`
    """Replace `_thread.start_joinable_thread`, which `threading` uses since Python 3.13."""
    waiter = WAITERS.get(_thread.get_ident())
    real = partial(REAL_JOINABLE, handle=handle, daemon=daemon)
    return real(function) if waiter is None else waiter.start_another(function, real)


def sentinel() -> Any:
    """Return the lock that `threading` uses to join the calling thread."""
    waiter = WAITERS.get(_thread.get_ident())
    return REAL_SENTINEL() if waiter is None else waiter.held_to_the_end()


REPLACEMENTS: Final[Sequence[tuple[Any, Any]]] = (
    (REAL_LOCK, VisibleLock),
    (threading.Lock, VisibleLock),
    (threading.RLock, threading._RLock),  # noqa: SLF001  # the Python version, which is built on a plain lock
    (REAL_SLEEP, sleep),
    (REAL_MONOTONIC, monotonic),
    (REAL_TIME, now),
    (REAL_START, start),
    (REAL_JOINABLE, start_joinable),
    (REAL_SENTINEL, sentinel),
    (queue.SimpleQueue, queue._PySimpleQueue),  # type: ignore[attr-defined]  # noqa: SLF001  # the Python version
)


REPLACEMENTS_BY_ID: Final = {id(real): other for real, other in REPLACEMENTS if real is not None}

FACTORIES: Final[Mapping[type, Callable[[], Any]]] = {
    type(REAL_LOCK()): VisibleLock,
    type(threading.RLock()): threading._RLock,  # noqa: SLF001  # as above
    queue.SimpleQueue: queue._PySimpleQueue,  # type: ignore[attr-defined]  # noqa: SLF001  # as above
}
"""For each type of existing lock or queue, the factory of its replacement."""

Substitute: TypeAlias = Callable[[Any], Any]
"""Returns the replacement that controlled threads should see for a value. Most values are returned unchanged."""


def make_substitute() -> Substitute:
    """Return a substitution function that always maps the same object to the same replacement."""
    replacements: dict[int, tuple[Any, Any]] = {}  # holds the original, so that its id is not reused

    def substitute(value: Any) -> Any:
        # A condition holds the bound methods of its lock.
        if type(value) is BuiltinMethodType and type(value.__self__) in FACTORIES:
            owner = substitute(value.__self__)
            return value if owner is value.__self__ else getattr(owner, value.__name__)
        if id(value) in REPLACEMENTS_BY_ID:
            return REPLACEMENTS_BY_ID[id(value)]
        if type(value) not in FACTORIES or _is_in_use(value):
            return value
        if id(value) not in replacements:
            replacements[id(value)] = value, FACTORIES[type(value)]()
        return replacements[id(value)][1]

    return substitute


def _is_in_use(value: Any) -> bool:
    """Return whether a lock is held or a queue is not empty. Replacing it would make its waiters block forever."""
    return not value.empty() if isinstance(value, queue.SimpleQueue) else repr(value).startswith("<locked")


def _ignore_system_exit(hook: Callable[[Any], object], arguments: Any) -> None:
    """Forward thread exceptions to `hook` (pytest's, for example), except the SystemExit that ends a run."""
    if arguments.exc_type is not SystemExit:
        hook(arguments)


@contextmanager
def patch_modules(substitute: Substitute, modules: Iterable[ModuleType]) -> Iterator[None]:
    """Patch `threading`, `queue`, `time` and `modules` to use the replacements for the duration of the block."""
    handlers = [vars(handler) for handler in (each() for each in logging._handlerList) if handler]  # type: ignore[attr-defined]  # noqa: SLF001  # handlers call user code while holding their locks
    namespaces = [vars(module) for module in (threading, queue, time, *modules)]
    originals: list[tuple[dict[str, Any], str, Any]] = [(vars(threading), "excepthook", threading.excepthook)]
    threading.excepthook = partial(_ignore_system_exit, threading.excepthook)
    pool_logger = logging.getLogger("concurrent.futures")
    was_disabled, pool_logger.disabled = pool_logger.disabled, True  # workers would log an error when the run ends
    try:
        for variables in (*namespaces, *handlers):
            for name, value in list(variables.items()):
                replacement = substitute(value)
                if replacement is not value:
                    originals.append((variables, name, value))
                    variables[name] = replacement
        yield
    finally:
        pool_logger.disabled = was_disabled
        for variables, name, value in originals:
            variables[name] = value
