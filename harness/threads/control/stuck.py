"""Describes where a thread waits when no thread can continue."""

from __future__ import annotations

import asyncio
import threading
from types import FrameType
from typing import Final, NamedTuple

from .locks import VisibleLock
from .points import Points, format_place
from .thread import Thread

WAIT_CODES: Final = (threading.Condition.wait.__code__, asyncio.BaseEventLoop.run_forever.__code__)
"""The code in which all primitives of `threading` and `queue`, and event loops, wait, other than for a lock."""


class Stuck(NamedTuple):
    """A thread that cannot continue.

    Attributes:
        actor, verb, where, cause: The parts of its description, as in `thread 1` `waits` `in get at ...` `for a lock`.
        is_locked_out: Whether it waits for a held lock.
        is_blocked_externally: Whether it is blocked outside the scheduler's control, so it might still continue.
    """

    actor: str
    verb: str
    where: str
    cause: str = ""
    is_locked_out: bool = False
    is_blocked_externally: bool = False

    @property
    def description(self) -> str:
        return f"{self.actor} {self.verb} {self.where} {self.cause}".rstrip()


def describe_stuck(thread: Thread, frame: FrameType | None, points: Points) -> Stuck:
    """Describe what the thread, currently in `frame`, is waiting for."""
    where = format_place(points.innermost(frame))
    if thread.is_blocked_externally:
        cause = "for something outside the scheduler's control"
        return Stuck(thread.name, "waits", where, cause, is_blocked_externally=True)
    if thread.lock is None or thread.deadline_us is not None:
        return Stuck(thread.name, "loops", where)
    while frame is not None and points.of(frame.f_code) is None:
        if frame.f_code in WAIT_CODES:
            return Stuck(thread.name, "waits", where, "to be notified")
        frame = frame.f_back
    return Stuck(thread.name, "waits", where, f"for {_describe_lock(thread.lock, thread)}", is_locked_out=True)


def _describe_lock(lock: VisibleLock, waiter: Thread) -> str:
    """Describe a lock, as in `a lock that thread 1 took in read at bank.py:17 (with self.lock:)`."""
    if lock.ends:
        return f"{lock.ends} to end"
    if lock.taken is None:
        return "a lock that is taken"
    holder, place = lock.taken
    where = format_place(place)
    if holder is waiter:
        return f"a lock that it took itself {where}"
    return f"a lock that {holder} took {where}" + (", and never released" if holder.is_done else "")
