"""Time limits that interrupt the running code.

A limit raises a `Stop` inside its block, which `except Exception` does not catch, and `TimeUp` at the end of the block.
Limits nest: the `Stop` of an outer limit passes through the inner blocks, so each `TimeUp` comes from its own block.

In the main thread of a Unix process, all limits share one interval timer with any timer that was already set, such as
that of pytest-timeout. This also interrupts blocking calls. Otherwise each limit has a watchdog thread, which interrupts
Python code, and in the main thread also the searches of the Rust core; a blocking call is interrupted when it returns.
"""

from __future__ import annotations

import _thread
import signal
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from dataclasses import dataclass
from functools import partial
from math import inf
from time import monotonic, process_time
from traceback import walk_stack
from types import FrameType, TracebackType
from typing import Any, Final, Literal, TypeAlias

Clock: TypeAlias = Literal["wall", "cpu"]

RETRY_S: Final = 0.001
"""The delay of an interruption that arrives while a limit is being set or removed."""

POLL_S: Final = 0.1
"""The delay of an interruption that was lost."""

DELAY_MAX_S: Final = 86_400.0
"""The longest single wait. The system's timers overflow on very large values."""

_WATCHDOG_SIGNAL: Final = getattr(signal, "SIGXFSZ", signal.SIGABRT)

_NOW: Final[dict[Clock, Callable[[], float]]] = {"wall": monotonic, "cpu": process_time}


class Stop(BaseException):
    """Ends the user's code. It is not an `Exception`, so that this code does not catch it by accident."""


class TimeUp(Stop):
    """A time limit was reached. The traceback ends where the block was interrupted."""


def time_limit(
    seconds: float | None, *, clock: Clock = "wall", repeat_s: float = 1.0, elapsed_s: Callable[[], float] | None = None
) -> AbstractContextManager[None]:
    """Return a context that raises `TimeUp` if its block runs longer than `seconds`, even if the block catches `Stop`.

    Args:
        seconds: The limit, or None or 0 for no limit.
        clock: `cpu` counts the CPU time of this process, which stands still in a debugger.
        repeat_s: The interval at which a block that continues is interrupted again, or 0 to interrupt it only once.
        elapsed_s: A slower measure of the block's time, which must reach the limit too. It is polled only once `clock`
            has reached it, because a signal can make a system call in native code fail.
    """
    if not seconds:
        return nullcontext()
    timer = _Timer(_NOW[clock]() + seconds, repeat_s, _interrupt)
    if elapsed_s is not None:
        timer.is_early = lambda: elapsed_s() < seconds
    return _Limit(timer, clock, may_use_alarm=True)


def polled_limit(is_reached: Callable[[], bool], delay_s: float) -> AbstractContextManager[None]:
    """Return a context that interrupts its block once and raises `TimeUp` when `is_reached` returns true.

    Another thread calls that function regularly after `delay_s`, so the block gets no signal until it must end.
    """
    timer = _Timer(monotonic() + delay_s, 0, _interrupt, is_early=lambda: not is_reached())
    return _Limit(timer, "wall", may_use_alarm=False)


def repeat_caught_limit() -> None:
    """End the block of an enclosing `time_limit` that was reached, in case the user's code has caught its exception."""
    if any(timer.has_fired for timer in _ACTIVE.timers):
        raise _Expired


@contextmanager
def retrying_if_discarded(kind: type[BaseException], retry: Callable[[], bool]) -> Iterator[None]:
    """Call `retry` if Python discards this exception, as it does in a finalizer. If that returns false, pass it on."""

    def hook(unraisable: sys.UnraisableHookArgs) -> None:
        if not (isinstance(unraisable.exc_value, kind) and retry()):
            outer_hook(unraisable)

    outer_hook, sys.unraisablehook = sys.unraisablehook, hook
    try:
        yield
    finally:
        sys.unraisablehook = outer_hook


@dataclass(eq=False)
class _Timer:
    """A timer with the time at which it is due next, and the signal handler to call then."""

    due: float
    repeat_s: float
    handler: Any
    has_fired: bool = False
    is_early: Callable[[], bool] | None = None

    def postpone_if_early(self, now: Callable[[], float]) -> bool:
        """Return whether this timer, which is due, must wait longer. If so, set the time at which to ask again."""
        if self.has_fired or self.is_early is None:
            return False
        self.due = inf  # The question may take a while.
        try:
            return self.is_early()
        finally:
            self.due = now() + POLL_S

    def fire(self, now: float) -> None:
        self.due, self.has_fired = now + (self.repeat_s or inf), True

    def delay_s(self, now: float) -> float:
        """Return the time until the timer must be looked at. One that has fired may become due again at any time."""
        return min(max(self.due - now, RETRY_S), POLL_S if self.has_fired else DELAY_MAX_S)


class _Expired(Stop):
    """Raised inside the block of a time limit."""


def _interrupt(*_: object) -> None:
    raise _Expired


class _ActiveLimits(threading.local):
    """The timers of the current thread's limits, from the outermost to the innermost."""

    def __init__(self) -> None:
        self.timers: list[_Timer] = []


_ACTIVE: Final = _ActiveLimits()


