"""An executor that runs seeds on an existing dask.distributed cluster, or on a local one that it starts.

The scheduler retries a block whose worker dies. A block that keeps killing workers is bisected down to the responsible
seed. Its halves run in isolation, so that another seed on the same worker is never blamed.

All waits are bounded: while waiting, the executor checks every second that the cluster still has workers.
"""

from __future__ import annotations

import faulthandler
import pickle
import signal
import sys
import time
from collections import deque
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager, redirect_stdout, suppress
from dataclasses import replace
from threading import Lock
from typing import Any, Final

from ....histories.errors import UsageError
from .. import hash_seeds
from .backlog import Backlog
from .contract import Job, NoWorkers, SeedResult
from .work import (
    HANG_TIMEOUT_S,
    MEMORY_MAX,
    SINGLE_THREADED,
    SeedRunner,
    WorkerReply,
    memory_limited,
    out_of_memory_reason,
)

try:
    import dask
    import distributed
except ImportError as error:
    raise UsageError(
        f"dask is not installed ({error}); pip install 'upheld[dask]' or use the local executor"
    ) from error

BLOCK_S: Final = 2.0
"""Target duration of a task: about a thousand times the scheduler's overhead per task."""
BLOCK_MAX: Final = 10_000

FAILURES_ALLOWED: Final = 1
"""Number of times that a local cluster retries a block whose worker died."""

CONNECT_S: Final = 10
"""Timeout for connecting to the scheduler."""

POLL_INTERVAL_S: Final = 1.0
"""Interval at which the number of workers is checked while no results arrive."""

RESULT_TIMEOUT_S: Final = 30.0
"""Timeout for fetching the results of a finished block, whose worker may have died in the meantime."""

NO_WORKER_TIMEOUT_S: Final = 60.0
"""Time to wait for a worker to join a cluster that has none."""

CLOSE_TIMEOUT_S: Final = 30
"""Timeout for shutting down a local cluster."""


class Dask:
    """An executor that connects to a Dask cluster on first use and gives each worker one block at a time."""

    def __init__(
        self,
        jobs: int,
        *,
        scheduler: str | None = None,
        memory_max: int = MEMORY_MAX,
        hang_s: float = HANG_TIMEOUT_S,
        no_worker_s: float = NO_WORKER_TIMEOUT_S,
    ) -> None:
        """Use the cluster at the address `scheduler`, or start a local one with `jobs` processes if it is None."""
        self._jobs, self._scheduler = jobs, scheduler
        self._memory_max, self._hang_s, self._no_worker_s = memory_max, hang_s, no_worker_s
        self._backlog = Backlog(block_s=BLOCK_S, block_max=BLOCK_MAX)
        self._suspects: deque[Job] = deque()
        self._in_flight: dict[Any, Job] = {}
        self._is_isolating = False
        self._empty_since: float | None = None
        self._client: Any = None
        self._to_close = ExitStack()

    def submit(self, job: Job, *, first: bool = False) -> None:
        """Queue a job, at the front if `first` is true."""
        self._backlog.add(job, first=first)

    def completed(self) -> Iterator[SeedResult]:
        """Yield the result of each seed as it finishes.

        Raises:
            UsageError: The cluster is unreachable.
            NoWorkers: The cluster has permanently lost its workers or its scheduler.
        """
        while self._dispatch():
            for future in self._poll():
                if future in self._in_flight:  # a job may be cancelled while its results are read
                    yield from self._collect(self._in_flight.pop(future), future)

    def cancel(self, key: str | None = None) -> None:
        """Drop the outstanding results of a job, or stop everything. A running seed is not interrupted."""
        self._backlog.discard(key)
        self._suspects = deque(job for job in self._suspects if key is not None and job.key != key)
        for future in [future for future, job in self._in_flight.items() if key in {None, job.key}]:
            del self._in_flight[future]
            future.cancel()
        if key is None:
            self._to_close.close()
            self._client = None

    def _dispatch(self) -> bool:
        """Give each worker a block, or run one suspect block in isolation. Return whether any block is in flight."""
        if self._client is None and len(self._backlog):
            self._client = self._connect()
        if self._suspects:
            if not self._in_flight:
                self._is_isolating = True
                self._send(self._suspects.popleft())
            return True
        if self._is_isolating and self._in_flight:
            return True
        self._is_isolating = False
        workers = max(1, self._count_workers()) if len(self._backlog) else 0
        while len(self._in_flight) < workers and (block := self._backlog.next_block(workers)):
            self._send(block)
        return bool(self._in_flight)

    def _send(self, block: Job) -> None:
        limits = (self._memory_max, block.timeout_factor * self._hang_s)
        future = self._client.submit(run_block, pickle.dumps(block.work), tuple(block.seeds), *limits, pure=False)
        self._in_flight[future] = block

    def _poll(self) -> list[Any]:
        """Wait up to `POLL_INTERVAL_S`, and return the futures that are no longer pending."""
        with self._client.as_current():
            try:
                distributed.wait(list(self._in_flight), timeout=POLL_INTERVAL_S, return_when="FIRST_COMPLETED")
            except TimeoutError:
                self._count_workers()
            except distributed.CancelledError:  # the scheduler was unreachable, at least briefly
                self._count_workers()
        return [future for future in self._in_flight if future.status != "pending"]

    def _count_workers(self) -> int:
        """Return the number of workers in the cluster.

        Raises:
            NoWorkers: The cluster has had no workers for too long, or its scheduler is unreachable.
        """
        try:
            count = len(self._client.nthreads())
        except (OSError, AttributeError) as error:  # a client that has given up has no scheduler
            raise NoWorkers("the scheduler of the cluster is gone") from error
        now = time.monotonic()
        self._empty_since = None if count else self._empty_since or now
        if self._empty_since is not None and now - self._empty_since >= self._no_worker_s:
            raise NoWorkers(f"the cluster has had no worker for {self._no_worker_s:g} s")
        return count

    def _collect(self, block: Job, future: Any) -> Iterator[SeedResult]:
        """Yield the results of a block, or arrange for it to be retried."""
        match future.status:
            case "finished":
                try:
                    replies = future.result(timeout=RESULT_TIMEOUT_S)
                except (TimeoutError, distributed.KilledWorker, distributed.CancelledError):
                    self._in_flight[future] = block  # the worker has died since; the future's next status decides
                    return
                yield from self._unpack(block, replies)
            case "error":
                error = future.exception()
                if not isinstance(error, distributed.KilledWorker):
                    raise error
                yield from self._bisect(block)
            case "cancelled":
                self._backlog.add(block, first=True)
            case _:  # lost with its worker: the scheduler reruns it on another one
                self._in_flight[future] = block

    def _unpack(self, block: Job, replies: Sequence[WorkerReply | str]) -> Iterator[SeedResult]:
        """Yield the result of each seed in a block. A string reply is the reason why the seed was lost."""
        for seed, reply in zip(block.seeds, replies, strict=False):
            if isinstance(reply, str):
                yield SeedResult(block.key, seed, None, lost=f"seed {seed} {reply}")
            else:
                yield reply.to_result(block.key, seed, self._backlog)

    def _bisect(self, block: Job) -> Iterator[SeedResult]:
        """Split a block that kills workers in two. A single seed is reported as lost only if it ran in isolation."""
        if len(block.seeds) > 1:
            middle = len(block.seeds) // 2
            halves = (block.seeds[:middle], block.seeds[middle:])
            self._suspects.extendleft(replace(block, seeds=seeds) for seeds in reversed(halves))
        elif self._is_isolating:
            (seed,) = block.seeds
            reason = f"killed every worker that ran it (it crashes, or takes more than {block.timeout_factor * self._hang_s:g} s)"
            yield SeedResult(block.key, seed, None, lost=f"seed {seed} {reason}")
        else:
            self._suspects.appendleft(block)

    def _connect(self) -> Any:
        address = self._scheduler or self._to_close.enter_context(_cluster(self._jobs))
        try:
            return self._to_close.enter_context(distributed.Client(address, set_as_default=False, timeout=CONNECT_S))
        except (OSError, ValueError) as error:
            raise UsageError(f"cannot reach a dask scheduler at {address}: {error}") from error


