"""Worker processes that can be told to stop by a file, so that each cleans up and reports its run so far."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack, suppress
from functools import cached_property
from pathlib import Path
from tempfile import TemporaryDirectory

from .executors import Local, SeedResult


class WorkerGroup(ExitStack):
    """Up to `jobs` workers, which are killed at the end of the `with` block."""

    def __init__(self, jobs: int, *, repeats_seeds: bool) -> None:
        super().__init__()
        self.executor, self._jobs = Local.unrestricted(jobs), jobs
        self.executor.repeats_seeds = repeats_seeds
        self._after_workers = self.enter_context(ExitStack())
        self.callback(self.executor.cancel)

    @cached_property
    def stop_file(self) -> Path:
        """The path for `interrupting_at`. Workers may keep temporary files in its folder."""
        folder = TemporaryDirectory(prefix="upheld-", ignore_cleanup_errors=True)
        return Path(self._after_workers.enter_context(folder)) / "stop"

    def stop(self, key: str) -> Iterator[SeedResult]:
        """Stop a job now, and return an iterator over the results that are still to come."""
        self.stop_file.touch()
        self.executor.cancel(key)
        return (each for each in self._drain() if each.key == key and each.result is not None)

    def _drain(self) -> Iterator[SeedResult]:
        for _ in range(self._jobs):
            with suppress(Exception):  # each worker may fail
                yield from self.executor.completed()
