"""Runs one thread of the machine at a time, and talks to the simulator when all of them wait.

The threads are real, so thread-local state works unchanged. The thread that is about to wait chooses the next one, so a
program with a single thread never switches.
"""

from __future__ import annotations

import _imp
import gc
from _random import Random
from _thread import allocate_lock, get_ident, start_joinable_thread, start_new_thread
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from itertools import count
from math import ceil, inf
from typing import Final

from .c_calls import DUE_HANDLERS, can_run_handlers
from .fatal import refuse_from_any_thread
from .link import LINK

STEP_NS: Final = 1_000
"""The virtual time that a clock reading, a lock operation or a system call takes."""

BUSY_STEPS: Final = 1_000
"""The number of steps after which a machine that has not waited lets the rest of the simulation catch up."""

SPIN_ROUNDS: Final = 100
SPIN_STEPS: Final = 100
SPIN_DELAY_S: Final = 0.01
"""A thread that was busy so many times in a row is spinning. It then sleeps for this long after every few steps."""

PREEMPTION_RATES: Final = (0.0, 0.05, 0.3)
STALLS: Final = ((0.0, 0.0), (0.02, 0.03), (0.25, 0.004))
"""The share of steps at which a node's threads stall, and the longest stall in seconds. Without them, a handler would
end before the next request arrives."""

STORAGE_STALL_MAX_S: Final = 0.01

PERIOD_NS: Final = 64_000_000
"""The choices restart from the seed in each period, so that shrinking one part of a run does not change the others."""

WAITS_PER_COLLECTION: Final = 500
"""Garbage is collected after this many waits. The automatic collector depends on caches, so it would not repeat."""

OBSERVER_IDENT: Final = 1 << 30

get_real_ident: Final = get_ident


def _always() -> bool:
    return True


class Thread:
    """A thread of the machine. Its real thread starts when it first runs.

    Attributes:
        blocked_signals: Its signal mask.
        awaited_signals: Those that it waits for in `sigwait`.
        pending_signals: Those that only this thread can take.
        interruptions: The number of signals with a handler that it has taken.
    """

    def __init__(self, ident: int, body: Callable[[], object] | None) -> None:
        self.ident, self.body = ident, body
        self.is_ready: Callable[[], object] = _always
        self.deadline_ns: float = inf
        self.busy_rounds = 0
        self.is_done = self.is_stalled = False
        self.blocked_signals: frozenset[int] = frozenset()
        self.awaited_signals: frozenset[int] = frozenset()
        self.pending_signals: set[int] = set()
        self.interruptions = 0
        self.turn = allocate_lock()
        self.turn.acquire()


