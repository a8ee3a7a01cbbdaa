"""The queue of pending jobs, and its division into blocks of seeds for the workers."""

from __future__ import annotations

from collections import deque
from dataclasses import replace
from typing import Final

from .contract import Job

SMOOTHING: Final = 0.7
"""Weight of the previous estimate in the exponential moving average of the time per seed."""


class Backlog:
    """A queue of jobs that hands out blocks of about `block_s` seconds of work.

    The time per seed is estimated for each job. A job without an estimate starts with a block of one seed.
    """

    def __init__(self, *, block_s: float, block_max: int) -> None:
        self._block_s, self._block_max = block_s, block_max
        self._jobs: deque[Job] = deque()
        self._seed_s: dict[str, float] = {}

    def __len__(self) -> int:
        """Return the number of pending seeds."""
        return sum(len(job.seeds) for job in self._jobs)

    def add(self, job: Job, *, first: bool = False) -> None:
        """Add a job at the back of the queue, or at the front if `first` is true."""
        (self._jobs.appendleft if first else self._jobs.append)(job)

    def discard(self, key: str | None) -> None:
        """Drop the job with this key, or all jobs if `key` is None."""
        self._jobs = deque(job for job in self._jobs if key is not None and job.key != key)

    def record_duration(self, key: str, took_s: float) -> None:
        """Update a job's estimated time per seed."""
        previous_s = self._seed_s.get(key, took_s)
        self._seed_s[key] = SMOOTHING * previous_s + (1 - SMOOTHING) * took_s

    def next_block(self, workers: int) -> Job | None:
        """Return the next block for one of `workers` workers, or None if the queue is empty."""
        while self._jobs:
            job = self._jobs.popleft()
            count = self._block_size(job, workers)
            if count < len(job.seeds):
                self._jobs.appendleft(replace(job, seeds=job.seeds[count:]))
            if job.seeds:
                return replace(job, seeds=job.seeds[:count])
        return None

    def _block_size(self, job: Job, workers: int) -> int:
        """Return the number of seeds that fit in `block_s`, capped at one worker's share of the job."""
        estimate_s = self._seed_s.get(job.key)
        target = 1 if estimate_s is None else int(self._block_s / max(estimate_s, 1e-6))
        return max(1, min(target, self._block_max, -(-len(job.seeds) // workers)))
