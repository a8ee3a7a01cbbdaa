"""A worker process of the local executor: the parent's handle to it, and its main loop.

The worker replies once per seed, in order. It publishes the position of its current seed in shared memory, so that
after a crash the parent can determine which seed was running, if any.
"""

from __future__ import annotations

import os
import pickle
import select
import signal
import subprocess
import sys
import time
from collections import deque
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from mmap import mmap
from multiprocessing.connection import Connection, Pipe
from tempfile import TemporaryFile
from threading import Thread
from typing import Final

from .. import hash_seeds
from .contract import Job
from .work import SINGLE_THREADED, SeedRunner, WorkerReply, memory_limited, out_of_memory_reason

STANDARD_ERROR: Final = 2
"""The file descriptor for a worker's standard output, which must not mix with ours."""

OUT_OF_MEMORY: Final = 112
"""The exit status of a worker that exceeded its memory limit."""

ENDING_S: Final = 10.0
"""Time to wait for a disconnected worker to exit. A thread leaked by the system under test can keep it alive."""

EMPTY_JOB: Final = Job("", int, ())

POSITION_BYTES: Final = 8
"""Size of the shared memory, which holds the 1-based position of the current seed in its block, or 0 between seeds."""


@dataclass(eq=False)
class Worker:
    """The parent's handle to a worker process.

    Attributes:
        process, connection: The process and the connection to it.
        position: The shared memory that holds the position of the current seed.
        memory_max: The worker's data size limit in bytes.
        block: The most recently assigned block.
        seeds: The seeds of that block that have no reply yet.
        has_started: Whether the worker has sent any message.
    """

    process: subprocess.Popen[bytes]
    connection: Connection
    position: mmap
    memory_max: int
    block: Job = EMPTY_JOB
    seeds: deque[int] = field(default_factory=deque)
    has_started: bool = False
    _since: float = 0.0
    _is_disconnected: bool = False

    @classmethod
    def start(cls, memory_max: int) -> Worker:
        """Start an interpreter with our `sys.path`, a fixed hash seed and single-threaded libraries."""
        parent_end, child_end = Pipe()
        overrides = {"PYTHONHASHSEED": hash_seeds.PINNED or "0", "PYTHONPATH": os.pathsep.join(filter(None, sys.path))}
        with TemporaryFile() as shared:
            shared.write(bytes(POSITION_BYTES))
            shared.flush()
            script = f"from {__name__} import serve; serve({child_end.fileno()}, {shared.fileno()}, {memory_max})"
            with _sigint_blocked():
                process = subprocess.Popen(  # noqa: S603  # our own interpreter
                    [sys.executable, "-u", "-P", "-c", script],
                    env={**os.environ, **SINGLE_THREADED, **overrides},
                    pass_fds=[child_end.fileno(), shared.fileno()],
                    stdin=subprocess.DEVNULL,
                    stdout=STANDARD_ERROR,
                )
            position = mmap(shared.fileno(), POSITION_BYTES)
        child_end.close()
        return cls(process, parent_end, position, memory_max)

    def assign(self, block: Job) -> None:
        """Send a block to the worker."""
        self.block = block
        self._since = time.monotonic()
        self.seeds.extend(block.seeds)
        with suppress(BrokenPipeError, ConnectionResetError):  # a dead worker is detected on the next read
            self.connection.send((pickle.dumps(block.work), tuple(block.seeds)))

    def replies(self) -> Iterator[tuple[int, WorkerReply]]:
        """Yield each seed whose reply has arrived, with the reply."""
        try:
            while self.seeds and self.connection.poll():
                reply = self.connection.recv()
                self._since = time.monotonic()
                if isinstance(reply, WorkerReply):
                    yield self.seeds.popleft(), reply
                self.has_started = True
        except (EOFError, OSError):  # the connection is closed, possibly in the middle of a reply
            self._is_disconnected = True

    def culprit(self) -> int | None:
        """Return the seed that was running when the worker died, or None if it was between seeds or had replied."""
        index = int.from_bytes(self.position, sys.byteorder) - 1
        finished = len(self.block.seeds) - len(self.seeds)
        return self.seeds[index - finished] if index >= finished else None

    def waited_s(self) -> float:
        """Return the time spent on the current seed, or on startup if the worker has not sent a message yet."""
        return time.monotonic() - self._since if self.seeds else 0.0

    def exit_reason(self) -> str:
        """Describe how the process exited, or return "" if it is still running."""
        if self.process.poll() is None and not self._is_disconnected:
            return ""
        try:
            status = self.process.wait(ENDING_S)
        except subprocess.TimeoutExpired:
            self.process.kill()
            status = self.process.wait()
        if status == OUT_OF_MEMORY:
            return out_of_memory_reason(self.memory_max)
        return f"killed its process ({_format_status(status)})"

    def kill(self) -> None:
        """Kill the process and wait for it."""
        self.process.kill()
        self.process.wait()

    def close(self) -> None:
        """Kill the process, and release the connection and the shared memory."""
        self.kill()
        self.connection.close()
        self.position.close()


@contextmanager
def _sigint_blocked() -> Iterator[None]:
    """Block SIGINT, so that a child started here inherits the mask. The parent receives a pending signal afterward."""
    previous_mask = signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGINT})
    try:
        yield
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, previous_mask)


def _format_status(status: int) -> str:
    return f"signal {signal.Signals(-status).name}" if status < 0 else f"exit status {status}"


PARENT_POLL_MS: Final = 250
"""Timeout of each poll for the parent's exit. The connection cannot be closed while a poll is in progress."""


def serve(descriptor: int, shared: int, memory_max: int) -> None:
    """Run the worker's main loop: process blocks from the connection `descriptor` until it is closed."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # the parent also receives it, and handles it
    Thread(target=_exit_with_parent, args=(descriptor,), name="upheld-parent", daemon=True).start()
    runner = SeedRunner()
    with Connection(descriptor) as connection, mmap(shared, POSITION_BYTES) as position, memory_limited(memory_max):
        try:
            connection.send("here")
            while True:
                pickled, seeds = connection.recv()
                for number, seed in enumerate(seeds, start=1):
                    position[:] = number.to_bytes(POSITION_BYTES, sys.byteorder)
                    reply = runner.run(pickled, seed)
                    position[:] = bytes(POSITION_BYTES)
                    connection.send(reply)
        except (EOFError, BrokenPipeError, ConnectionResetError):
            return  # the parent is gone, or done
        except MemoryError:
            os._exit(OUT_OF_MEMORY)


def _exit_with_parent(descriptor: int) -> None:
    """Exit as soon as the parent closes its end of the connection, even in the middle of a seed."""
    poller = select.poll()
    poller.register(descriptor, 0)  # a hangup is reported regardless of the event mask
    while not poller.poll(PARENT_POLL_MS):
        pass
    os._exit(0)
