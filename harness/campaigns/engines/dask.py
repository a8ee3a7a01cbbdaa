"""Seeds on a cluster of dask.distributed: one that runs somewhere, or one of our own on this machine.

A block whose worker dies is tried again by the scheduler. One that goes on to end workers is halved, and its halves are run
while nothing else is, down to the seed that does it: so a neighbour on the same worker is never blamed.

No wait is without an end: whoever waits asks every second whether the cluster still has workers.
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
from .backlog import Backlog
from .contract import Done, Job, NoWorkers
from .work import HANG_S, MEMORY_MAX, SINGLE_THREADED, Bench, WorkerAnswer, memory_limited, too_much

try:
    import dask
    import distributed
except ImportError as error:
    raise UsageError(
        f"the engine dask is not installed ({error}); pip install 'upheld[dask]', or use the engine local"
    ) from error

BLOCK_S: Final = 2.0
"""How long a task should take: a thousand times what a scheduler needs for one."""
BLOCK_MAX: Final = 10_000

FAILURES_ALLOWED: Final = 1
"""How often a cluster of our own tries a block again whose worker died."""

CONNECT_S: Final = 10
"""How long a scheduler may take to answer at all."""

LOOK_S: Final = 1.0
"""How often a cluster that has nothing to say is asked for its workers."""

ANSWER_S: Final = 30.0
"""How long the answers to a block may be on their way; their worker may have died since it said that it was done."""

NO_WORKER_S: Final = 60.0
"""How long a cluster may be without any worker, before nobody waits for one any more."""

CLOSE_S: Final = 30
"""How long a cluster of our own may take to end."""


class Dask:
    """A cluster, reached when it is needed first. Each of its workers has one block at a time."""

    def __init__(
        self,
        jobs: int,
        *,
        scheduler: str | None = None,
        memory_max: int = MEMORY_MAX,
        hang_s: float = HANG_S,
        no_worker_s: float = NO_WORKER_S,
    ) -> None:
        """`scheduler`: the address of a cluster; None starts one of `jobs` processes on this machine."""
        self._jobs, self._scheduler = jobs, scheduler
        self._memory_max, self._hang_s, self._no_worker_s = memory_max, hang_s, no_worker_s
        self._backlog = Backlog(block_s=BLOCK_S, block_max=BLOCK_MAX)
        self._suspects: deque[Job] = deque()
        self._flying: dict[Any, Job] = {}
        self._is_alone = False
        self._deserted_at: float | None = None
        self._client: Any = None
        self._to_close = ExitStack()

    def submit(self, job: Job, *, first: bool = False) -> None:
        """Add a job behind all others, or before them."""
        self._backlog.add(job, first=first)

    def completed(self) -> Iterator[Done]:
        """Every seed as it is done.

        Raises:
            UsageError: the cluster cannot be reached.
            NoWorkers: it has lost all of its workers and starts no more, or its scheduler is gone.
        """
        while self._feed():
            for future in self._arrived():
                if future in self._flying:  # a job may be cancelled while its results are read
                    yield from self._land(self._flying.pop(future), future)

    def cancel(self, key: str | None = None) -> None:
        """Forget what has not arrived of that job, or stop everything; a seed that is being worked off goes on."""
        self._backlog.forget(key)
        self._suspects = deque(job for job in self._suspects if key is not None and job.key != key)
        for future in [future for future, job in self._flying.items() if key in {None, job.key}]:
            del self._flying[future]
            future.cancel()
        if key is None:
            self._to_close.close()
            self._client = None

    def _feed(self) -> bool:
        """Send blocks until every worker has one; of suspects, one and nothing else. Whether any is on its way."""
        if self._client is None and len(self._backlog):
            self._client = self._connected()
        if self._suspects:
            if not self._flying:
                self._is_alone = True
                self._send(self._suspects.popleft())
            return True
        if self._is_alone and self._flying:
            return True
        self._is_alone = False
        workers = max(1, self._workers()) if len(self._backlog) else 0
        while len(self._flying) < workers and (block := self._backlog.next_block(workers)):
            self._send(block)
        return bool(self._flying)

    def _send(self, block: Job) -> None:
        limits = (self._memory_max, block.patience * self._hang_s)
        future = self._client.submit(work_off, pickle.dumps(block.work), tuple(block.seeds), *limits, pure=False)
        self._flying[future] = block

    def _arrived(self) -> list[Any]:
        """Blocks of which there is news, after a second at most."""
        with self._client.as_current():
            try:
                distributed.wait(list(self._flying), timeout=LOOK_S, return_when="FIRST_COMPLETED")
            except TimeoutError:
                self._workers()
            except distributed.CancelledError:  # their scheduler was gone, at least for a moment
                self._workers()
        return [future for future in self._flying if future.status != "pending"]

    def _workers(self) -> int:
        """How many workers the cluster has.

        Raises:
            NoWorkers: it has had none for too long, or nobody answers for it.
        """
        try:
            count = len(self._client.nthreads())
        except (OSError, AttributeError) as error:  # a client that has given up has no scheduler
            raise NoWorkers("the scheduler of the cluster is gone") from error
        now = time.monotonic()
        self._deserted_at = None if count else self._deserted_at or now
        if self._deserted_at is not None and now - self._deserted_at >= self._no_worker_s:
            raise NoWorkers(f"the cluster has had no worker for {self._no_worker_s:g} s")
        return count

    def _land(self, block: Job, future: Any) -> Iterator[Done]:
        """What came of a block."""
        match future.status:
            case "finished":
                try:
                    answers = future.result(timeout=ANSWER_S)
                except (TimeoutError, distributed.KilledWorker, distributed.CancelledError):
                    self._flying[future] = block  # its worker has died since, and its status says what follows
                    return
                yield from self._told(block, answers)
            case "error":
                error = future.exception()
                if not isinstance(error, distributed.KilledWorker):
                    raise error
                yield from self._halve(block)
            case "cancelled":
                self._backlog.add(block, first=True)
            case _:  # lost with its worker: the scheduler has another one work it off again
                self._flying[future] = block

    def _told(self, block: Job, answers: Sequence[WorkerAnswer | str]) -> Iterator[Done]:
        """The seeds of a block that came back; a text says why one is lost."""
        for seed, answer in zip(block.seeds, answers, strict=False):
            if isinstance(answer, str):
                yield Done(block.key, seed, None, lost=f"seed {seed} {answer}")
            else:
                yield answer.told(block.key, seed, self._backlog)

    def _halve(self, block: Job) -> Iterator[Done]:
        """Of a block that ends workers, its halves are suspects; a single seed is lost when nothing else was run."""
        if len(block.seeds) > 1:
            middle = len(block.seeds) // 2
            halves = (block.seeds[:middle], block.seeds[middle:])
            self._suspects.extendleft(replace(block, seeds=seeds) for seeds in reversed(halves))
        elif self._is_alone:
            (seed,) = block.seeds
            reason = f"ended every worker that it was given (it crashes, or takes more than {block.patience * self._hang_s:g} s)"
            yield Done(block.key, seed, None, lost=f"seed {seed} {reason}")
        else:
            self._suspects.appendleft(block)

    def _connected(self) -> Any:
        address = self._scheduler or self._to_close.enter_context(_cluster(self._jobs))
        try:
            return self._to_close.enter_context(distributed.Client(address, set_as_default=False, timeout=CONNECT_S))
        except (OSError, ValueError) as error:
            raise UsageError(f"no scheduler of dask answers at {address}: {error}") from error


@contextmanager
def _cluster(jobs: int) -> Iterator[Any]:
    """A cluster of so many processes on the loopback of this machine, each with one thread and a pinned hash seed.

    Dask gives up a worker for good when no other has taken its place after 15 seconds. Where seeds end one after the
    other, or the machine is busy, that would be the end of all of them.
    """
    lasting = {
        "distributed.scheduler.allowed-failures": FAILURES_ALLOWED,
        "distributed.deploy.lost-worker-timeout": "365 days",
    }
    with dask.config.set(lasting):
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
    """It may take too long, or join a worker that it was about to start anew; neither costs a result."""
    try:
        with suppress(TimeoutError):
            cluster.close(timeout=CLOSE_S)
    except AssertionError as error:
        if "can only join a started process" not in str(error):
            raise


# --- on a worker


def dask_setup(_: Any) -> None:
    """What a worker of our own cluster does first: an interrupt is for the parent, which gets it, too, and decides."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)


BENCH: Final = Bench()
TURN: Final = Lock()
"""A process simulates one world at a time, however many threads a cluster gives it."""


def work_off(work: bytes, seeds: Sequence[int], memory_max: int, hang_s: float) -> list[WorkerAnswer | str]:
    """The answers to these seeds, up to the first error; a text says why a seed is lost.

    A seed that hangs ends this process: nothing else can stop it.
    """
    answers: list[WorkerAnswer | str] = []
    with TURN, memory_limited(memory_max), redirect_stdout(sys.stderr):  # what a system prints must not mix with ours
        for seed in seeds:
            faulthandler.dump_traceback_later(hang_s, exit=True)
            try:
                answers.append(answer := BENCH.work_off(work, seed))
            except MemoryError:
                answers.append(too_much(memory_max))
                continue
            finally:
                faulthandler.cancel_dump_traceback_later()
            if answer.error is not None:
                break
    return answers
