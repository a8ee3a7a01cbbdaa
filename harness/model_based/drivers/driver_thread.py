"""Calls a Python driver on another thread, so that its time limit also holds on Windows.

Windows cannot interrupt a blocking call, such as `Lock.acquire`. The caller therefore only waits for the driver's
thread. If a call neither returns nor reacts to its time limit, its thread is abandoned, and the next call gets a new
one. Otherwise all calls use the same thread, because objects such as SQLite connections are bound to their thread.
"""

from __future__ import annotations

import asyncio
import os
import sys
import threading
from collections.abc import Callable
from concurrent.futures import wait
from contextvars import copy_context
from time import monotonic
from traceback import walk_stack
from types import TracebackType
from typing import Any, Final

from ....histories.errors import UsageError
from ....platforms.watchdog import HangTimer
from ....usercode.blame import message_of
from ....usercode.time_limits import TimeUp
from ...clients.call_thread import CallThread

IS_NEEDED: Final = sys.platform == "win32"

POLL_S: Final = 0.05
"""The longest wait during which an interruption goes unnoticed."""

GRACE_S: Final = 0.5
"""The time that a call gets to end after its time limit, or after the caller was interrupted."""


class _IdleThread(threading.local):
    """The thread that made the current thread's last call, for any driver, unless it was abandoned."""

    thread: CallThread | None = None


_IDLE: Final = _IdleThread()


class DriverThread:
    """Makes calls that enforce their own limit of `timeout_s`, in a copy of the caller's context variables."""

    def __init__(self, timeout_s: float) -> None:
        self._timeout_s, self._context = timeout_s, copy_context()

    def call(self, function: Callable[[], Any]) -> Any:
        """Return the result of `function`, or raise its exception. If it stays blocked, raise `TimeUp` with its stack."""
        thread, _IDLE.thread = _IDLE.thread or CallThread(), None
        context, deadline = self._context, monotonic() + self._timeout_s + GRACE_S
        timer = HangTimer(os.getpid())
        future = thread.submit(lambda: context.run(function))
        try:
            while not wait([future], POLL_S).done:
                # The call's own limit also starts to sample only at its deadline, and must expire first.
                if monotonic() > deadline and timer.elapsed_s() > self._timeout_s + GRACE_S:
                    raise TimeUp().with_traceback(_traceback_of(thread))
        finally:
            if wait([future], min(GRACE_S, max(deadline - monotonic(), 0))).done:
                _IDLE.thread = thread
            else:
                thread.close()
                self._context = context.copy()  # only one thread at a time can use a context
        if (error := future.exception()) is not None:  # `result` overlooks an exception whose truth value is false
            _refuse_if_bound_to_caller(error)
            raise error
        return future.result()


def wake_regularly(loop: asyncio.AbstractEventLoop) -> None:
    """Keep an idle event loop from blocking for long, so that a time limit can interrupt it."""
    loop.call_later(POLL_S, wake_regularly, loop)


def _refuse_if_bound_to_caller(error: BaseException) -> None:
    """Raise `UsageError` if `error` asks for the calling thread, as those of SQLite, Django and `signal` do."""
    message = "; ".join(message_of(each) for each in (error, error.__cause__ or error.__context__) if each is not None)
    if f"thread id {threading.get_ident()}" in message or "only works in main thread" in message:
        raise UsageError(
            f"on Windows a driver runs on its own thread, but uses something that is bound to another ({message}); "
            "create that in the driver, or run the driver as a process"
        )


def _traceback_of(thread: CallThread) -> TracebackType | None:
    trace = None
    for frame, line in walk_stack(sys._current_frames()[thread.ident]):  # noqa: SLF001  # documented
        trace = TracebackType(trace, frame, frame.f_lasti, line)
    return trace
