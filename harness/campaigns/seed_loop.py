"""The loop over seeds for runs of real processes: `maelstrom`, `live` and `sql`."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import partial
from itertools import takewhile
from pathlib import Path
from typing import Generic, TypeVar, cast

from ...histories.errors import UsageError
from ...usercode.stopping import RunControl
from .executors import Job, SeedResult
from .stop_file import interrupting_at
from .worker_group import WorkerGroup

T = TypeVar("T")


@dataclass
class SeedLoop(Generic[T]):
    """Makes runs until `control` stops it or, without `keep_going`, until one fails.

    Attributes:
        save: Records a run, and returns whether it failed.
        enforces_limit: Whether to interrupt a run at the time limit. If not, the run must watch the limit.
    """

    seeds: range
    save: Callable[[T], bool]
    control: RunControl
    keep_going: bool
    enforces_limit: bool = True
    _has_failed: bool = False

    def remaining_seeds(self) -> Iterator[int]:
        """Yield the seeds for as long as another run may start."""
        return takewhile(lambda _: not (self._is_decided() or self.control.should_stop()), self.seeds)

    def run(self, runs: Iterator[T | None], on_first_failure: Callable[[], None] = lambda: None) -> None:
        """Make and save the runs. None stands for one that was stopped without a verdict."""
        with self.control.stoppable(enforces_limit=self.enforces_limit):
            any(map(self._add, runs))
        if self._has_failed and not self.control.stopped_by:
            on_first_failure()
        if self._has_failed and self.control.stopped_by != "interrupt":
            with self.control.after_failure(enforces_limit=self.enforces_limit and self.keep_going):
                for each in runs:
                    self._add(each)

    def run_each_once(self, run: Callable[[int, RunControl], T | None], jobs: int, warn: Callable[[str], None]) -> None:
        """Make `jobs` runs at a time. No seed is repeated and no worker is killed, since a run changes a real system.

        Workers are processes, because a client may keep connections in global variables. They print with `warn`.
        """
        control = self.control
        if jobs == 1:
            self.run(run(seed, control) for seed in self.remaining_seeds())
            return
        workers = WorkerGroup(jobs, repeats_seeds=False)
        with control.after_failure(lambda: self._has_failed, enforces_limit=False), workers:
            work = partial(_run_in_worker, run, control.time_limit_s, control.started_s, warn, workers.stop_file)
            workers.executor.submit(Job("runs", work, self.seeds))
            try:
                self.run(self._collect(workers))
            finally:
                for each in workers.stop("runs"):
                    self._add(self._receive(each, records_stop=False))

    def _collect(self, workers: WorkerGroup) -> Iterator[T | None]:
        for each in workers.executor.completed():
            if each.lost:
                raise UsageError(f"{each.lost}; try it with --jobs 1")
            yield self._receive(each, records_stop=True)
            if self._is_decided() or self.control.stopped_by:
                workers.executor.cancel("runs")

    def _receive(self, reply: SeedResult, *, records_stop: bool) -> T | None:
        result, stopped_by, store_error = reply.result
        self.control.store_error = self.control.store_error or store_error
        if records_stop:
            self.control.stopped_by = self.control.stopped_by or stopped_by
        return cast("T | None", result)

    def _add(self, run: T | None) -> bool:
        self._has_failed |= run is not None and self.save(run)
        return self._has_failed

    def _is_decided(self) -> bool:
        return self._has_failed and not self.keep_going


def _run_in_worker(
    run: Callable[[int, RunControl], object],
    limit_s: float | None,
    started_s: float,
    warn: Callable[[str], None],
    stop: Path,
    seed: int,
) -> tuple[object, str | None, str]:
    control, result = RunControl(time_limit_s=limit_s, started_s=started_s, notify=warn), None
    with control.stoppable(enforces_limit=False), interrupting_at(stop):
        if not (stop.exists() or control.should_stop()):
            result = run(seed, control)
    return result, control.stopped_by, control.store_error
