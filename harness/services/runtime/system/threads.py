"""Threads and locks that wait in the scheduler. Conditions, queues and executors are built on them unchanged."""

from __future__ import annotations

import _thread
import gc
import os
import queue
import sys
import threading
from collections.abc import Callable
from contextvars import Context, copy_context
from typing import Any, Final, cast

from ..core.audit import on_event
from ..core.errors import refusing, report
from ..core.imports import note_machine_dependence
from ..core.link import LINK
from ..core.patching import patch
from ..core.scheduler import SCHEDULER, Thread, step, wait

PROCESSORS: Final = 4
"""The number of CPUs that a program sees, which decides the size of its pools."""

_threading: Final[Any] = threading


class Lock:
    """Replaces `threading.Lock`."""

    __slots__ = ("__weakref__", "_is_held")

    def __init__(self) -> None:
        self._is_held = False

    def acquire(self, blocking: bool = True, timeout: float = -1) -> bool:  # noqa: FBT001, FBT002  # as in `threading`
        if timeout != -1 and (timeout < 0 or not blocking):
            raise ValueError("the timeout must not be negative, and needs a blocking call")
        step()
        if self._is_held and not (blocking and wait(lambda: not self._is_held, None if timeout < 0 else timeout)):
            return False
        self._is_held = True
        return True

    def release(self) -> None:
        if not self._is_held:
            raise RuntimeError("release unlocked lock")
        self._is_held = False
        step()

    def locked(self) -> bool:
        step()
        return self._is_held

    def __exit__(self, *_: object) -> None:
        self.release()

    __enter__ = acquire
    _at_fork_reinit = __init__


def _get_ident() -> int:
    return SCHEDULER.current.ident


def _spawn(function: Callable[[], object], owner: Any = None) -> Thread:
    def body() -> None:
        if owner is not None and (trace := threading.gettrace()):
            sys.settrace(trace)
        try:
            function()
        except SystemExit:
            pass
        except BaseException as error:  # noqa: BLE001  # it ends only this thread
            report(error, "in a thread")
            if owner is None:
                sys.__excepthook__(type(error), error, error.__traceback__)
            else:
                owner._invoke_excepthook(owner)
        _threading._active.pop(_get_ident(), None)

    note_machine_dependence("starts a thread")
    return SCHEDULER.spawn(body)


def _start_new_thread(function: Callable[..., object], arguments: Any, keywords: Any = None) -> int:
    return _spawn(lambda: function(*arguments, **(keywords or {}))).ident


def _context_of(thread: Any) -> Context:
    """Return the context in which a thread starts, which can be passed in or inherited."""
    if thread._context is not None:  # an empty context is false
        return cast("Context", thread._context)
    return copy_context() if sys.flags.thread_inherit_context else Context()


def _start(self: Any) -> None:
    if not self._initialized or self._started.is_set():
        raise RuntimeError("threads can only be started once" if self._initialized else "thread.__init__() not called")
    context = _context_of(self)
    self._simulated = _spawn(lambda: self._started.wait() and context.run(self.run), self)
    self._ident = self._native_id = self._simulated.ident
    _threading._active[self._ident] = self
    self._started.set()


def _has_ended(self: Any) -> bool:
    return "_simulated" in vars(self) and self._simulated.is_done


def _is_alive(self: Any) -> bool:
    step()
    return self._started.is_set() and not _has_ended(self)


def _join(self: Any, timeout: float | None = None) -> None:
    if not self._started.is_set():
        raise RuntimeError("cannot join thread before it is started")
    if self._ident == _get_ident():
        raise RuntimeError("cannot join current thread")
    wait(lambda: _has_ended(self), timeout)


def _is_set(self: Any) -> bool:
    """Replace `Event.is_set`, so that a loop that polls it lets other threads run."""
    step()
    return bool(self._flag)


def _hide_pthread_function(_: object, name: object) -> None:
    """Hide the optional functions for names and CPU time. They would take a simulated thread ID for a pointer."""
    if name in {"pthread_setname_np", "pthread_getname_np", "pthread_getcpuclockid"}:
        raise AttributeError(f"{name} is not available on a simulated machine")


def install() -> None:
    main = _threading.main_thread()
    main._ident = main._native_id = _get_ident()
    _threading._active = {main._ident: main}
    _threading._after_fork.__code__ = (lambda: None).__code__  # registered with `os`; it would look up real threads
    recursive = type("RLock", (_threading._PyRLock,), {"__module__": "_thread"})  # Trio checks the module
    patch(_thread, allocate_lock=Lock, LockType=Lock, RLock=recursive, start_new_thread=_start_new_thread)
    patch(_thread, get_ident=_get_ident, get_native_id=_get_ident)
    patch(_thread, start_joinable_thread=refusing("_thread.start_joinable_thread()", "use threading.Thread"))
    patch(threading.Thread, start=_start, join=_join, is_alive=_is_alive)
    patch(threading.Event, is_set=_is_set)
    patch(queue, SimpleQueue=vars(queue)["_PySimpleQueue"])
    patch(os, cpu_count=lambda: PROCESSORS, sched_getaffinity=lambda _: set(range(PROCESSORS)), sched_yield=step)
    patch(os, getloadavg=lambda: (0.0, 0.0, 0.0))
    on_event("ctypes.dlsym", _hide_pthread_function)
    patch(gc, enable=lambda: None)
    gc.disable()
    LINK.at_boot.append(SCHEDULER.boot)
