"""The executor interface, with its jobs and results."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from typing import Any, Protocol

import msgspec

from ....histories.errors import UpheldError


class NoWorkers(UpheldError):
    """No workers remain and none will be started. Results that were already delivered remain valid."""


class Limits(msgspec.Struct, frozen=True):
    """The time in seconds and the memory in bytes that one run may use."""

    hang_s: float
    memory_max: int


@dataclass(frozen=True)
class Job:
    """A function to apply to a sequence of seeds.

    Attributes:
        key: The name of the job.
        work: The function, which takes a seed. It must be picklable to run in another process.
        seeds: The seeds, in the order in which to start them.
        timeout_factor: The multiple of the normal run timeout after which a seed is killed.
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
        lost: Why there is no result (the seed killed its process, timed out or ran out of memory), or "".
        plan: The JSON of the last plan that a lost seed ran, or empty.
        is_stuck: Whether it was lost because it was still in the user's code at the timeout, or filled its memory.
    """

    key: str
    seed: int
    result: Any
    lost: str = ""
    plan: bytes = b""
    is_stuck: bool = False

    @property
    def reason(self) -> str:
        """`lost` without the seed, such as `hung for more than 120 s at node.py:15`."""
        return self.lost.removeprefix(f"seed {self.seed} ")


def add_line(reason: str, line: str) -> str:
    """Return the reason for a loss with the user's line, if that is known."""
    return f"{reason} at {line}" if line else reason


class Executor(Protocol):
    """Runs jobs. The choice of executor may affect the order in which results arrive, but not the results."""

    limits: Limits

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
