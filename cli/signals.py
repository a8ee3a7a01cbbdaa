"""Handles SIGTERM, SIGHUP and, on Windows, Ctrl-Break like Ctrl-C, so that a command cleans up before it exits."""

from __future__ import annotations

import signal
import threading
from _thread import interrupt_main, start_new_thread
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from time import monotonic
from types import FrameType
from typing import Final

from ..usercode.interrupts import intercepting_signals
from ..usercode.stopping import RunControl
from ..usercode.time_limits import retrying_if_discarded

SIGNALS: Final = tuple(getattr(signal, name) for name in ("SIGTERM", "SIGHUP", "SIGBREAK") if hasattr(signal, name))


DEBOUNCE_S: Final = 1.0
"""Signals within this interval count as one, because some programs send each signal twice."""


@dataclass
class StopSignal:
    """The last signal received, if any, and its time."""

    by: signal.Signals | None = None
    at: float = -DEBOUNCE_S


@contextmanager
def interrupt_on_signals() -> Iterator[StopSignal]:
    """Raise `KeyboardInterrupt` in this context when one of `SIGNALS` arrives.

    A signal that is already ignored, as under `nohup`, stays ignored. Python discards an exception that is raised in
    a finalizer, so an interrupt that arrives there is repeated.
    """
    stopped = StopSignal()
    handled = [number for number in SIGNALS if signal.getsignal(number) is signal.SIG_DFL]
    if threading.current_thread() is not threading.main_thread():
        handled = []

    def stop(number: int, _frame: FrameType | None) -> None:
        now = monotonic()  # imported by name, because the determinism guards patch `time` while a simulated node runs
        if now - stopped.at >= DEBOUNCE_S:
            stopped.by, stopped.at = signal.Signals(number), now
            raise KeyboardInterrupt

    def repeat() -> bool:
        stopped.at = -DEBOUNCE_S
        start_new_thread(interrupt_main, (stopped.by or signal.SIGINT,))
        return True

    for number in handled:
        signal.signal(number, stop)
    try:
        with retrying_if_discarded(KeyboardInterrupt, repeat):
            yield stopped
    finally:
        for number in handled:
            signal.signal(number, signal.SIG_DFL)


@contextmanager
def deferring_interrupts(control: RunControl) -> Iterator[None]:
    """Let `control` defer the interrupts that Ctrl-C and `SIGNALS` raise, while a result is saved and printed."""
    with intercepting_signals((signal.SIGINT, *SIGNALS), lambda _: control.defer_interrupt()):
        yield
