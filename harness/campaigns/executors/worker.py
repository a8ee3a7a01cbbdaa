"""A worker process of the local executor: the parent's handle to it, and its main loop.

The worker replies once per seed, in order. It publishes the position of its current seed in shared memory, so that
after a crash the parent can determine which seed was running, if any. A worker with limits also has a `watchdog`.

The worker is a new interpreter, which receives its connection as standard input. It leads a process group, so that
Ctrl-C reaches only the parent, and so that the processes that it starts end with it.
"""

from __future__ import annotations

import os
import pickle
import signal
import subprocess
import sys
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import nullcontext, suppress
from dataclasses import dataclass, field, replace
from functools import partial
from mmap import mmap
from multiprocessing.connection import Connection
from tempfile import NamedTemporaryFile
from typing import IO, Final

from ....platforms.watchdog import HangTimer
from ....usercode.search_path import search_path_variables
from ...plan_listeners import Progress, reporting_plans, reset_progress
from ..exit_statuses import OUT_OF_MEMORY
from .contract import Job
from .memory_meter import MemoryMeter
from .notices import taking_notices
from .processes import (
    WorkerProcess,
    connect_to_parent,
    end_with_parent,
    kill_own_tree,
    kill_tree,
    limiting_memory,
    peak_memory,
    start_process,
)
from .seed_timer import SeedTimer
from .watchdog import Watchdog, WorkerMonitor
from .work import SINGLE_THREADED, SeedRunner, WorkerNotice, WorkerReply

WINDOWS_EXCEPTION_MIN: Final = 0x8000_0000
"""From this value on, an exit status is the code of a crash on Windows, such as 0xC0000005 for an access violation."""

ENDING_S: Final = 10.0
"""Time to wait for a disconnected worker to exit. A thread leaked by the system under test can keep it alive."""

EMPTY_JOB: Final = Job("", int, ())

LOADING: Final = "loading"
LOADED: Final = "loaded"
"""The messages before and after a worker unpickles a job. The imports that this takes are not part of a run's time."""

POSITION_BYTES: Final = 8
"""Size of the shared memory, which holds the 1-based position of the current seed in its block, or 0 between seeds."""


@dataclass(eq=False)
class Worker:
    """The parent's handle to a worker process.

    Attributes:
        process, connection: The process and the connection to it.
        shared, position: The file and the shared memory that hold the position of the current seed.
        meter: Measures the memory of the worker and its descendants.
        block: The most recently assigned block.
        seeds: The seeds of that block that have no reply yet.
        has_started: Whether the worker has sent any message.
        earlier_bytes: The last sample of `meter` before the current seed.
        monitor: The connection to its watchdog, or None if it has none.
        is_loading: Whether the worker is unpickling a job.
        is_sampled: Whether the parent has checked where the current seed is, because it is slow.
        seed_timer: The progress of the current seed, as last sampled.
    """

    process: WorkerProcess
    connection: Connection
    shared: IO[bytes]
    position: mmap
    meter: MemoryMeter
    _unsent: list[object]
    block: Job = EMPTY_JOB
    seeds: deque[int] = field(default_factory=deque)
    has_started: bool = False
    earlier_bytes: int = 0
    monitor: WorkerMonitor | None = None
    is_loading: bool = False
    is_sampled: bool = False
    seed_timer: SeedTimer = field(default_factory=SeedTimer)
    _timer: HangTimer = field(default_factory=HangTimer)
    _is_disconnected: bool = False

    @classmethod
    def start(cls, memory_max: int, hash_seed: str, setup: Callable[[], object], *, is_watched: bool) -> Worker:
        """Start an interpreter with our `sys.path` and single-threaded libraries. It calls `setup` before any seed."""
        overrides = {"PYTHONHASHSEED": hash_seed, **search_path_variables(filter(None, sys.path))}
        shared = NamedTemporaryFile(prefix="upheld-", buffering=0)  # noqa: SIM115  # open until the worker has mapped it
        shared.write(bytes(POSITION_BYTES))
        monitor = WorkerMonitor(shared) if is_watched else None
        arguments = f"{os.getpid()}, {shared.name!r}, {memory_max}, is_watched={is_watched}"
        script = f"from {__name__} import serve; serve({arguments})"
        process, connection = start_process(script, {**os.environ, **SINGLE_THREADED, **overrides})
        position = mmap(shared.fileno(), POSITION_BYTES)
        meter = MemoryMeter(process.pid, memory_max)
        return cls(process, connection, shared, position, meter, [setup], monitor=monitor)

    def assign(self, block: Job) -> None:
        """Send a block to the worker. If it cannot be pickled, the worker stays idle."""
        message = pickle.dumps(block.work), tuple(block.seeds)
        self.block = block
        self._restart_timer()
        self.seeds.extend(block.seeds)
        if self.has_started:
            self._send(message)
        else:
            self._unsent.append(message)

    def _send(self, message: object) -> None:
        with suppress(OSError):  # a dead worker is detected on the next read
            self.connection.send(message)

    def replies(self) -> Iterator[tuple[int, WorkerReply | WorkerNotice]]:
        """Yield each reply and notice that has arrived, with its seed."""
        try:
            while self.seeds and self.connection.poll():
                reply = self.connection.recv()
                self._restart_timer()
                self.is_sampled = False
                if isinstance(reply, WorkerReply):
                    self.earlier_bytes = self.meter.used_bytes
                    yield self.seeds.popleft(), reply
                elif isinstance(reply, WorkerNotice):
                    yield self.seeds[0], reply
                elif isinstance(reply, str):
                    self.is_loading = reply == LOADING
                else:  # sending only now keeps a large message from blocking us while the worker starts
                    self.has_started = True
                    self.shared.close()
                    for message in self._unsent:
                        self._send(message)
        except EOFError, OSError:  # the connection is closed, possibly in the middle of a reply
            self._is_disconnected = True

    def culprit(self) -> int | None:
        """Return the seed that was running when the worker died, or None if it was between seeds or had replied."""
        index = int.from_bytes(self.position, sys.byteorder) - 1
        finished = len(self.block.seeds) - len(self.seeds)
        return self.seeds[index - finished] if index >= finished else None

    def waited_s(self) -> float:
        """Return the time that counts toward the job's timeout."""
        return self._sample_progress().waited_s if self.seeds else 0.0

    def stalled_s(self) -> float:
        """Return the time for which the runs of this seed have not advanced, or 0 if it has begun none."""
        if not self.seeds:
            return 0.0
        timer = self._sample_progress()
        return timer.stalled_s if timer.progress.runs else 0.0

    def _sample_progress(self) -> SeedTimer:
        progress = self.monitor.read_progress() if self.monitor else Progress()
        self.seed_timer.add_sample(self._timer.elapsed_s(), progress)
        return self.seed_timer

    def _restart_timer(self) -> None:
        self._timer = HangTimer(self.process.pid)
        self.seed_timer = SeedTimer(self.block.timeout_factor)

    def sample_line(self) -> str:
        """Return the user's line that the worker is running, or "" if there is none."""
        return self.monitor.sample_line() if self.monitor and self.has_started else ""

    def kill_if_too_large(self) -> str:
        """Kill the worker and return the reason if a sample exceeds its memory limit. Otherwise return ""."""
        if not (self.monitor and self.has_started and self.meter.poll(self.monitor.read_progress().folder)):
            return ""
        self.monitor.mark_over_memory()
        line = self.sample_line()
        kill_tree(self.process)
        return self.meter.describe_excess(line)

    def exit_reason(self) -> str:
        """Describe how the process exited, or return "" if it is still running."""
        if self.process.poll() is None and not self._is_disconnected:
            return ""
        try:
            status = self.process.wait(ENDING_S)
        except subprocess.TimeoutExpired:
            kill_tree(self.process)
            status = self.process.wait()
        if status == OUT_OF_MEMORY:
            return self.meter.describe_excess(self.monitor.read_line() if self.monitor else "")
        return f"killed its process ({_format_status(status)})"

    def close(self) -> None:
        """Kill the process and its descendants, and release the connection and the shared memory."""
        kill_tree(self.process)
        self.connection.close()
        self.position.close()
        if self.monitor:
            self.monitor.close()
        self.shared.close()


