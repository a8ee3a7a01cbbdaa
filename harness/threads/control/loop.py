"""The standard asyncio event loop, changed only in how it waits: through the scheduler, and in virtual time."""

from __future__ import annotations

import _thread
import asyncio
import selectors
from collections.abc import Callable
from typing import Any, Final

from .locks import WAITERS, VisibleLock, Waiter

POLL_S: Final = 0.01
"""The real time for which the loop waits for file descriptors before it lets other threads run."""

SLEEP_CALLBACK: Final = "_set_result_unless_cancelled"
"""The name of the timer callback that ends `asyncio.sleep`."""


class _Selector(selectors.SelectSelector):
    """Waits for a lock that `call_soon_threadsafe` releases.

    Attributes:
        before_select: Called with the timeout of each iteration. Returns whether the loop should wait.
    """

    def __init__(self, has_timeout: Callable[[], bool]) -> None:
        super().__init__()
        self._has_timeout = has_timeout
        self.wakeup = VisibleLock()
        self.wakeup.reset(is_taken=True)
        self.before_select: Callable[[float | None], bool] = lambda _: True

    def select(self, timeout: float | None = None) -> list[tuple[selectors.SelectorKey, int]]:
        waiter = WAITERS.get(_thread.get_ident())
        timeout = timeout if self.before_select(timeout) else 0
        if self.get_map() or waiter is None:
            timeout = POLL_S if timeout is None else min(timeout, POLL_S)
            if waiter is not None and timeout:
                waiter.poll_external(timeout, has_timeout=self._has_timeout())
            if events := super().select(timeout):
                return events
        if waiter is not None and timeout != 0 and self.wakeup.locked():
            waiter.wait_for(self.wakeup, timeout)
        self.wakeup.reset(is_taken=True)
        return []


class ControlledLoop(asyncio.SelectorEventLoop):
    """An event loop for a controlled thread. Its executors use controlled threads, like any other thread pool."""

    def __init__(self, creator: Waiter) -> None:
        self._creator, self.selector = creator, _Selector(self._has_timeout)
        super().__init__(self.selector)
        self._clock_resolution = 1e-5  # larger than the rounding error of `time`
        self._timer_owners: dict[int, asyncio.Task[Any] | None] = {}  # by identity, because timers compare by value
        self.set_debug(False)

    def time(self) -> float:
        if asyncio.current_task(self) is not None:
            self._creator.clock.note_reading(str(self._creator))
        return self._creator.clock.monotonic_start_ns / 1e9 + self._creator.clock.now_us / 1e6 - self._hidden_s()

    def call_at(self, when: float, callback: Any, *arguments: Any, context: Any = None) -> asyncio.TimerHandle:  # type: ignore[override]  # the stub is generic
        self._creator.clock.is_used = True
        timer = super().call_at(when + self._hidden_s(), callback, *arguments, context=context)
        self._timer_owners[id(timer)] = asyncio.current_task(self)
        return timer

    def owner_of(self, timer: asyncio.TimerHandle) -> asyncio.Task[Any] | None:
        """Return the task that set a timer, if any."""
        return self._timer_owners.get(id(timer))

    def _hidden_s(self) -> float:
        """Return how far the running task's clock is behind that of the timers; see `Clock.hides_stalls`."""
        if asyncio.current_task(self) is None:
            return 0
        return self._creator.clock.hidden_s(str(self._creator))

    def _has_timeout(self) -> bool:
        """Return whether a timer is set for something other than a sleep."""
        callbacks = (getattr(each, "_callback", None) for each in vars(self)["_scheduled"] if not each.cancelled())
        return any(getattr(each, "__name__", "") != SLEEP_CALLBACK for each in callbacks)

    def default_exception_handler(self, context: dict[str, Any]) -> None:
        error = context.get("exception")
        if error is not None and "handle" in context:
            self._creator.report("callback", error)

    def _write_to_self(self) -> None:
        self.selector.wakeup.reset(is_taken=False)

    def _make_self_pipe(self) -> None:
        """Do nothing, because the selector's lock replaces the socket pair."""

    _close_self_pipe = _make_self_pipe

    def __del__(self) -> None:
        """Do not warn if the loop is still open: the end of a run gives the object no chance to close it."""
