"""Runs workers as asyncio tasks, on a loop in one controlled thread.

Callbacks run first in, first out, as asyncio documents. The script chooses only what comes from outside the loop: when
an operation starts, when a task is cancelled and when a timer is due. Executors are threads of the scheduler, which
decides when they finish. By default, an operation starts when the loop is idle or when its task's previous one ends.

While a call is suspended, the script may also stall the loop between two callbacks. Only the clock jumps, as in a pause
of the process, so the loop itself runs the timers that are then due, in order.
"""

from __future__ import annotations

import asyncio
import inspect
from collections import deque
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any, Final

from .choices import Choice, Move
from .loop import SLEEP_CALLBACK, ControlledLoop
from .points import Place, format_place
from .scheduler import Scheduler
from .stuck import Stuck
from .thread import Thread
from .workers import Job, Worker

BUSY_MAX_S: Final = 0.0101
"""The most time that passes between two ready callbacks without a stall. More would cause unexplained timeouts."""

CLEANUP_ITERATIONS_MAX: Final = 12

TIMEOUT_CALLBACKS: Final = frozenset({"_on_timeout", "_release_waiter", "_timeout", "cancel"})
"""The names of the timer callbacks with which asyncio, async-timeout and AnyIO end a wait."""

SLEEP_CODE: Final = asyncio.sleep.__code__


class _ReadyQueue(deque[asyncio.Handle]):
    """The loop's queue of ready callbacks, which calls `take` in place of `popleft`."""

    take: Callable[[], asyncio.Handle]

    def popleft(self) -> asyncio.Handle:
        return self.take()


@dataclass(eq=False)
class _Task:
    """The state of a worker.

    Attributes:
        jobs: The jobs that it has not begun.
        job: The job in progress, or None.
        gate: The future that it awaits before its next job, or None if it has been started.
        held: Its wakeups that are kept back because only other workers may run.
        follows_stall: Whether its next job was started in a stall.
    """

    worker: Worker
    task: asyncio.Task[None] | None = None
    jobs: deque[Job] = field(default_factory=deque)
    job: Job | None = None
    gate: asyncio.Future[None] | None = None
    is_cancelled: bool = False
    held: list[asyncio.Handle] = field(default_factory=list)
    follows_stall: bool = False

    @property
    def can_start(self) -> bool:
        return bool(self.jobs) and (self.task is None or self.gate is not None)


