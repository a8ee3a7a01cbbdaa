"""Lets worker processes run ahead of a sequential search, without changing its result.

The search visits its seeds in order. For each, it asks for a worker's result, and runs the seed itself if there is none.
So a worker that is slow to start, crashes or cannot load the user's code costs only time.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager
from itertools import chain
from time import monotonic
from typing import Any, Final, TypeVar

from ...usercode.blame import format_exception
from .executors import Job
from .worker_group import WorkerGroup

T = TypeVar("T")

START_AFTER_S: Final = 2.0
"""Workers start after this time, and only if the remaining seeds would take twice as long. Each takes about a second."""


class Lookahead(AbstractContextManager["Lookahead"]):
    """Up to `jobs` workers that run the next of the `seeds`. They are killed at the end of the `with` block."""

    def __init__(self, jobs: int, seeds: range, notify: Callable[[str], None]) -> None:
        self.workers = WorkerGroup(jobs, repeats_seeds=True)
        self._executor = self.workers.executor
        self._jobs, self._seeds, self._notify, self._started_s = jobs, seeds, notify, monotonic()
        self._work: object = None
        self._key = ""
        self._completed = self._executor.completed()
        self._results: dict[int, Any] = {}

    def __exit__(self, *_failure: object) -> None:
        self.workers.close()

    def is_worthwhile(self, seed: int) -> bool:
        """Return whether workers are running, or would save time if they started at `seed`."""
        elapsed_s, done, left = monotonic() - self._started_s, seed - self._seeds.start, self._seeds.stop - seed
        is_long = done > 0 and left > 1 and min(elapsed_s, elapsed_s / done * left / 2) >= START_AFTER_S
        return self._jobs > 1 and (is_long or self._work is not None)

    def result(self, work: Callable[[int], T], seed: int) -> T | None:
        """Return `work(seed)` from a worker, or None. If `work` differs from the last one, the workers start over."""
        if work != self._work:
            self._executor.cancel(self._key)
            self._work, self._key, self._results = work, f"from seed {seed}", {}
            self._executor.submit(Job(self._key, work, range(seed, self._seeds.stop)))
        try:
            while seed not in self._results:
                if (each := next(self._completed)).key == self._key:
                    self._results[each.seed] = each.result
        except Exception as error:  # noqa: BLE001  # if it matters, the search raises it when it runs the seed
            self.disable(f"a worker raised {format_exception(error)}")
        result: T | None = self._results.pop(seed, None)
        return result

    def drain(self) -> Iterator[Any]:
        """Stop the workers, and return the results that were not asked for, including those still to come."""
        arrived = [result for result in self._results.values() if result is not None]
        return chain(arrived, (each.result for each in self.workers.stop(self._key)))

    def close(self) -> None:
        """Kill the workers, and leave all remaining seeds to the search."""
        self._executor.cancel()
        self._jobs, self._results = 1, {}

    def disable(self, reason: str) -> None:
        """Close the workers, and tell the user why."""
        self.close()
        self._notify(f"continuing in one process: {reason}")
