"""A wall-clock limit that interrupts the running code, including searches in the Rust core."""

from __future__ import annotations

import signal
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from types import FrameType

from ..histories.errors import UsageError


class TimeUp(Exception):
    """The wall-clock limit was reached."""


@contextmanager
def time_limit(limit_s: float | None) -> Iterator[None]:
    """Raise `TimeUp` inside the block if it runs longer than `limit_s` seconds.

    Raises:
        UsageError: SIGALRM is not available on this platform or in this thread.
    """
    if limit_s is None:
        yield
        return
    if not hasattr(signal, "setitimer") or threading.current_thread() is not threading.main_thread():
        raise UsageError("--timeout needs a Unix system and the main thread; limit the search with --steps")

    def on_alarm(_number: int, _frame: FrameType | None) -> None:
        raise TimeUp

    previous_handler = signal.signal(signal.SIGALRM, on_alarm)
    signal.setitimer(signal.ITIMER_REAL, limit_s)
    try:
        yield
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)
        signal.signal(signal.SIGALRM, previous_handler)
