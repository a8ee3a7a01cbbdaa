"""Interrupts a call into the user's code that takes too long."""

from __future__ import annotations

import ctypes
import signal
import threading
from collections.abc import Callable
from time import monotonic
from types import FrameType
from typing import Final, TypeVar

__all__ = ["Interrupted", "call_within"]

T = TypeVar("T")

REPEAT_S: Final = 0.25
"""The interval at which the interruption is repeated, in case the code catches it."""


class Interrupted(BaseException):
    """Raised inside the user's code at the time limit."""


def call_within(seconds: float, function: Callable[[], T]) -> T:
    """Return the result of `function`, and raise `Interrupted` in it after `seconds`.

    In the main thread this also interrupts blocking calls. In another thread it only interrupts Python code.
    """
    is_main = threading.current_thread() is threading.main_thread()
    return (_with_signal if is_main else _with_timer)(seconds, function)


def _interrupt(_number: int, frame: FrameType | None) -> None:
    if frame is None or frame.f_code is not _with_signal.__code__:  # there the call has returned
        raise Interrupted


def _with_signal(seconds: float, function: Callable[[], T]) -> T:
    started, (remaining, interval) = monotonic(), signal.setitimer(signal.ITIMER_REAL, 0)
    handler = signal.signal(signal.SIGALRM, _interrupt)
    try:
        signal.setitimer(signal.ITIMER_REAL, seconds, REPEAT_S)
        return function()
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)
        signal.signal(signal.SIGALRM, signal.SIG_DFL if handler is None else handler)
        if remaining:  # another timer was running, such as that of pytest-timeout
            signal.setitimer(signal.ITIMER_REAL, max(remaining - (monotonic() - started), 1e-6), interval)


def _with_timer(seconds: float, function: Callable[[], T]) -> T:
    arguments = ctypes.c_ulong(threading.get_ident()), ctypes.py_object(Interrupted)
    timer = threading.Timer(seconds, ctypes.pythonapi.PyThreadState_SetAsyncExc, arguments)
    timer.start()
    try:
        return function()
    finally:
        timer.cancel()
        timer.join()