class Scheduler:
    """The threads of this process.

    Attributes:
        main, current: The first thread, and the running one.
        threads: Those that have not ended, in the order of their creation.
        on_idle: Called when all threads wait in calls of the program's own, if it is set.
        on_settled: Called before that. It does not wait for a spinning thread.
        has_refused_wait: Whether a call would have waited since the scheduler was last frozen.
    """

    def __init__(self) -> None:
        self._idents = count(1)
        self.main = self.current = Thread(next(self._idents), None)
        self.threads = [self.current]
        self._real_idents = {get_ident()}
        self._rng, self._preemption_rate = Random(0), 0.0
        self._stall_rate, self._stall_max_s, self._period = 0.0, 0.0, 0
        self._now_ns = self._steps = self._waits = 0
        self._is_switching, self._is_frozen = True, False
        self.on_idle: Callable[[], object] | None = None
        self.on_settled: Callable[[], object] = tuple
        self.has_refused_wait = False
        self._observer = Thread(OBSERVER_IDENT, None)

    def boot(self) -> None:
        self._rng.seed(LINK.seed + 1)
        self._preemption_rate = PREEMPTION_RATES[self._below(len(PREEMPTION_RATES))]
        self._stall_rate, self._stall_max_s = STALLS[self._below(len(STALLS)) if LINK.name in LINK.nodes else 0]
        self._now_ns, self._steps, self._waits, self._is_switching = LINK.now_ns, 0, 0, False

    @property
    def has_other_threads(self) -> bool:
        return len(self.threads) > 1

    @property
    def is_frozen(self) -> bool:
        return self._is_frozen

    def owns_real_thread(self) -> bool:
        """Return whether the caller runs in a thread of the program, and not in one that C code started."""
        return get_ident() in self._real_idents

    def spawn(self, body: Callable[[], object]) -> Thread:
        """Add a thread. `body` must not raise."""
        self._reseed()
        self.threads.append(thread := Thread(next(self._idents), body))
        thread.blocked_signals = self.current.blocked_signals
        return thread

    def interrupt(self, thread: Thread) -> None:
        """Note that `thread` has taken a signal. If the main thread waits, it runs the handler and continues to wait."""
        thread.interruptions += 1
        if thread is self.main:
            thread.deadline_ns = -inf
        self.run_handlers()

    def run_handlers(self) -> None:
        """Run the signal handlers that are due, if this is the main thread and it runs the program's Python code."""
        while self._must_run_handlers():
            DUE_HANDLERS.pop(min(DUE_HANDLERS))()

    def _must_run_handlers(self) -> bool:
        return self.current is self.main and not self._is_switching and can_run_handlers()

    @contextmanager
    def frozen(self) -> Iterator[None]:
        """Stop time and all other threads, for the debugger."""
        before = self._is_switching, self._is_frozen
        self._is_switching = self._is_frozen = True
        self.has_refused_wait = False
        try:
            yield
        finally:
            self._is_switching, self._is_frozen = before

    @contextmanager
    def observing(self) -> Iterator[None]:
        """Freeze the machine, and act as a thread that holds none of its recursive locks."""
        before, self.current = self.current, self._observer
        try:
            with self.frozen():
                yield
        finally:
            self.current = before

    def step(self) -> int:
        """Count a step of the current thread, at which others may run first. Return the monotonic time after it."""
        if get_ident() not in self._real_idents:
            refuse_from_any_thread(
                "a callback from a thread that C code started", "use a library that starts its threads with `threading`"
            )
        if self._is_switching:
            return self._now_ns
        self._now_ns += STEP_NS
        self._steps += 1
        if self._steps > SPIN_STEPS or len(self.threads) > 1:
            self._maybe_yield()
        return self._now_ns

    def access_storage(self) -> None:
        """Take a step for a file or database. A node that stalls at all does so here, where handlers share data."""
        self.step()
        if self._stall_rate and len(self.threads) > 1 and not (self._is_switching or _imp.lock_held()):
            self._stall(STORAGE_STALL_MAX_S * self._rng.random() ** 2)

    def _maybe_yield(self) -> None:
        if _imp.lock_held():  # it is a real lock
            return
        is_spinning = self.current.busy_rounds > SPIN_ROUNDS
        if self._steps > (SPIN_STEPS if is_spinning else BUSY_STEPS):
            self.current.busy_rounds += 1
            self._stall(SPIN_DELAY_S if is_spinning else 0)
        elif (draw := self._rng.random()) < self._stall_rate and len(self.threads) > 1:
            self._stall(self._stall_max_s * self._rng.random())
        elif draw < self._preemption_rate:
            self._suspend(_always, None)

    def _stall(self, duration_s: float) -> None:
        thread = self.current
        thread.is_stalled = True
        try:
            self._suspend(bool, duration_s)
        finally:
            thread.is_stalled = False

    def wait(self, is_ready: Callable[[], object], timeout_s: float | None = None) -> bool:
        """Take a step, then block until `is_ready()` or the timeout. Return whether it is ready.

        Any thread may call `is_ready`, which must have no effects.
        """
        self.step()
        if is_ready():
            return True
        if timeout_s is not None and timeout_s <= 0:
            return False
        if self._is_frozen:
            self.has_refused_wait = True
            raise RuntimeError("this call would wait, but the simulation is stopped in the debugger")
        self._waits += 1
        if self._waits % WAITS_PER_COLLECTION == 0:
            gc.collect(1 if self._waits % WAITS_PER_COLLECTION**2 else 2)
        self.current.busy_rounds = 0
        if not LINK.name:
            LINK.exchange(None)
        self._suspend(is_ready, timeout_s)
        return bool(is_ready())

    def wait_exclusively(self, is_ready: Callable[[], object]) -> None:
        """Block all threads until an event makes `is_ready()` true. This is safe while a real lock is held."""
        before, self._is_switching = self._is_switching, True
        while not is_ready():
            LINK.exchange(None)
        self._now_ns, self._is_switching = max(self._now_ns, LINK.now_ns), before

    def _suspend(self, is_ready: Callable[[], object], timeout_s: float | None) -> None:
        thread = self.current
        deadline_ns = inf if timeout_s is None or timeout_s == inf else self._now_ns + ceil(timeout_s * 1e9)
        while True:
            thread.is_ready, thread.deadline_ns = is_ready, -inf if self._must_run_handlers() else deadline_ns
            if (following := self._choose()) is not thread:
                self._resume(following)
                thread.turn.acquire()
            thread.is_ready = _always
            if not self._must_run_handlers():
                return
            self.run_handlers()

    def _choose(self) -> Thread:
        self._is_switching, threads = True, self.threads
        while not (ready := [each for each in threads if each.deadline_ns <= LINK.now_ns or each.is_ready()]):
            stalled = [each for each in threads if each.is_stalled]
            if not stalled or all(each.busy_rounds > SPIN_ROUNDS for each in stalled):
                self.on_settled()
            if self.on_idle and not stalled:
                self.on_idle()
            wake_ns = min([each.deadline_ns for each in threads])
            LINK.exchange(None if wake_ns == inf else int(wake_ns))
            self._now_ns, self._steps = max(self._now_ns, LINK.now_ns), 0
            if len(threads) > 1:
                self._reseed()
        self._is_switching = False
        return ready[0] if len(ready) == 1 else ready[self._below(len(ready))]

    def _reseed(self) -> None:
        if (period := LINK.now_ns // PERIOD_NS) != self._period:
            self._period = period
            self._rng.seed(LINK.seed + 1 + period)

    def _below(self, limit: int) -> int:
        return int(self._rng.random() * limit)

    def _resume(self, thread: Thread) -> None:
        self.current = thread
        if thread.body is None:
            thread.turn.release()
        else:
            start_new_thread(self._supervise, (thread,))

    def _supervise(self, thread: Thread) -> None:
        """Run a thread and wait for its real end, because the destructors of its local data belong to its turn."""
        idents = [get_ident()]

        def run() -> None:
            idents.append(get_ident())
            self._real_idents.update(idents)
            body, thread.body = thread.body, None
            assert body is not None
            body()

        start_joinable_thread(run).join()
        thread.is_done = True
        self.threads.remove(thread)
        following = self._choose()
        self._real_idents.difference_update(idents)
        self._resume(following)


SCHEDULER: Final = Scheduler()
step, wait = SCHEDULER.step, SCHEDULER.wait
