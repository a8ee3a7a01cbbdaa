"""Defers the exceptions of signal handlers, which Python can raise between any two steps of the main thread."""

from __future__ import annotations

import signal
import threading
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from types import FrameType

from .time_limits import Stop


@contextmanager
def intercepting_signals(numbers: Iterable[int], defer: Callable[[BaseException], bool]) -> Iterator[None]:
    """Pass a `KeyboardInterrupt` or `Stop` from these signals' handlers to `defer`. If that returns false, raise it."""
    handlers: dict[int, Callable[..., object]] = {}
    if threading.current_thread() is threading.main_thread():
        handlers = {number: handler for number in numbers if callable(handler := signal.getsignal(number))}
    is_active = True

    def handle(number: int, frame: FrameType | None) -> None:
        try:
            handlers[number](number, frame)
        except (KeyboardInterrupt, Stop) as error:
            if not (is_active and defer(error)):
                raise

    try:
        for number in handlers:
            signal.signal(number, handle)
        yield
    finally:
        is_active = False  # A signal may end the loop below, and leave `handle` installed.
        for number, previous in handlers.items():
            signal.signal(number, previous)


@contextmanager
def uninterrupted() -> Iterator[None]:
    """Defer an interrupt or a time limit of the main thread until the block ends. A second interrupt does not wait."""
    pending: BaseException | None = None

    def defer(error: BaseException) -> bool:
        nonlocal pending
        if isinstance(pending, KeyboardInterrupt):
            return isinstance(error, Stop)
        pending = error
        return True

    try:
        with intercepting_signals(signal.valid_signals(), defer):
            yield
    finally:
        if pending is not None:
            raise pending
