"""Stalls a thread inside the user's client, so that other clients act between two parts of one operation.

A stall can come wherever a function returns to the user's code. A profile function finds these points. It belongs to one
thread, and is independent of the trace function that debuggers and coverage tools use. A thread that already has a
profile function is not stalled.

A stall lasts a random time, up to four times the median duration of the client's recent calls, or up to 2 ms if that is
longer. It never exceeds `stall_limit`.
"""

from __future__ import annotations

import inspect
import sys
import time
from collections import deque
from collections.abc import Callable
from functools import cache, partial
from pathlib import Path
from statistics import median
from types import FrameType
from typing import Any, Final, TypeVar

from ...usercode.ownership import owner
from ..randomness import SeededRng, stream

T = TypeVar("T")

STALL_CALLS: Final = 4
"""The length of the longest stall, in typical calls. Another client needs that time to complete a step."""

CALL_MIN_S: Final = 0.0005
"""The least time that is assumed for a call, since another thread must first wake up."""

STALL_MAX_S: Final = 0.02
TIMEOUT_SHARE_MAX: Final = 0.05
"""The share of the timeout that a call may lose if it waits for one stall of every client."""

RECENT_CALLS: Final = 15


def stall_limit(timeout_s: float, clients: int) -> float:
    """Return the length in seconds that no stall may exceed."""
    return min(STALL_MAX_S, TIMEOUT_SHARE_MAX * timeout_s / clients)


class Stalls:
    """Stalls the calls of one client, each at most once and at a random point.

    Args:
        function: The client function. The files in its folder count as the user's even if they are installed.
    """

    def __init__(self, function: Callable[..., Any], seed: int, client: int) -> None:
        self._rng, self._folder = SeededRng(stream(seed, "stalls", str(client))), _folder_of(function)
        self._durations_s = deque([CALL_MIN_S], RECENT_CALLS)
        self._point_counts: dict[str, deque[int]] = {}

    def call(self, action: str, invoke: Callable[[], T], limit_s: float) -> T:
        """Call `invoke` on this thread. It stalls for up to `limit_s`, and not at all if that is 0."""
        if not limit_s or sys.getprofile() is not None:
            # Only these calls are timed. The others also wait for stalled clients, so stalls would lengthen each other.
            start_s = time.perf_counter()
            result = invoke()
            self._durations_s.append(time.perf_counter() - start_s)
            return result
        counts = self._point_counts.setdefault(action, deque([1], RECENT_CALLS))
        chosen = self._rng.below(max(counts))  # recent calls tell how many points this one is likely to have
        longest_s = min(limit_s, STALL_CALLS * max(CALL_MIN_S, median(self._durations_s)))
        points = 0

        def on_event(frame: FrameType, event: str, _argument: object) -> None:
            nonlocal points
            if event in {"call", "c_call"}:
                return
            caller = frame.f_back if event == "return" else frame
            if caller is not None and _is_client_file(caller.f_code.co_filename, self._folder):
                if points == chosen:
                    time.sleep(longest_s * self._rng.random())
                points += 1

        sys.setprofile(on_event)
        try:
            return invoke()
        finally:
            sys.setprofile(None)
            counts.append(max(1, points))


def _folder_of(function: Callable[..., Any]) -> str | None:
    while isinstance(function, partial):
        function = function.func
    function = inspect.unwrap(function)
    try:
        return str(Path(inspect.getfile(function if inspect.isroutine(function) else type(function))).parent)
    except TypeError, OSError:  # it is built in, or was defined interactively
        return None


@cache
def _is_client_file(file: str, folder: str | None) -> bool:
    return owner(file) == "user" or str(Path(file).parent) == folder