class TaskWorkers:
    """Runs each worker in a task; see `workers.Workers`."""

    def __init__(self, scheduler: Scheduler) -> None:
        self._scheduler = scheduler
        scheduler.stalls_at_points = False
        self._thread = scheduler.spawn(0, "the event loop")
        self._loop: Any = ControlledLoop(self._thread)
        vars(self._loop)["_ready"] = self._ready = _ReadyQueue()  # the loop has no hook between callbacks
        self._ready.take, self._loop.selector.before_select = self._take_callback, self._before_select
        self._timers: Callable[[], list[asyncio.TimerHandle]] = lambda: self._loop._scheduled  # noqa: SLF001  # as above
        self._tasks: dict[Worker, _Task] = {}
        self._own_tasks: dict[asyncio.Task[Any], int] = {}
        self._active: list[_Task] = []
        self._previous: asyncio.Task[Any] | None = None
        self._has_timed_out = self._must_start = self._passes_time = False
        self._has_just_stalled = False
        self._timed_wait: asyncio.Future[Any] | None = None
        self._thread.assign(self._run_loop)

    def submit(self, worker: Worker, jobs: Sequence[Job]) -> None:
        self._tasks.setdefault(worker, _Task(worker)).jobs += jobs

    def run(self, workers: Sequence[Worker], *, passes_time: bool = True) -> bool:
        self._active = [self._tasks[worker] for worker in workers]
        self._has_timed_out, self._passes_time = False, passes_time
        for each in self._active:
            self._ready.extendleft(reversed(each.held))
            each.held.clear()
        if len(self._active) == 1 and self._active[0].can_start:
            self._start(self._active[0])
            self._ready.rotate()  # as if the task that ran the previous operation continued
        for _ in range(1 + sum(len(each.jobs) for each in self._active)):
            self._loop.selector.wakeup.reset(is_taken=False)
            self._scheduler.run([self._thread], passes_time=passes_time)
            self._must_start = any(each.can_start for each in self._active)
            if not self._must_start:
                break
        return self._is_finished()

    def report_failed_tasks(self) -> None:
        """Report the object's tasks that ended with an exception that nothing retrieved."""
        for task in self._own_tasks:
            if task._log_traceback and (error := task.exception()):  # noqa: SLF001  # asyncio would log it on deletion
                self._thread.report("task", error)

    def cancel(self, worker: Worker) -> None:
        state = self._tasks[worker]
        assert state.task is not None
        assert state.job is not None
        state.is_cancelled = True
        state.job.on_cancel()
        self._scheduler.log.trace(worker.name("task"), "cancelled", self._place(state.task), state.job.operation)
        state.task.cancel()

    def can_run(self, worker: Worker) -> bool:
        state = self._tasks[worker]
        return bool(state.held) or any(_task_of(handle) is state.task for handle in self._ready)

    def has_background_work(self) -> bool:
        return (
            any(self._state_of(_task_of(handle)) is None for handle in self._ready)
            or self._until_timer_s() <= 0
            or self._scheduler.has_background_work()
        )

    def until_wakeup_s(self) -> float:
        return min(self._until_timer_s(), self._scheduler.until_wakeup_s())

    def has_timed_out(self) -> bool:
        return self._has_timed_out

    def describe_stuck(self) -> list[Stuck]:
        running = asyncio.current_task(self._loop)
        stuck = self._scheduler.describe_stuck([] if running is None else [self._thread])
        waiting = (each for each in self._tasks.values() if each.job is not None and each.task is not running)
        return stuck + [
            Stuck(each.worker.name("task"), "waits", format_place(self._place(each.task))) for each in waiting
        ]

    # --- in the thread of the loop

    def _run_loop(self, thread: Thread) -> None:
        asyncio.set_event_loop(self._loop)
        with thread.watched():
            while not self._scheduler.is_closed:
                try:
                    self._loop.run_forever()
                except (SystemExit, KeyboardInterrupt) as error:  # the loop passes these on from callbacks
                    thread.report("callback", error)
            self._close_loop()

    def _close_loop(self) -> None:
        """End the remaining tasks while their loop runs, so that no coroutine is finalized in a later run."""
        tasks = dict.fromkeys([*(each.task for each in self._tasks.values()), *self._own_tasks])
        for iteration in range(CLEANUP_ITERATIONS_MAX):
            tasks.update(dict.fromkeys(map(_task_of, self._ready)))
            self._ready += (each.held.pop() for each in self._tasks.values() if each.held)
            pending = [task for task in tasks if task is not None and task.cancel()]
            if not pending:
                break
            if iteration >= CLEANUP_ITERATIONS_MAX // 2:  # they ignore cancellation
                for task in pending:
                    self._loop.call_soon(getattr(task.get_coro(), "close", int))
            self._loop.stop()
            with suppress(BaseException):
                self._loop.run_forever()
        with suppress(BaseException):
            self._loop.close()

    async def _serve(self, state: _Task) -> None:
        assert state.task is not None
        while True:
            if state.follows_stall:
                state.follows_stall = False
                with suppress(asyncio.CancelledError):  # as in `_await_start`
                    await asyncio.sleep(0)  # the timers that are due run first
                if self._scheduler.is_closed:
                    return
            job = state.job = state.jobs.popleft()
            result, error = None, None
            try:
                result = job.call()
                if inspect.isawaitable(result):
                    result = await result
            except BaseException as raised:  # noqa: BLE001  # raised by the object, so it is part of the history
                error = raised
            if self._scheduler.is_closed:
                return
            if state.is_cancelled:
                state.task.uncancel()
            state.job, state.is_cancelled, self._thread.is_watched = None, False, False
            if not job.finish(result, error):
                state.jobs.clear()
            self._thread.is_watched = True
            if state.jobs and self._choose("next", [Move(state.worker.number, "delay")]) is None:
                self._thread.operation, self._thread.step = state.jobs[0].operation, 0
            else:
                await self._await_start(state)

    async def _await_start(self, state: _Task) -> None:
        while True:
            state.gate = gate = self._loop.create_future()
            try:
                return await gate  # type: ignore[no-any-return]  # None
            except asyncio.CancelledError:  # the object may cancel a task that once called it
                if self._scheduler.is_closed:
                    raise

    def _start(self, state: _Task) -> None:
        self._thread.operation, self._thread.step, self._must_start = state.jobs[0].operation, 0, False
        if state.task is None:
            state.task = self._loop.create_task(self._serve(state), name=state.worker.name("task"))
        elif state.gate is not None and not state.gate.done():
            state.gate.set_result(None)
        state.gate = None

    def _is_finished(self) -> bool:
        return not any(each.job or each.jobs for each in self._active)

    def _after_callback(self) -> bool:
        """Record where the last task stopped, and pause if the workers have finished. Return whether it paused."""
        if self._timed_wait is not None:
            self._scheduler.log.has_timeout_after_stall |= self._timed_wait.done()
            self._timed_wait = None
        task, self._previous = self._previous, None
        if task is not None and self._scheduler.log.steps is not None and (place := self._place(task)):
            self._scheduler.log.trace(self._thread.name, "awaits", place)
        self._thread.name = "the event loop"
        if not (self._active and self._is_finished()):
            return False
        self._scheduler.pause(self._thread)
        return True

    def _take_callback(self) -> asyncio.Handle:
        """Let the script act, and return the first ready callback."""
        if self._scheduler.is_closed:
            return deque.popleft(self._ready)
        self._after_callback()
        self._scheduler.at_point(self._thread, None, None)
        if self._scheduler.progress.is_stalled:
            self._help_spinning_tasks()
        while self._scheduler.script is not None:
            delay_s = self._until_timer_s()
            move = self._choose("turn", self._moves(can_wait=0 < delay_s <= BUSY_MAX_S))
            if move is None:
                break
            if move.event == "stall":
                self._stall(move.stall_s)
                break
            if move.event == "wait":
                self._scheduler.clock.advance(delay_s)
            self._apply(move)
        self._has_just_stalled = False
        handle = deque.popleft(self._ready)
        task = _task_of(handle)
        state = self._state_of(task)
        if state is not None and state.job is not None and state not in self._active:
            state.held.append(handle)
            return asyncio.Handle(int, (), self._loop)
        if isinstance(handle, asyncio.TimerHandle):
            self._note_timer(handle)
        if state is not None:
            self._thread.name = state.worker.name("task")
        elif task is not None:
            self._thread.name = f"the object's own task {self._own_tasks.setdefault(task, len(self._own_tasks) + 1)}"
        else:
            self._thread.name = "a callback"
        self._previous = task
        return handle

    def _note_timer(self, timer: asyncio.TimerHandle) -> None:
        """Record whether a timer that is about to run is a timeout.

        One that is written by hand wakes the task that set it, or ends a task that is only a sleep. The expiry of a
        lease does neither, because its holder continues unaware.
        """
        name = getattr(_callback_of(timer), "__name__", "")
        self._has_timed_out |= name in TIMEOUT_CALLBACKS
        if not self._scheduler.log.stalls or timer.cancelled():
            return
        owner = self._loop.owner_of(timer)
        awaited = getattr(owner, "_fut_waiter", None)
        if name in TIMEOUT_CALLBACKS or _is_only_sleep(owner):
            self._scheduler.log.has_timeout_after_stall = True
        elif name != SLEEP_CALLBACK and awaited is not None and not awaited.done():
            self._timed_wait = awaited  # `_after_callback` sees whether the timer has ended it

    def _can_stall(self) -> bool:
        """Return whether a call is suspended, and a stall would overtake no background work and no real reply."""
        return (
            self._scheduler.script is not None
            and not self._has_just_stalled
            and self._scheduler.can_stall(self._thread)
            and any(each.job and not each.worker.is_main for each in self._active)
            and not self.has_background_work()
            and not self._loop.selector.get_map()
        )

    def _stall(self, duration_s: float) -> None:
        suspended = next(each for each in self._active if each.job)
        self._scheduler.log.trace(suspended.worker.name("task"), "loop stalls")
        self._scheduler.pass_stall(duration_s)
        self._has_just_stalled = True

    def _help_spinning_tasks(self) -> None:
        """Do what would happen if the loop were idle, because tasks that spin on `sleep(0)` keep it busy."""
        if state := next((each for each in self._active if each.can_start), None):
            self._start(state)
        elif self._passes_time and 0 < (delay_s := self._until_timer_s()) < float("inf"):
            self._scheduler.clock.advance(delay_s)
            self._scheduler.progress.has_yielded = True

    def _before_select(self, timeout: float | None) -> bool:
        if self._scheduler.is_closed or self._after_callback() or timeout == 0:
            return False
        may_progress = timeout is not None or self._scheduler.has_background_work(or_later=True)
        is_busy = any(each.job for each in self._active)
        can_start = any(each.can_start for each in self._active)
        moves = self._moves(can_wait=can_start and is_busy and may_progress and not self._must_start)
        default = moves.pop(0) if can_start else Move(0, "wait")
        move = self._choose("idle", moves, default) or default
        if move.event == "stall":
            self._stall(move.stall_s)
            if can_start:
                self._tasks[Worker(default.to)].follows_stall = True
                self._apply(default)
            return False  # `timeout` is out of date
        self._apply(move)
        return move.event == "wait"

    def _moves(self, *, can_wait: bool) -> list[Move]:
        states = [each for each in self._active if not each.worker.is_main]
        moves = [Move(each.worker.number, "start") for each in self._active if each.can_start]
        moves += [Move(each.worker.number, "cancel") for each in states if each.job and not each.is_cancelled]
        return [*moves, Move(0, "wait")] if can_wait and states else moves

    def _choose(self, kind: str, moves: list[Move], default: Move | None = None) -> Move | None:
        thread = self._thread
        thread.step += 1
        woken = [move.to for move in moves if move.event == "cancel" and self.can_run(Worker(move.to))]
        can_stall = kind != "next" and self._can_stall()
        choice = Choice(kind, thread.operation, thread.step, 0, moves, default, woken=woken, can_stall_loop=can_stall)
        return self._scheduler.choose(choice)

    def _apply(self, move: Move) -> None:
        if move.event == "start":
            self._start(next(each for each in self._active if each.worker.number == move.to))
        elif move.event == "cancel":
            self.cancel(Worker(move.to))

    def _until_timer_s(self) -> float:
        now: float = self._loop.time()
        return min((timer.when() for timer in self._timers() if not timer.cancelled()), default=float("inf")) - now

    def _state_of(self, task: asyncio.Task[Any] | None) -> _Task | None:
        return None if task is None else next((each for each in self._tasks.values() if each.task is task), None)

    def _place(self, task: asyncio.Task[Any] | None) -> Place | None:
        """Return the innermost location in the user's code at which a task is suspended."""
        place, coroutine = None, task.get_coro() if task else None
        while frame := getattr(coroutine, "cr_frame", None) or getattr(coroutine, "gi_frame", None):
            if self._scheduler.points.of(frame.f_code) is not None:
                place = frame.f_code, frame.f_lasti
            coroutine = getattr(coroutine, "cr_await", None) or getattr(coroutine, "gi_yieldfrom", None)
        return place


def _callback_of(handle: asyncio.Handle) -> object:
    return getattr(handle, "_callback", None)


def _is_only_sleep(task: asyncio.Task[Any] | None) -> bool:
    return task is not None and getattr(task.get_coro(), "cr_code", None) is SLEEP_CODE


def _task_of(handle: asyncio.Handle) -> asyncio.Task[Any] | None:
    """Return the task that a callback resumes, if any."""
    owner = getattr(_callback_of(handle), "__self__", None)
    return owner if isinstance(owner, asyncio.Task) else None