class _Limit(AbstractContextManager[None]):
    def __init__(self, timer: _Timer, clock: Clock, *, may_use_alarm: bool) -> None:
        is_main = threading.current_thread() is threading.main_thread()
        self._timer = timer
        self._source = (
            _ALARMS[clock] if may_use_alarm and is_main and _ALARMS else _Watchdog(_NOW[clock], is_main=is_main)
        )
        self._retrying = retrying_if_discarded(_Expired, self._retry) if is_main else nullcontext()

    def _retry(self) -> bool:
        if self._timer.has_fired:
            self._timer.due = -inf
        return self._timer.has_fired

    def __enter__(self) -> None:
        self._retrying.__enter__()
        _ACTIVE.timers.append(self._timer)
        self._source.add(self._timer)

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._source.remove(self._timer)
        _ACTIVE.timers.remove(self._timer)
        self._retrying.__exit__(None, None, None)
        if not self._timer.has_fired or isinstance(error, KeyboardInterrupt):
            return
        if not (isinstance(error, _Expired) and any(outer.has_fired for outer in _ACTIVE.timers)):
            raise TimeUp(*(error.args if isinstance(error, _Expired) else ())).with_traceback(trace) from None


def _is_changing_limits(frame: FrameType | None) -> bool:
    """Return whether an exception in `frame` could leave a timer set.

    That is so in this module and what it calls, and between a block and a `contextmanager` that may hold its limit.
    """
    if frame is None:
        return False
    is_between = frame.f_code.co_qualname.startswith("_GeneratorContextManager.")
    return is_between or any(each.f_globals is globals() for each, _ in walk_stack(frame))


class _Alarm:
    """One of the process's interval timers, shared by the limits of the main thread."""

    def __init__(self, set_timer: Callable[..., tuple[float, float]], number: int, now: Callable[[], float]) -> None:
        self._set_timer, self._number, self._now = set_timer, number, now
        self._timers: list[_Timer] = []  # the first is the timer that was set before the first limit

    def add(self, timer: _Timer) -> None:
        if not self._timers:
            remaining_s, repeat_s = self._set_timer(0)
            handler = signal.signal(self._number, self._handle) or signal.SIG_DFL
            self._timers.append(_Timer(self._now() + (remaining_s or inf), repeat_s, handler))
        self._timers.append(timer)
        self._schedule()

    def remove(self, timer: _Timer) -> None:
        self._timers.remove(timer)
        if len(self._timers) > 1:
            self._schedule()
            return
        self._set_timer(0)
        foreign = self._timers.pop()
        signal.signal(self._number, foreign.handler)
        remaining_s = 0 if foreign.due == inf else max(foreign.due - self._now(), RETRY_S)
        self._set_timer(remaining_s, foreign.repeat_s)

    def _schedule(self) -> None:
        # The signal repeats until it is handled, because Python may not notice one that another thread receives.
        delay_s = min((each.delay_s(self._now()) for each in self._timers), default=0)
        self._set_timer(delay_s, POLL_S)

    def _handle(self, number: int, frame: FrameType | None) -> None:
        now = self._now()
        timer = next((each for each in self._timers if each.due <= now), None)
        if timer is None or _is_changing_limits(frame) or timer.postpone_if_early(self._now):
            self._schedule()
            return
        timer.fire(self._now())
        self._schedule()
        if callable(timer.handler):
            timer.handler(number, frame)
        elif timer.handler == signal.SIG_DFL:
            signal.signal(number, signal.SIG_DFL)
            signal.raise_signal(number)


_ALARMS: Final[dict[Clock, _Alarm]] = {}
if sys.platform != "win32":
    _ALARMS["wall"] = _Alarm(partial(signal.setitimer, signal.ITIMER_REAL), signal.SIGALRM, monotonic)
    _ALARMS["cpu"] = _Alarm(partial(signal.setitimer, signal.ITIMER_VIRTUAL), signal.SIGVTALRM, process_time)


class _Watchdog:
    """A thread that interrupts the current thread when one timer is due.

    It interrupts the main thread with a signal, because native code checks for signals but not for asynchronous
    exceptions. On Unix that is SIGXFSZ, which Python otherwise ignores. On Windows it is a simulated SIGABRT.
    """

    def __init__(self, now: Callable[[], float], *, is_main: bool) -> None:
        self._now, self._is_main, self._target = now, is_main, threading.get_ident()
        self._is_removed = threading.Event()

    def add(self, timer: _Timer) -> None:
        if self._is_main:
            self._previous_handler = signal.signal(_WATCHDOG_SIGNAL, partial(self._handle, timer)) or signal.SIG_DFL
        self._thread = threading.Thread(target=self._watch, args=(timer,), name="upheld-time-limit", daemon=True)
        self._thread.start()

    def remove(self, _timer: _Timer) -> None:
        self._is_removed.set()
        self._thread.join()
        if self._is_main:
            signal.signal(_WATCHDOG_SIGNAL, self._previous_handler)

    def _handle(self, timer: _Timer, _number: int, frame: FrameType | None) -> None:
        if not any(each.has_fired for each in _ACTIVE.timers):  # the kernel sent it
            return
        if not _is_changing_limits(frame):
            raise _Expired
        timer.due = -inf  # try again

    def _watch(self, timer: _Timer) -> None:
        import ctypes  # noqa: PLC0415  # slow to import, so do it before the limit expires

        while not self._is_removed.wait(timer.delay_s(self._now())):
            if self._now() < timer.due or timer.postpone_if_early(self._now):
                continue
            frame = sys._current_frames().get(self._target)  # noqa: SLF001  # documented
            if _is_changing_limits(frame):
                continue
            timer.fire(self._now())
            if not self._is_main:
                ctypes.pythonapi.PyThreadState_SetAsyncExc(ctypes.c_ulong(self._target), ctypes.py_object(_Expired))
            elif sys.platform == "win32":
                _thread.interrupt_main(_WATCHDOG_SIGNAL)
            else:
                signal.pthread_kill(self._target, _WATCHDOG_SIGNAL)  # this also ends a blocking call
