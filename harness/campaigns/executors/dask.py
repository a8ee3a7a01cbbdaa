"""An executor that runs seeds on an existing dask.distributed cluster, or on a local one that it starts.

Each task is a block of seeds, which runs in a child of the Dask worker (see `remote`). The scheduler retries a block
whose worker dies.

All waits are bounded: while waiting, the executor checks every second that the cluster still has workers.

Every call of the client is `uninterrupted`. It waits for Dask's event loop on a `threading.Event`, whose lock stays held
if Ctrl-C or a time limit raises just after it is acquired. The loop then blocks forever, and the cluster cannot close.
"""

from __future__ import annotations

import asyncio
import signal
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import replace
from functools import partial
from typing import Any, Final

from ....histories.errors import UsageError
from ....usercode.interrupts import uninterrupted
from .backlog import Backlog
from .contract import Job, Limits, NoWorkers, SeedResult
from .remote import HOST, Session, loads, pack
from .work import HANG_TIMEOUT_S, MEMORY_MAX, SINGLE_THREADED

try:
    import dask
    import distributed
except ImportError as error:
    raise UsageError(
        f"dask is not installed ({error}); run `pip install distributed` or use the local executor"
    ) from error

BLOCK_S: Final = 2.0
"""Target duration of a task: about a thousand times the scheduler's overhead per task."""
BLOCK_MAX: Final = 10_000

CONNECT_S: Final = 10
"""Timeout for connecting to the scheduler."""

POLL_INTERVAL_S: Final = 1.0
"""Interval at which the number of workers is checked while no results arrive."""

RESULT_TIMEOUT_S: Final = 30.0
"""Timeout for fetching the results of a finished block, whose worker may have died in the meantime."""

NO_WORKER_TIMEOUT_S: Final = 60.0
"""Time to wait for a worker to join a cluster that has none."""

SCHEDULER_TIMEOUT_S: Final = 60.0
"""Timeout for a reply from a scheduler that is still connected."""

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
        self._session = Session(memory_max, hang_s)
        self.limits = Limits(hang_s, memory_max)
        self._in_flight: dict[Any, Job] = {}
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

    @uninterrupted()
    def cancel(self, key: str | None = None) -> None:
        """Drop the outstanding results of a job, or stop everything. Only the latter interrupts a running seed."""
        self._backlog.discard(key)
        for future in [future for future, job in self._in_flight.items() if key in {None, job.key}]:
            del self._in_flight[future]
            future.cancel()
        if key is None and (client := self._client) is not None:
            self._client, session, self._session = None, self._session, Session(self._memory_max, self._hang_s)
            with self._to_close, suppress(OSError, AttributeError):  # the scheduler may be gone
                client.run(end_session, session.id, on_error="ignore", callback_timeout=CONNECT_S)

    def _dispatch(self) -> bool:
        """Give each worker a block, and return whether any block is in flight."""
        if self._client is None and len(self._backlog):
            with uninterrupted():
                self._client = self._connect()
        workers = max(1, self._count_workers()) if len(self._backlog) else 0
        while len(self._in_flight) < workers and (block := self._backlog.next_block(workers)):
            job, self._session = pack(block, self._session)
            task = partial(run_block, job, self._session)  # Dask would take a dataclass argument apart
            with uninterrupted():
                self._in_flight[self._client.submit(task, pure=False)] = block
        return bool(self._in_flight)

    def _poll(self) -> list[Any]:
        """Wait up to `POLL_INTERVAL_S`, and return the futures that are no longer pending."""
        with self._client.as_current():
            try:
                with uninterrupted():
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
            with uninterrupted():
                count = len(self._client.nthreads(callback_timeout=SCHEDULER_TIMEOUT_S))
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
                    with uninterrupted():
                        results = future.result(timeout=RESULT_TIMEOUT_S)
                except TimeoutError, distributed.KilledWorker, distributed.CancelledError:
                    self._in_flight[future] = block  # the worker has died since; the future's next status decides
                    return
                if results and results[-1].is_stuck:  # the worker has left the rest of the block
                    self._backlog.add(replace(block, seeds=block.seeds[len(results) :]), first=True)
                for each in results:
                    if each.lost:
                        yield each
                    else:
                        yield loads(each.result).to_result(block.key, each.seed, self._backlog)
            case "error":
                with uninterrupted():
                    error = future.exception()
                if isinstance(error, distributed.KilledWorker):
                    raise NoWorkers(f"the cluster lost every worker that ran seed {block.seeds[0]}") from error
                raise UsageError(
                    f"the dask cluster cannot run a job: {error}; its scheduler and workers need this version of upheld"
                ) from error
            case "cancelled":
                self._backlog.add(block, first=True)
            case _:  # lost with its worker: the scheduler reruns it on another one
                self._in_flight[future] = block

    def _connect(self) -> Any:
        address = self._scheduler or self._to_close.enter_context(_cluster(self._jobs))
        try:
            return self._to_close.enter_context(distributed.Client(address, set_as_default=False, timeout=CONNECT_S))
        except (OSError, ValueError) as error:
            raise UsageError(f"cannot reach a dask scheduler at {address}: {error}") from error


@contextmanager
def _cluster(jobs: int) -> Iterator[Any]:
    """Start a loopback cluster of `jobs` single-threaded processes.

    By default, Dask permanently drops a worker that is not replaced within 15 seconds. That timeout is disabled,
    because repeated crashes or a busy machine would otherwise remove every worker.
    """
    with dask.config.set({"distributed.deploy.lost-worker-timeout": "365 days"}):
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


def run_block(job: Job, session: Session) -> list[SeedResult]:
    """Run a block on this Dask worker."""
    worker = distributed.get_worker()
    return HOST.run(job, session, worker.address, worker.local_directory)


async def end_session(session_id: str) -> None:
    """Apply `Host.end` without blocking the worker's event loop."""
    await asyncio.to_thread(HOST.end, session_id)
