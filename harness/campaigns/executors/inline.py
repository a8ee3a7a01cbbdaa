"""An executor that runs seeds sequentially in this process, for debugging or when subprocesses are unavailable."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator

from .contract import Job, SeedResult


class Inline:
    """An in-process executor. A seed that crashes or hangs does the same to this process."""

    def __init__(self) -> None:
        self._queue: deque[Job] = deque()

    def submit(self, job: Job, *, first: bool = False) -> None:
        """Queue a job, at the front if `first` is true."""
        (self._queue.appendleft if first else self._queue.append)(job)

    def completed(self) -> Iterator[SeedResult]:
        """Run the seeds in order and yield their results."""
        while self._queue:
            job = self._queue[0]
            if not job.seeds:
                self._queue.popleft()
                continue
            self._queue[0] = Job(job.key, job.work, job.seeds[1:])
            yield SeedResult(job.key, job.seeds[0], job.work(job.seeds[0]))

    def cancel(self, key: str | None = None) -> None:
        """Drop the remaining seeds of a job, or of all jobs if `key` is None."""
        self._queue = deque(job for job in self._queue if key is not None and job.key != key)
