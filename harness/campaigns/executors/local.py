"""An executor that runs seeds in a pool of long-lived worker processes on this machine."""

from __future__ import annotations

import os
import sys
from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from functools import partial
from math import inf
from multiprocessing.connection import wait
from typing import Final

from ....histories.errors import UsageError
from ....usercode.derived import DERIVED, DerivedData, receive_derived
from ....usercode.sources import record_imports, sources_on_disk
from ...plan_listeners import Progress
from ...temporary_space import require_temporary_space
from .. import hash_seeds
from .backlog import Backlog
from .contract import Job, Limits, SeedResult
from .processes import kill_tree
from .work import HANG_TIMEOUT_S, MEMORY_MAX, WorkerNotice
from .worker import Worker

BLOCK_S: Final = 0.5
"""Target duration of a block."""
BLOCK_MAX: Final = 1_000

START_TIMEOUT_S: Final = 120.0
"""Timeout for a worker's first message, long enough for a busy machine."""

SLOW_S: Final = 10.0
"""Time after which the user is told where a seed is. It may still finish."""
NOTICES_MAX: Final = 3
"""Number of such notices, beyond which the code is evidently slow throughout."""

LEFTOVER_SHARE_MAX: Final = 1 / 16
"""A seed that exceeds the memory limit is not repeated if earlier seeds left at most this share of it in use."""

UNEXPLAINED_EXITS_MAX: Final = 5
"""Number of consecutive workers that may exit between seeds before the executor raises an error."""