def _format_status(status: int) -> str:
    if status >= WINDOWS_EXCEPTION_MIN:
        return f"exception 0x{status:08X}"
    return f"signal {signal.Signals(-status).name}" if status < 0 else f"exit status {status}"


def serve(parent: int, shared: str, memory_max: int, *, is_watched: bool) -> None:
    """Run the worker's main loop: process blocks from the parent until it closes the connection."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    end_with_parent(parent)
    try:
        descriptor = os.open(shared, os.O_RDWR | os.O_APPEND | getattr(os, "O_TEMPORARY", 0))
    except FileNotFoundError:  # Windows deletes it when the parent is killed
        return
    try:
        watchdog = Watchdog(descriptor) if is_watched else None
    except MemoryError, RuntimeError:  # its thread has no room for a stack
        os._exit(OUT_OF_MEMORY)
    recording = reporting_plans(watchdog.record_plan) if watchdog else nullcontext()
    with connect_to_parent() as connection, mmap(descriptor, POSITION_BYTES) as position, recording:
        runner = SeedRunner(partial(_load, connection))
        try:
            if watchdog and peak_memory() > memory_max:  # no seed could run, so none is to blame
                os._exit(OUT_OF_MEMORY)
            # The limit ends before a `MemoryError` is reported, which needs memory.
            with limiting_memory(memory_max), taking_notices(lambda notice: connection.send(WorkerNotice(notice))):
                connection.send(None)
                connection.recv()()  # the setup
                while True:
                    pickled, seeds = connection.recv()
                    for number, seed in enumerate(seeds, start=1):
                        position[:] = number.to_bytes(POSITION_BYTES, sys.byteorder)
                        reply = _run_seed(runner, watchdog, pickled, seed)
                        # The seed may have caught its `MemoryError`, or stayed below the kernel's higher limit.
                        if watchdog and (watchdog.is_over_memory or peak_memory() > memory_max):
                            os._exit(OUT_OF_MEMORY)
                        position[:] = bytes(POSITION_BYTES)
                        connection.send(reply)
        except EOFError, BrokenPipeError, ConnectionResetError:
            kill_own_tree()  # the parent is gone
        except MemoryError as error:
            try:
                if watchdog:
                    watchdog.record_error(error)
            finally:
                os._exit(OUT_OF_MEMORY)


def _load(connection: Connection, pickled: bytes) -> object:
    connection.send(LOADING)
    try:
        return pickle.loads(pickled)  # noqa: S301  # from our parent
    finally:
        connection.send(LOADED)


def _run_seed(runner: SeedRunner, watchdog: Watchdog | None, pickled: bytes, seed: int) -> WorkerReply:
    if watchdog is None:
        return runner.run(pickled, seed)
    reset_progress()
    watchdog.record_plan(None)
    reply = runner.run(pickled, seed)
    return replace(reply, plan=watchdog.read_plan()) if reply.lost else reply
