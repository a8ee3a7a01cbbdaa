"""An executor that runs seeds sequentially in this process, for debugging or when subprocesses are unavailable."""

from __future__ import annotations

import gc
import os
import threading
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager, nullcontext
from time import process_time
from typing import Any, Final, NoReturn

from ....usercode.blame import RunKilled, choose_line, list_lines
from ....usercode.time_limits import TimeUp, polled_limit, time_limit
from ...plan import Plan, write_plan
from ...plan_listeners import read_progress, reporting_plans, reset_progress
from .backlog import Backlog
from .contract import Job, Limits, SeedResult, add_line
from .memory_meter import MemoryMeter
from .processes import data_size, limiting_memory, peak_memory
from .seed_timer import SeedTimer
from .work import HANG_TIMEOUT_S, MEMORY_MAX, call_with_retry

UNSAMPLED_SHARE: Final = 0.25
"""The share of its timeout for which a seed runs before a signal samples its progress."""


class Inline:
    """An in-process executor.

    A seed is lost if it calls `os._exit` or `os.abort`, raises `MemoryError`, or one of its runs uses more than
    `hang_s` seconds of CPU time, or adds more than `memory_max` bytes to what was in use before the first seed. One
    that crashes or hangs in native code does the same to this process.
    """

    def __init__(self, *, hang_s: float | None = None, memory_max: int = MEMORY_MAX) -> None:
        self._backlog = Backlog(block_s=0, block_max=1)
        self._hang_s = hang_s
        self.limits = Limits(hang_s or HANG_TIMEOUT_S, memory_max)
        self._memory: _MemoryLimit | None = None

    def submit(self, job: Job, *, first: bool = False) -> None:
        """Queue a job, at the front if `first` is true."""
        self._backlog.add(job, first=first)

    def completed(self) -> Iterator[SeedResult]:
        """Run the seeds in order and yield their results."""
        while job := self._backlog.next_block(1):
            yield self._run(job, job.seeds[0])

    def cancel(self, key: str | None = None) -> None:
        """Drop the remaining seeds of a job, or of all jobs if `key` is None."""
        self._backlog.discard(key)

    def _run(self, job: Job, seed: int) -> SeedResult:
        """Run one seed. Once it has been killed it has no result, even if its code caught the exception."""
        reasons: list[str] = []
        plans: deque[Plan] = deque(maxlen=1)
        line = ""
        is_stuck = False

        def kill(reason: str) -> NoReturn:
            reasons.append(reason)
            raise RunKilled(reason)

        def sample_waited_s() -> float:
            timer.add_sample(process_time() - began_s, read_progress())
            return timer.waited_s

        def record_plan(plan: Plan) -> None:
            plans.append(plan)
            sample_waited_s()

        if self._memory is None:
            self._memory = _MemoryLimit(self.limits.memory_max)
        meter = self._memory.meter
        reset_progress()
        began_s = process_time()
        timer = SeedTimer(job.timeout_factor)
        limit_s = job.timeout_factor * (self._hang_s or 0)
        # Both sides are scaled, so that the sampling begins early, and the seed ends when it has waited for `limit_s`.
        limit = time_limit(
            UNSAMPLED_SHARE * limit_s, clock="cpu", elapsed_s=lambda: UNSAMPLED_SHARE * sample_waited_s()
        )
        try:
            with _exits_intercepted(kill), reporting_plans(record_plan), self._memory.enforced(), limit:
                result = call_with_retry(job.work, seed)
        except TimeUp as error:
            line = choose_line(list_lines(error))
            is_stuck = bool(line)
            reasons.append(timer.describe_timeout(limit_s, line))
        except MemoryError as error:
            line = choose_line(list_lines(error))
            reasons.append(add_line("ran out of memory", line) + " (--memory)")
        except RunKilled as reason:
            reasons.append(str(reason))
        if meter.is_exceeded:
            reasons = [meter.describe_excess(line)]
            is_stuck = True
            gc.collect()  # The next seed must have its whole limit, but not on top of this one's garbage.
            self._memory = None
        if reasons:
            plan = write_plan(plans[0]) if plans else b""
            return SeedResult(job.key, seed, None, f"seed {seed} {reasons[0]}", plan, is_stuck)
        return SeedResult(job.key, seed, result)


class _MemoryLimit:
    """Does for this process what a worker and its parent do together. Only what is added from now on counts."""

    def __init__(self, memory_max: int) -> None:
        self.meter = MemoryMeter(os.getpid(), memory_max, is_relative=True)
        self._data_max = data_size() + memory_max
        self._peak_max = peak_memory() + memory_max

    @contextmanager
    def enforced(self) -> Iterator[None]:
        """End the block with `TimeUp` or `MemoryError` if it exceeds the limit, and record that in `meter`."""
        # Native code can keep the sampling thread from running. The kernel's limit is one for all threads.
        is_main = threading.current_thread() is threading.main_thread()
        try:
            with (
                polled_limit(lambda: self.meter.poll(read_progress().folder), self.meter.delay_s),
                limiting_memory(self._data_max) if is_main else nullcontext(),
            ):
                yield
        finally:
            self.meter.is_exceeded |= peak_memory() > self._peak_max  # The block may have caught its `MemoryError`.


@contextmanager
def _exits_intercepted(kill: Callable[[str], NoReturn]) -> Iterator[None]:
    """Make `os._exit` and `os.abort` call `kill` on this thread. An exit with status 0 would look like a pass."""
    owner = os.getpid(), threading.get_ident()
    originals = {name: getattr(os, name) for name in ("_exit", "abort")}

    def intercept(name: str) -> Callable[..., Any]:
        def call(*arguments: Any) -> Any:
            if (os.getpid(), threading.get_ident()) == owner:
                kill(f"tried to kill its process (os.{name})")
            return originals[name](*arguments)

        return call

    vars(os).update({name: intercept(name) for name in originals})
    try:
        yield
    finally:
        vars(os).update(originals)
