"""Reads the stacks of all threads.

On Python 3.11, `sys._current_frames` allocates while it holds the lock of the interpreter's list of threads. That can
start a garbage collection, which deadlocks if it frees a `threading.local` (python/cpython#106883).

The collector is held off by its threshold, and not by `gc.disable`. Other threads disable and enable it at any time,
so they could enable it during the call, or take the pause for the state that they must restore.
"""

from __future__ import annotations

import gc
import sys
from threading import RLock
from types import FrameType
from typing import Final

_THRESHOLD_LOCK: Final = RLock()
"""It is reentrant, because a signal handler or a finalizer may read the stacks while its thread is doing so."""


def current_frames() -> dict[int, FrameType]:
    """Return the innermost frame of each thread, by its identifier. For the caller, that is this function's frame."""
    with _THRESHOLD_LOCK:
        thresholds = gc.get_threshold()
        try:
            gc.set_threshold(0)
            return sys._current_frames()  # noqa: SLF001  # there is no public equivalent
        finally:
            gc.set_threshold(*thresholds)
