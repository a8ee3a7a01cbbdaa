"""The auxiliary jobs of a runner, such as shrinking, which share the executor with the seeds."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, NamedTuple

from ...histories.errors import UsageError
from ...usercode.stopping import RunControl
from .executors import Executor, Job, SeedResult
from .run_group import RunGroup


class PendingJob(NamedTuple):
    """A job without a result yet. The fields are arguments of `Jobs.submit`."""

    on_result: Callable[[Any], None]
    activity: str
    is_needed: bool
    prepares: RunGroup | None = None


class Jobs:
    """Submits auxiliary jobs, and passes on their results.

    Attributes:
        pending: The jobs that have no result yet, by key.
        lost: Why a job was killed, by key.
    """

    def __init__(self, executor: Executor, control: RunControl) -> None:
        self._executor, self._control = executor, control
        self.pending: dict[str, PendingJob] = {}
        self.lost: dict[str, str] = {}

    def submit(
        self,
        key: str,
        work: Callable[[int], Any],
        number: int,
        on_result: Callable[[Any], None] = lambda _: None,
        *,
        activity: str = "",
        timeout_factor: int = 1,
        is_needed: bool = False,
        prepares: RunGroup | None = None,
    ) -> None:
        """Submit a job ahead of all others, in the current or next round.

        Args:
            key: The unique name of the job.
            work: The function, which is called with `number` in a worker.
            number: A seed.
            on_result: Receives the result.
            activity: The text for the progress line. Default: the key.
            timeout_factor: The timeout, as a multiple of that of a run.
            is_needed: Whether the verdicts depend on the job. If they do not, its loss is only announced.
            prepares: The group for which the job makes trial runs. If one of them hangs, so would its seeds.
        """
        self.pending[key] = PendingJob(on_result, activity or key, is_needed, prepares)
        self._executor.submit(Job(key, work, (number,), timeout_factor), first=True)

    def finish(self, result: SeedResult) -> None:
        """Pass on the result of a pending job.

        Raises:
            UsageError: The job is needed, and it killed its worker or timed out.
        """
        job = self.pending.pop(result.key)
        if not result.lost:
            job.on_result(result.result)
        elif job.is_needed:
            raise UsageError(f"{result.key}: {result.lost}. Check whether a node loops forever or exits the process")
        else:
            self.lost[result.key] = result.lost
            self._control.notify(f"stopped {result.key}: {result.lost}")

    def drop_preparations(self, subject: str) -> None:
        """Cancel the jobs that prepare the groups of a subject."""
        for key, job in list(self.pending.items()):
            if job.prepares is not None and job.prepares.subject == subject:
                self._executor.cancel(key)
                del self.pending[key]

    def drop(self) -> None:
        """Stop all work on the executor."""
        self._executor.cancel()
        self.pending.clear()