@contextmanager
def _cluster(jobs: int) -> Iterator[Any]:
    """Start a loopback cluster of `jobs` single-threaded processes with a fixed hash seed.

    By default, Dask permanently drops a worker that is not replaced within 15 seconds. That timeout is disabled,
    because repeated crashes or a busy machine would otherwise remove every worker.
    """
    config = {
        "distributed.scheduler.allowed-failures": FAILURES_ALLOWED,
        "distributed.deploy.lost-worker-timeout": "365 days",
    }
    if hash_seeds.PINNED:
        config["distributed.nanny.pre-spawn-environ.PYTHONHASHSEED"] = hash_seeds.PINNED
    with dask.config.set(config):
        cluster = distributed.LocalCluster(
            n_workers=jobs,
            threads_per_worker=1,
            processes=True,
            host="127.0.0.1",
            dashboard_address="127.0.0.1:0",  # a free port, since there may be several clusters
            memory_limit=0,
            env=SINGLE_THREADED,
            preload=[__name__],
            silence_logs="CRITICAL",
        )
        try:
            yield cluster
        finally:
            _close(cluster)


def _close(cluster: Any) -> None:
    """Close a cluster, ignoring a timeout or an attempt to join a restarting worker. Neither loses a result."""
    try:
        with suppress(TimeoutError):
            cluster.close(timeout=CLOSE_TIMEOUT_S)
    except AssertionError as error:
        if "can only join a started process" not in str(error):
            raise


# --- on a worker


def dask_setup(_: Any) -> None:
    """Ignore SIGINT in a worker of a local cluster; the parent also receives the signal and handles it."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)


RUNNER: Final = SeedRunner()
SIMULATION_LOCK: Final = Lock()
"""Limits a process to one simulation at a time, however many threads the cluster gives it."""


def run_block(work: bytes, seeds: Sequence[int], memory_max: int, hang_s: float) -> list[WorkerReply | str]:
    """Run seeds up to the first error and return the replies. A string reply is the reason why the seed was lost.

    A seed that hangs terminates this process, because nothing else can stop it.
    """
    replies: list[WorkerReply | str] = []
    with (
        SIMULATION_LOCK,
        memory_limited(memory_max),
        redirect_stdout(sys.stderr),
    ):  # keep the system's output out of ours
        for seed in seeds:
            faulthandler.dump_traceback_later(hang_s, exit=True)
            try:
                replies.append(reply := RUNNER.run(work, seed))
            except MemoryError:
                replies.append(out_of_memory_reason(memory_max))
                continue
            finally:
                faulthandler.cancel_dump_traceback_later()
            if reply.error is not None:
                break
    return replies
