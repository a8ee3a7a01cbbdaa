"""SIGTERM and SIGHUP: a command that is told to stop ends as if somebody had interrupted it, and tidies up."""

from __future__ import annotations

import os
import signal
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from types import FrameType
from typing import Final

SIGNALS: Final = tuple(getattr(signal, name) for name in ("SIGTERM", "SIGHUP") if hasattr(signal, name))


SAME_S: Final = 1.0
"""Signals that come sooner after one another are one: some programs send each twice."""


@dataclass
class Stopped:
    """Which signal came last, if any did, and when."""

    by: signal.Signals | None = None
    at: float = -SAME_S


@contextmanager
def stopped_by_signals() -> Iterator[Stopped]:
    """Whatever runs in this context is interrupted when one of these signals comes.

    One that somebody has chosen to ignore, as `nohup` does, stays so.
    """
    stopped = Stopped()
    heeded = [number for number in SIGNALS if signal.getsignal(number) is signal.SIG_DFL]
    if threading.current_thread() is not threading.main_thread():
        heeded = []

    def stop(number: int, _frame: FrameType | None) -> None:
        now = os.times().elapsed  # a node may be at work, and then the clocks of `time` are fenced
        if now - stopped.at >= SAME_S:
            stopped.by, stopped.at = signal.Signals(number), now
            raise KeyboardInterrupt

    for number in heeded:
        signal.signal(number, stop)
    try:
        yield stopped
    finally:
        for number in heeded:
            signal.signal(number, signal.SIG_DFL)
