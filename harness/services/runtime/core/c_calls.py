"""Keeps signal handlers out of the calls that C code makes to the runtime, such as those of libpq or SQLite.

On Linux, these calls are not Python code, so a handler runs only when the C code returns or calls `PyErr_CheckSignals`.
To get the same moment, a call that ends with a handler due marks `CARRIER` as received in CPython. No signal is sent.
"""

from __future__ import annotations

import signal
import sys
from _thread import get_ident, interrupt_main
from collections.abc import Callable
from functools import partial
from traceback import walk_stack
from typing import Any, Final

CARRIER: Final[Any] = getattr(signal, "SIGURG", 0)  # the simulator also imports this module on Windows
"""The signal whose real handler runs the simulated ones. It is ignored by default, so a real one still does no harm."""

DUE_HANDLERS: Final[dict[int, Callable[[], object]]] = {}
"""The handlers that the main thread has yet to run, by signal."""

_MAIN_IDENT: Final = get_ident()


class _SignalingResult(int):
    """Marks `CARRIER` when ctypes discards it. Any earlier, the next Python instruction would run its handler."""

    __del__ = staticmethod(partial(interrupt_main, CARRIER))


def call_from_c(function: Callable[..., int | None], *arguments: Any) -> int:
    """Call `function` as the body of a ctypes callback, and return its result, or 0 for None."""
    result = function(*arguments) or 0
    if DUE_HANDLERS and get_ident() == _MAIN_IDENT:
        return _SignalingResult(result)
    return result


def can_run_handlers() -> bool:
    """Return whether handlers are due, and the caller is outside `call_from_c`."""
    if not DUE_HANDLERS:
        return False
    return all(frame.f_code is not call_from_c.__code__ for frame, _ in walk_stack(sys._getframe()))
