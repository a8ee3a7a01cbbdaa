"""Interrupts a call into the user's code that takes too long."""

from __future__ import annotations

import ctypes
import signal
import threading
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from time import monotonic
from typing import Final

__all__ = ["TimeIsUp", "time_limit"]

REPEAT_S: Final = 0.25
"""The interval at which the interruption is repeated, in case the code catches it."""


class TimeIsUp(BaseException):
    """Raised inside the user's code at the time limit."""


def time_limit(seconds: float) -> AbstractContextManager[None]:
    """Raise `TimeIsUp` in the block after `seconds`.

    In the main thread this also interrupts blocking calls. In another thread it only interrupts Python code.
    """
    return _by_signal(seconds) if threading.current_thread() is threading.main_thread() else _by_timer(seconds)


@contextmanager
def _by_signal(seconds: float) -> Iterator[None]:
    is_running = True

    def interrupt(*_: object) -> None:
        if is_running:
            raise TimeIsUp

    started, handler = monotonic(), signal.signal(signal.SIGALRM, interrupt)
    remaining, interval = signal.setitimer(signal.ITIMER_REAL, seconds, REPEAT_S)
    try:
        yield
    finally:
        is_running = False
        signal.setitimer(signal.ITIMER_REAL, 0)
        signal.signal(signal.SIGALRM, signal.SIG_DFL if handler is None else handler)
        if remaining:  # another timer was running, such as that of pytest-timeout
            signal.setitimer(signal.ITIMER_REAL, max(remaining - (monotonic() - started), 1e-6), interval)


@contextmanager
def _by_timer(seconds: float) -> Iterator[None]:
    arguments = ctypes.c_ulong(threading.get_ident()), ctypes.py_object(TimeIsUp)
    timer = threading.Timer(seconds, ctypes.pythonapi.PyThreadState_SetAsyncExc, arguments)
    timer.start()
    try:
        yield
    finally:
        timer.cancel()
        timer.join()