class Local:
    """A pool of worker processes, each with its own connection.

    If a seed kills its worker, a new worker continues the block. A seed is lost only if it hangs or also kills the new
    worker, so it is not blamed for state left by an earlier seed or for an external signal. Without `repeats_seeds`,
    it is lost the first time.

    Attributes:
        notify: Shows a message to the user.
    """

    repeats_seeds = True

    def __init__(
        self,
        jobs: int,
        *,
        hang_s: float = HANG_TIMEOUT_S,
        memory_max: int = MEMORY_MAX,
        hash_seed: str | None = None,
        setup: Callable[[], object] | None = None,
    ) -> None:
        """Use up to `jobs` workers, each limited to `memory_max` bytes together with its descendants.

        Each worker first calls `setup`. By default, it pins the user's files as they are when the first worker starts,
        so that an edit during a campaign does not reach the workers that start later.
        """
        self._hash_seed, self._setup = hash_seed, setup
        self._sources: dict[str, bytes] = {}
        self._environment: Mapping[str, str] | None = None
        self._jobs, self._hang_s, self._memory_max = jobs, hang_s, memory_max
        self._backlog = Backlog(block_s=BLOCK_S, block_max=BLOCK_MAX)
        self._workers: list[Worker] = []
        self._suspects: set[tuple[str, int]] = set()
        self._unexplained_exits = 0
        self._slow_lines: set[str] = set()
        self.limits = Limits(hang_s, memory_max)
        self.notify: Callable[[str], None] = lambda _: None

    @classmethod
    def unrestricted(cls, jobs: int) -> Local:
        """Return a pool with no limits and this process's environment, which the programs that it starts inherit."""
        pool = cls(jobs, hang_s=inf, memory_max=sys.maxsize)
        pool._environment = dict(os.environ)
        return pool

    def submit(self, job: Job, *, first: bool = False) -> None:
        """Queue a job, at the front if `first` is true."""
        self._backlog.add(job, first=first)

    def completed(self, is_abandoned: Callable[[], bool] = lambda: False) -> Iterator[SeedResult]:
        """Yield the result of each seed as it finishes, until `is_abandoned`, which is called every second."""
        while not is_abandoned() and self._dispatch():
            busy = [worker for worker in self._workers if worker.seeds]
            poll_s = min((each.meter.delay_s for each in busy if each.monitor and each.has_started), default=1.0)
            wait([worker.connection for worker in busy], poll_s)
            for worker in busy:
                yield from self._collect(worker)
                limit_s = self._choose_timeout(worker)
                if worker.waited_s() > limit_s:
                    yield from self._kill_hung(worker, limit_s)
                elif worker.seeds and (reason := worker.exit_reason()):
                    yield from self._replace(worker, reason)
                elif line := self._find_stuck_run(worker):
                    yield from self._kill(worker, self._hang_s, line)
                else:
                    self._notify_if_slow(worker, limit_s)
                    yield from self._check_memory(worker)

    def cancel(self, key: str | None = None) -> None:
        """Drop the seeds of a job that are not yet assigned to a worker, or stop everything if `key` is None."""
        self._backlog.discard(key)
        while key is None and self._workers:
            self._remove(self._workers[0])

    def read_progress(self) -> list[Progress]:
        return [worker.monitor.read_progress() for worker in self._workers if worker.monitor and worker.seeds]

    def _choose_timeout(self, worker: Worker) -> float:
        if not worker.has_started:
            return START_TIMEOUT_S
        limit_s = worker.block.timeout_factor * self._hang_s
        return max(limit_s, START_TIMEOUT_S) if worker.is_loading else limit_s

    def _kill_hung(self, worker: Worker, limit_s: float) -> Iterator[SeedResult]:
        line = worker.sample_line()
        yield from self._collect(worker)  # The seed may have finished meanwhile.
        if worker.waited_s() > limit_s:
            yield from self._kill(worker, limit_s, line)

    def _find_stuck_run(self, worker: Worker) -> str:
        """Return the user's line at which a job with a longer timeout has stalled for that of one run, or ""."""
        if worker.block.timeout_factor == 1 or worker.stalled_s() <= self._hang_s:
            return ""
        line = worker.sample_line()
        return line if worker.stalled_s() > self._hang_s else ""  # The run may have finished meanwhile.

    def _kill(self, worker: Worker, limit_s: float, line: str) -> Iterator[SeedResult]:
        kill_tree(worker.process)
        reason = worker.seed_timer.describe_timeout(limit_s, line)
        yield from self._replace(worker, reason, is_certain=True, is_stuck=bool(line))

    def _check_memory(self, worker: Worker) -> Iterator[SeedResult]:
        if not worker.seeds:
            return
        sampled_seed = worker.culprit()
        if reason := worker.kill_if_too_large():
            was_small = worker.earlier_bytes <= LEFTOVER_SHARE_MAX * self._memory_max
            is_certain = was_small and worker.culprit() == sampled_seed
            yield from self._replace(worker, reason, is_certain=is_certain, is_stuck=True)

    def _notify_if_slow(self, worker: Worker, limit_s: float) -> None:
        slow_s = worker.block.timeout_factor * SLOW_S
        if worker.is_sampled or worker.waited_s() < slow_s or len(self._slow_lines) >= NOTICES_MAX:
            return
        worker.is_sampled = True
        line = worker.sample_line()
        if line and line not in self._slow_lines:
            self._slow_lines.add(line)
            self.notify(f"still running at {line} after {slow_s:g} s; the run will be killed after {limit_s:g} s")

    def _dispatch(self) -> bool:
        """Give each idle worker a block, and return whether any worker is busy."""
        idle = sum(not worker.seeds for worker in self._workers)
        while len(self._workers) < self._jobs and len(self._backlog) > idle:
            self._workers.append(self._start_worker())
            idle += 1
        for worker in self._workers:
            if not worker.seeds and (block := self._backlog.next_block(self._jobs)):
                worker.assign(block)
        return any(worker.seeds for worker in self._workers)

    def _start_worker(self) -> Worker:
        self._sources = self._sources or sources_on_disk()
        setup = self._setup or partial(_set_up, self._sources, DERIVED, self._environment)
        hash_seed = self._hash_seed or hash_seeds.PINNED or "0"
        return Worker.start(self._memory_max, hash_seed, setup, is_watched=self._environment is None)

    def _collect(self, worker: Worker) -> Iterator[SeedResult]:
        """Yield the results that the worker has already sent."""
        for seed, reply in worker.replies():
            if isinstance(reply, WorkerNotice):
                reply.pass_on()
            else:
                self._unexplained_exits = 0
                yield reply.to_result(worker.block.key, seed, self._backlog)

    def _replace(
        self, worker: Worker, reason: str, *, is_certain: bool = False, is_stuck: bool = False
    ) -> Iterator[SeedResult]:
        """Replace a dead worker and continue its block, without the seed that certainly killed it, if any."""
        yield from self._collect(worker)  # results sent before it died
        culprit, remaining = worker.culprit(), list(worker.seeds)
        plan = worker.monitor.read_plan() if worker.monitor else b""
        require_temporary_space()  # A worker dies if the file that it shares with us cannot grow.
        self._remove(worker)
        self._check_exit(worker, culprit, reason)
        if culprit is not None:
            remaining.remove(culprit)
            if is_certain or not self.repeats_seeds or (worker.block.key, culprit) in self._suspects:
                # The rest of the block goes back first, so that the caller can cancel it.
                self._backlog.add(replace(worker.block, seeds=remaining), first=True)
                yield SeedResult(worker.block.key, culprit, None, f"seed {culprit} {reason}", plan, is_stuck)
                return
            self._suspects.add((worker.block.key, culprit))
            remaining.insert(0, culprit)
        if remaining:
            replacement = self._start_worker()
            replacement.assign(replace(worker.block, seeds=remaining))
            self._workers.append(replacement)

    def _remove(self, worker: Worker) -> None:
        worker.seeds.clear()
        worker.close()
        self._workers.remove(worker)

    def _check_exit(self, worker: Worker, culprit: int | None, reason: str) -> None:
        """Raise an error if the worker failed to start, or if too many workers exited between seeds."""
        self._unexplained_exits += culprit is None
        advice = "check --memory, `ulimit -a` and the free memory"
        if not worker.has_started:
            raise UsageError(f"cannot start a worker process: {sys.executable}: {reason}; {advice}")
        if self._unexplained_exits > UNEXPLAINED_EXITS_MAX:
            problem = f"{self._unexplained_exits} workers in a row ended between two seeds"
            raise UsageError(f"{problem}; the last {reason}; {advice}")


def _set_up(sources: Mapping[str, bytes], derived: DerivedData, environment: Mapping[str, str] | None) -> None:
    record_imports(sources)
    receive_derived(derived)
    if environment is not None:
        os.environ.clear()
        os.environ.update(environment)
