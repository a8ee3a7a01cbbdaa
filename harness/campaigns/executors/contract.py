"""The executor interface, with its jobs and results."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from typing import Any, Protocol

from ....histories.errors import UpheldError


class NoWorkers(UpheldError):
    """No workers remain and none will be started. Results that were already delivered remain valid."""


@dataclass(frozen=True)
class Job:
    """A function to apply to a sequence of seeds.

    Attributes:
        key: The name of the job.
        work: The function, which takes a seed. It must be picklable to run in another process.
        seeds: The seeds, in the order in which to start them.
        timeout_factor: The multiple of the normal run timeout after which a seed is considered hung.
    """

    key: str
    work: Callable[[int], Any]
    seeds: Sequence[int]
    timeout_factor: int = 1


@dataclass(frozen=True)
class SeedResult:
    """The result of one seed of a job.

    Attributes:
        key, seed: The job's key and the seed.
        result: The return value of the job's function, or None if the seed was lost.
        lost: Why there is no result (the seed killed its process, hung or ran out of memory), or "".
    """

    key: str
    seed: int
    result: Any
    lost: str = ""


class Executor(Protocol):
    """Runs jobs. The choice of executor may affect the order in which results arrive, but not the results."""

    def submit(self, job: Job, *, first: bool = False) -> None:
        """Queue a job, at the front if `first` is true. May be called while iterating over `completed`."""
        ...

    def completed(self) -> Iterator[SeedResult]:
        """Yield the result of each seed as it finishes, until no work remains.

        Raises:
            NoWorkers: No workers remain.
            Exception: Any exception from a job's function, with the worker's traceback as a note.
        """
        ...

    def cancel(self, key: str | None = None) -> None:
        """Drop the unstarted seeds of a job. Without a key, stop all jobs and workers immediately."""
        ...
