"""A child process behind two pipes. It leads a group of processes, none of which outlives it or us."""

from __future__ import annotations

import ctypes
import fcntl
import os
import select
import signal
import subprocess
import sys
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import IO, Final

from ...histories.errors import UsageError
from .protocol import Misbehaviour

CHUNK: Final = 1 << 16
ADDR_NO_RANDOMIZE: Final = 0x0040000
LAST_WORDS_S: Final = 5.0
"""So long a process may take to end after it has closed its output."""


@dataclass(frozen=True, kw_only=True)
class Launch:
    """What a process is started with; `folder` is its working directory, and `log` takes its standard error."""

    command: Sequence[str]
    folder: Path
    log: IO[bytes]
    seed: int


class Child:
    """The pipes are there from the beginning, the process from `start` on.

    Attributes:
        input, output: our ends of its standard input and output.
        unsent: input for which the pipe has had no room yet.
        closing: what is done at its end.
    """

    def __init__(self) -> None:
        self.closing = ExitStack()
        self._theirs = self.closing.enter_context(ExitStack())
        self._stdin, self.input = self.pair(*os.pipe())
        self._stdout, self.output = self.pair(*reversed(os.pipe()))
        os.set_blocking(self.input, False)
        os.set_blocking(self.output, False)
        self.unsent, self._unread = bytearray(), bytearray()
        self._poll = select.poll()
        self.watch(self.output)
        self._process: subprocess.Popen[bytes] | None = None

    def pair(self, theirs: int, ours: int) -> tuple[int, int]:
        """Two ends of a channel: we close the one when the process has started, the other at its end."""
        self._theirs.callback(os.close, theirs)
        self.closing.callback(os.close, ours)
        return theirs, ours

    def watch(self, fd: int) -> None:
        """Let `wait` end when this can be read."""
        self._poll.register(fd, select.POLLIN)

    def unwatch(self, fd: int) -> None:
        """Let it end no wait any more."""
        self._poll.unregister(fd)

    def start(self, launch: Launch, environment: Mapping[str, str], fds: Sequence[int] = ()) -> None:
        """Start the process, with more variables and open files.

        Raises:
            UsageError: it cannot be started.
        """
        leash, _ = self.pair(*os.pipe())
        seeds = {"UPHELD_SEED": f"{launch.seed}", "PYTHONHASHSEED": f"{launch.seed % 2**32}"}
        try:
            with _fixed_addresses():
                self._process = subprocess.Popen(  # noqa: S603  # to run it is what was asked for
                    launch.command,
                    stdin=self._stdin,
                    stdout=self._stdout,
                    stderr=launch.log,
                    cwd=launch.folder,
                    env={**os.environ, **seeds, "UPHELD_DISK": ".", **environment},
                    pass_fds=(leash, *fds),
                    start_new_session=True,
                )
        except OSError as error:
            advice = "If it is a script, check its #! line or name its interpreter, as in --bin 'python node.py'"
            raise UsageError(f"{launch.command[0]} cannot be started: {error.strerror}. {advice}") from error
        if sys.platform == "linux":  # when our end closes, however we die, the kernel kills the group
            fcntl.fcntl(leash, fcntl.F_SETOWN, -self.pid)
            fcntl.fcntl(leash, fcntl.F_SETSIG, signal.SIGKILL)
            fcntl.fcntl(leash, fcntl.F_SETFL, os.O_ASYNC)
        self._theirs.close()

    @property
    def pid(self) -> int:
        """The id of the process, and of its group."""
        assert self._process is not None
        return self._process.pid

    def write(self, more: bytes = b"") -> bool:
        """Give it as much input as there is room for; answers whether that was any."""
        self.unsent += more
        if not self.unsent:
            return False
        try:
            del self.unsent[: os.write(self.input, self.unsent)]
        except (BlockingIOError, BrokenPipeError):
            return False
        return True

    def wait(self, seconds: float) -> list[int]:
        """Which of its output and what is watched can be read; as soon as one can, or after that time."""
        return [fd for fd, _ in self._poll.poll(seconds * 1000)]

    def lines(self) -> list[bytes]:
        """The lines that it has finished since the last time.

        Raises:
            Misbehaviour: it has ended.
        """
        try:
            chunk = os.read(self.output, CHUNK)
        except BlockingIOError:
            return []
        if not chunk:
            raise Misbehaviour("node-exited", self._ending())
        self._unread += chunk
        if b"\n" not in chunk:
            return []
        *lines, self._unread = self._unread.split(b"\n")
        return [bytes(line) for line in lines if line.strip()]

    def _ending(self) -> str:
        assert self._process is not None
        try:
            status = self._process.wait(LAST_WORDS_S)
        except subprocess.TimeoutExpired:
            return "closed its standard output"
        return f"exited with status {status}" if status >= 0 else f"was ended by signal {-status}"

    def signal(self, number: int) -> None:
        """Send it to the whole group."""
        if self._process is not None:
            with suppress(ProcessLookupError, PermissionError):
                os.killpg(self.pid, number)

    def end(self) -> None:
        """Kill it, and wait for that."""
        with self.closing:
            self.signal(signal.SIGKILL)
            if self._process is not None:
                self._process.wait()


@contextmanager
def _fixed_addresses() -> Iterator[None]:
    """What this thread starts has its memory at the same addresses each time, where the system allows that."""
    personality = getattr(ctypes.CDLL(None), "personality", lambda _: 0)
    before = personality(0xFFFFFFFF)
    personality(before | ADDR_NO_RANDOMIZE)
    try:
        yield
    finally:
        personality(before)
