"""A cooperative scheduler that runs one thread at a time, and picks the next thread at each switch point.

A thread runs until the script switches it, or until it waits or finishes; then the next thread runs, in round-robin
order. A run is therefore a function of its script, as long as threads only wait for locks, conditions, queues or time.
A thread that blocks on anything else (a socket, a lock created in C) is detected by its lack of progress. The others
then continue without it, and the run is no longer controlled.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Sequence
from typing import Final

from ..plan import Script, Switch
from .locks import REAL_LOCK
from .points import Place, Points, format_place
from .thread import Stuck, Thread, describe_stuck

POLL_S: Final = 0.02
BLOCKED_POLLS: Final = 3
"""The number of polls without progress after which the running thread counts as blocked outside the scheduler."""

HANG_POLLS: Final = 100
"""The number of polls without progress in any thread after which the object counts as hanging."""

YIELD_STEPS: Final = 1_000
"""A thread yields after this many switch points in one operation, because it may be spinning on another thread."""

STEPS_MAX: Final = 20_000
"""The number of switch points in one operation after which a thread counts as looping forever, if no other can run."""

MOVES_MAX: Final = 2_000_000
"""The maximum total number of switch points in a run."""


class Scheduler:
    """Schedules the threads of one run: successive groups of client threads, and the threads that the object starts.

    Args:
        script: Decides the switches.
        points: The switch points at which the script is consulted.
        gil_points_only: Whether to switch only at points where this interpreter can do so by itself.

    Attributes:
        switches: The switches made, which can be replayed as a script.
        places: The location of each switch, or None if it was between operations.
        stuck: The position of each thread if none could continue. Otherwise empty.
        external_block: Where a thread blocked outside the scheduler's control, or "".
        is_closed: Whether the run is over, so that remaining threads must exit.
    """

    def __init__(self, script: Script, points: Points, *, gil_points_only: bool = False) -> None:
        self.script, self.points, self.gil_points_only = script, points, gil_points_only
        self.switches: list[Switch] = []
        self.places: list[Place | None] = []
        self.stuck: list[Stuck] = []
        self.external_block = ""
        self.is_closed = self._is_stuck = False
        self._clients: list[Thread] = []
        self._object_threads: list[Thread] = []
        self._by_number: dict[int, Thread] = {}
        self._running: Thread | None = None
        self._moves = 0
        self._guard, self._run_ended = REAL_LOCK(), REAL_LOCK()
        self._run_ended.acquire()
        self._preexisting_threads = frozenset(sys._current_frames())  # noqa: SLF001  # there is no other list of all threads

    def run(self, bodies: Sequence[Callable[[Thread], None]]) -> None:
        """Run each body in its own thread, until all have finished or none can continue."""
        self._clients = [Thread(number, self, body) for number, body in enumerate(bodies)]
        self._by_number = {thread.number: thread for thread in (*self._clients, *self._object_threads)}
        for thread in self._clients:
            thread.start()
        with self._guard:
            self._dispatch(None)
        self._watch()
        if self._is_stuck:
            frames = sys._current_frames()  # noqa: SLF001  # as above
            unfinished = [thread for thread in (*self._clients, *self._object_threads) if not thread.is_done]
            descriptions = [
                (thread, describe_stuck(thread, frames.get(thread.identity), self.points)) for thread in unfinished
            ]
            self.stuck = [each for thread, each in descriptions if thread.number >= 0 or each.is_locked_out]

    def adopt(self, function: Callable[[], object]) -> Thread:
        """Create a controlled thread for a function that the object starts."""

        def body(thread: Thread) -> None:
            with thread.watched():
                function()

        thread = Thread(-1 - len(self._object_threads), self, body)
        self._object_threads.append(thread)
        self._by_number[thread.number] = thread
        return thread

    def close(self) -> None:
        """Stop all remaining threads."""
        self.is_closed = True
        unfinished = [thread for thread in (*self._clients, *self._object_threads) if not thread.is_done]
        for thread in unfinished:
            thread.wake()
        for thread in unfinished:
            previous_token = ""
            for _ in range(HANG_POLLS):
                if thread.join(POLL_S) or (previous_token and previous_token == thread.blocked_token()):
                    break
                previous_token = thread.blocked_token()

    # --- called by threads

    def at_point(self, thread: Thread, place: Place | None, *, is_possible_with_gil: bool) -> None:
        """Switch to another thread if the script says so."""
        if self.is_closed or self._running is not thread:
            self._rejoin(thread)
        self._moves += 1
        thread.step += 1
        to = (
            self.script(thread.operation, thread.step, self._by_number)
            if is_possible_with_gil or not self.gil_points_only
            else None
        )
        other = None if to is None else self._by_number.get(to)
        if other is not None and other is not thread and other.can_run:
            self.switches.append(Switch(thread.operation, thread.step, other.number))
            self.places.append(place)
            with self._guard:
                self._give_turn(other)
            thread.await_turn()
        elif thread.step % YIELD_STEPS == 0:
            self.leave(thread)

    def leave(self, thread: Thread) -> None:
        """Run the next runnable thread, because `thread` waits, sleeps or has finished."""
        with self._guard:
            thread.is_blocked_externally = False
            if not self.is_closed and self._running in {thread, None}:
                self._dispatch(thread)
        if not thread.is_done:
            thread.await_turn()

    def _rejoin(self, thread: Thread) -> None:
        """Resume a thread that was blocked outside the scheduler: now if no thread is running, or else at its turn."""
        if self.is_closed:
            thread.end()
        with self._guard:
            thread.is_blocked_externally = False
            if self._running is None:
                self._running = thread
                return
        thread.await_turn()

    # --- called with `_guard` held

    def _give_turn(self, thread: Thread) -> None:
        self._moves += 1
        self._running = thread
        thread.wake()

    def _dispatch(self, after: Thread | None) -> None:
        """Run the next runnable thread. If all are waiting, time out the one with the shortest timeout."""
        self._running = None
        if all(thread.is_done for thread in self._clients):
            self._end()
            return
        threads = list(self._by_number.values())
        at = threads.index(after) + 1 if after in threads else 0
        round_robin = threads[at:] + threads[:at]
        ready = next((thread for thread in round_robin if thread.can_run), None)
        if ready is None:
            timed = [thread for thread in round_robin if thread.lock is not None and thread.timeout_s is not None]
            ready = min(timed, key=lambda thread: thread.timeout_s or 0, default=None)
            if ready is not None:
                ready.time_out()
        if self._is_endless() or (ready is None and not self._may_be_unblocked()):
            self._stop()
        elif ready is not None:
            self._give_turn(ready)

    def _is_endless(self) -> bool:
        """Return whether some client threads loop forever while all others wait."""
        looping = [thread for thread in self._clients if thread.step > STEPS_MAX and not thread.is_done]
        others = (thread for thread in self._clients if thread not in looping)
        return self._moves > MOVES_MAX or (bool(looping) and not any(thread.can_run for thread in others))

    def _may_be_unblocked(self) -> bool:
        """Return whether an uncontrolled thread could still unblock a controlled one."""
        threads = self._by_number.values()
        known = self._preexisting_threads.union(thread.identity for thread in threads)
        return any(thread.is_blocked_externally for thread in threads) or not known.issuperset(sys._current_frames())  # noqa: SLF001  # as above

    def _stop(self) -> None:
        """End the run because no thread can continue."""
        self._is_stuck = True
        self._end()

    def _end(self) -> None:
        if self._run_ended.locked():
            self._run_ended.release()

    # --- called in the main thread

    def _watch(self) -> None:
        """Detect a thread that blocks outside the scheduler's control, and let the others run."""
        previous_sample: list[object] = []
        idle_polls = 0
        while not self._run_ended.acquire(timeout=POLL_S):
            moves, threads = self._moves, list(self._by_number.values())
            tokens = [
                thread.blocked_token() for thread in threads if thread is self._running or thread.is_blocked_externally
            ]
            sample = [moves, *tokens]
            idle_polls, previous_sample = (
                idle_polls + 1 if sample == previous_sample and "" not in tokens else 0,
                sample,
            )
            with self._guard:
                if moves == self._moves and (idle_polls >= BLOCKED_POLLS or self._running is None):
                    self._bypass(is_hanging=idle_polls >= HANG_POLLS)

    def _bypass(self, *, is_hanging: bool) -> None:
        blocked = self._running
        if blocked is not None:
            blocked.is_blocked_externally = True
            self.external_block = format_place(self.points.innermost(sys._current_frames().get(blocked.identity)))  # noqa: SLF001  # as above
            self._dispatch(blocked)
        elif is_hanging:
            self._stop()
        elif any(thread.can_run for thread in self._by_number.values()):
            self._dispatch(None)
