"""Chooses the thread that runs, and lets time pass when none can.

Computing takes no virtual time, so a handler would end before the next request arrives. Three kinds of stall let them
overlap. A thread may stall briefly before a call. When data arrives, the whole server may wait a moment, and then
handle all that came together. And one of the next few calls may stall its thread for much longer.
"""

from __future__ import annotations

from random import Random
from typing import Final, NoReturn

from ..core.link import LINK
from ..core.scheduler import BUSY_STEPS, PERIOD_NS, SPIN_ROUNDS, SPIN_STEPS, STEP_NS
from ..linux.aio import complete_synced_requests
from ..linux.dispatch import EXECUTABLE, system_call
from ..linux.process import Blocked
from ..linux.waits import CLOCK, NEVER, TIMERS, Wait, never_ready
from .delivery import is_interrupted
from .signals import BLOCKABLE
from .tasks import TASKS, Thread

# Each start of a server draws a rate for each kind of stall.
CALL_STALL_RATES: Final = (0.0, 0.01, 0.05)
ARRIVAL_STALL_RATES: Final = (0.0, 0.25, 0.75)
CALL_STALLS_NS: Final = (0, 0, 200_000, 2_000_000)
SERVER_STALLS_NS: Final = (1_000_000, 1_000_000, 8_000_000)
HANDLER_STALLS_NS: Final = (500_000, 2_000_000, 8_000_000, 30_000_000)
HANDLER_CALLS_MAX: Final = 16

RUNTIME_CALLS: Final = frozenset(
    {
        *("brk", "madvise", "mmap", "mprotect", "mremap", "munmap"),
        *("clone", "clone3", "futex", "getcpu", "getpid", "gettid", "rt_sigprocmask", "rt_sigreturn", "tgkill"),
    }
)
"""The calls before which no thread stalls. Allocators and runtimes make them in sections for whose end other threads
spin, and a thread that spins cannot be preempted."""

RUNTIME_CALLS_MAX: Final = 10 * BUSY_STEPS
"""After so many calls without a wait, time passes even before one of those."""

BUSY_NS: Final = 1_000_000
"""The time that passes after `BUSY_STEPS` calls without a wait."""

YIELD_NS: Final = 20_000
BACKOFF_ROUNDS: Final = 16
BACKOFF_MAX_NS: Final = 10_000_000


class _Backoff(Wait):
    """A wait that the thread did not ask for."""


def _delay_busy(thread: Thread, delay_ns: int) -> int:
    """Return when a busy thread may continue. The delay grows until it waits, so that endless polling stays cheap."""
    thread.busy_rounds += 1
    delay_ns *= 1 + thread.busy_rounds // BACKOFF_ROUNDS
    return CLOCK.now_ns + min(delay_ns, BACKOFF_MAX_NS)


def back_off(result: int) -> NoReturn:
    """Let time pass for a thread that polls, and then give it the result."""
    raise _Backoff(never_ready, lambda: result, _delay_busy(TASKS.current, YIELD_NS), on_signal=lambda: result)


@system_call("sched_yield", only=EXECUTABLE)
def _yield() -> NoReturn:
    back_off(0)


def block(thread: Thread, blocked: Blocked) -> None:
    """Make a thread wait as its call has asked."""
    thread.blocked = blocked.with_traceback(None)
    thread.is_ready = blocked.is_ready
    thread.until_ns = NEVER
    if blocked.file:
        thread.hold_file(blocked.file)
    if not isinstance(blocked, _Backoff):
        thread.busy_rounds = 0
    if isinstance(blocked, Wait):
        thread.until_ns = blocked.until_ns
        if blocked.mask is not None:
            thread.saved_mask = thread.mask
            thread.mask = blocked.mask & BLOCKABLE


class Scheduler:
    """Makes all random choices about threads."""

    def __init__(self) -> None:
        self._rng = Random(LINK.seed)  # noqa: S311  # it has to be predictable
        self._call_stall_rate = self._rng.choice(CALL_STALL_RATES)
        self._server_stall_rate = self._rng.choice(ARRIVAL_STALL_RATES)
        self._handler_stall_rate = self._rng.choice(ARRIVAL_STALL_RATES)
        self._period = 0
        self._calls = 0  # since time last passed
        self._stalling_call = 0

    def maybe_stall(self, thread: Thread) -> bool:
        """Count the call that a thread is about to make, and return whether it stalls first."""
        self._calls += 1
        if thread.call in RUNTIME_CALLS and self._calls <= RUNTIME_CALLS_MAX:
            if self._calls == self._stalling_call:
                self._stalling_call += 1
            return False
        if self._calls > (SPIN_STEPS if thread.busy_rounds > SPIN_ROUNDS else BUSY_STEPS):
            thread.until_ns = _delay_busy(thread, BUSY_NS)
        elif len(TASKS.threads) == 1:
            return False
        elif self._calls == self._stalling_call:
            thread.until_ns = LINK.now_ns + self._rng.choice(HANDLER_STALLS_NS)
        elif self._rng.random() < self._call_stall_rate:
            thread.until_ns = LINK.now_ns
            if LINK.sends:  # a start has so many calls that their stalls would add up to an outage
                thread.until_ns += self._rng.choice(CALL_STALLS_NS)
        else:
            return False
        thread.is_ready = never_ready
        return True

    def switch(self) -> Thread:
        """Wait until a thread can run, make it the current one, and return it."""
        ready = _list_ready()
        while not ready:
            ready = self._wait()
        thread = ready[0] if len(ready) == 1 else self._rng.choice(ready)
        if thread is not TASKS.current:
            TASKS.switch(thread)
        return thread

    def _wait(self) -> list[Thread]:
        """Wait for an event or the next deadline, and return the threads that can then run."""
        deadlines = [thread.until_ns for thread in TASKS.threads]
        deadlines += TIMERS.values()
        until_ns = min(deadlines)
        _pass_time(until_ns)
        self._calls = 0
        self._stalling_call = 0
        ready = _list_ready()
        if not ready or LINK.now_ns >= until_ns:
            return ready

        self._reseed()
        if self._rng.random() < self._handler_stall_rate:
            self._stalling_call = self._rng.randint(1, HANDLER_CALLS_MAX)
        if self._rng.random() >= self._server_stall_rate:
            return ready
        end_ns = LINK.now_ns + self._rng.choice(SERVER_STALLS_NS)
        while LINK.now_ns < end_ns:
            _pass_time(end_ns)
        return _list_ready()

    def _reseed(self) -> None:
        period = LINK.now_ns // PERIOD_NS
        if period != self._period:
            self._period = period
            self._rng.seed(LINK.seed + period)


def _list_ready() -> list[Thread]:
    now_ns = LINK.now_ns
    return [
        thread
        for thread in TASKS.threads
        if thread.until_ns <= now_ns
        or (thread.is_ready is not never_ready and thread.is_ready())  # the call costs more than the comparison
        or ((thread.pending or thread.process.pending) and is_interrupted(thread))
    ]


def _pass_time(until_ns: int) -> None:
    LINK.exchange(None if until_ns >= NEVER else max(until_ns, LINK.now_ns + STEP_NS))
    CLOCK.now_ns = max(CLOCK.now_ns, LINK.now_ns)
    complete_synced_requests()
    for expire, time_ns in list(TIMERS.items()):
        if time_ns <= LINK.now_ns:
            del TIMERS[expire]
            expire()
