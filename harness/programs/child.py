"""A child process connected by two pipes. It leads a process group that is killed with it, or when upheld dies."""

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
ERROR_PIPE_BYTES: Final = 1 << 20
ADDR_NO_RANDOMIZE: Final = 0x0040000
EXIT_TIMEOUT_S: Final = 5.0
"""The time that a process may take to exit after closing its output."""


@dataclass(frozen=True, kw_only=True)
class Launch:
    """How to start a process. `folder` is its working directory, and `log` receives its standard error.

    It inherits the variables in `environment`, or those of this process if that is None. `revision` is that of the
    plan's program.
    """

    command: Sequence[str]
    folder: Path
    log: IO[bytes]
    seed: int
    environment: Mapping[str, str] | None = None
    revision: int = 0


class Child:
    """A child process. The pipes exist from construction, and the process from `start`.

    Attributes:
        input, output: The parent's ends of its standard input and output.
        unsent: Input that has not fit into the pipe yet.
        closing: The cleanup actions to run when it ends.
    """

    def __init__(self) -> None:
        self.closing = ExitStack()
        self._child_ends = self.closing.enter_context(ExitStack())
        self._stdin, self.input = self.pair(*os.pipe())
        self._stdout, self.output = self.pair(*reversed(os.pipe()))
        os.set_blocking(self.input, False)
        os.set_blocking(self.output, False)
        self.unsent, self._unread = bytearray(), bytearray()
        self._poll = select.poll()
        self.watch(self.output)
        self._process: subprocess.Popen[bytes] | None = None
        self._error_poll = select.poll()
        self._error_logs: dict[int, IO[bytes]] = {}

    def pair(self, theirs: int, ours: int) -> tuple[int, int]:
        """Register the ends of a channel: `theirs` is closed once the process has started, and `ours` when it ends."""
        self._child_ends.callback(os.close, theirs)
        self.closing.callback(os.close, ours)
        return theirs, ours

    def watch(self, fd: int) -> None:
        """Make `wait` return when `fd` is readable."""
        self._poll.register(fd, select.POLLIN)

    def unwatch(self, fd: int) -> None:
        """Undo `watch`."""
        self._poll.unregister(fd)

    def start(self, launch: Launch, environment: Mapping[str, str], fds: Sequence[int] = ()) -> None:
        """Start the process with extra environment variables and inherited file descriptors.

        Raises:
            UsageError: The process cannot be started.
        """
        death_pipe, _ = self.pair(*os.pipe())
        inherited = os.environ if launch.environment is None else launch.environment
        seeds = {"UPHELD_SEED": f"{launch.seed}", "PYTHONHASHSEED": f"{launch.seed % 2**32}"}
        try:
            with _fixed_addresses():
                self._process = subprocess.Popen(  # noqa: S603  # the user's program
                    launch.command,
                    stdin=self._stdin,
                    stdout=self._stdout,
                    stderr=self._open_error_pipe(launch.log) if launch.revision else launch.log,
                    cwd=launch.folder,
                    env={**inherited, **seeds, "UPHELD_DISK": ".", **environment},
                    pass_fds=(death_pipe, *fds),
                    start_new_session=True,
                )
        except OSError as error:
            advice = "If it is a script, check its #! line or name its interpreter, as in --bin 'python node.py'"
            raise UsageError(f"{launch.command[0]} cannot be started: {error.strerror}. {advice}") from error
        if sys.platform == "linux":  # the kernel kills the group when our end closes, however we die
            fcntl.fcntl(death_pipe, fcntl.F_SETOWN, -self.pid)
            fcntl.fcntl(death_pipe, fcntl.F_SETSIG, signal.SIGKILL)
            fcntl.fcntl(death_pipe, fcntl.F_SETFL, os.O_ASYNC)
        self._child_ends.close()

    def _open_error_pipe(self, log: IO[bytes]) -> int:
        """Return a pipe for standard error. It is large and not polled, so that logging wakes nobody."""
        theirs, ours = self.pair(*reversed(os.pipe()))
        with suppress(OSError, AttributeError):
            fcntl.fcntl(ours, fcntl.F_SETPIPE_SZ, ERROR_PIPE_BYTES)
        self._error_poll.register(ours, select.POLLIN)
        self.closing.callback(self._error_poll.unregister, ours)
        self._error_logs[ours] = log
        return theirs

    def _copy_errors(self) -> None:
        """Move what is in the pipe of standard error to the log."""
        for pipe, _ in self._error_poll.poll(0):
            self._error_logs[pipe].write(os.read(pipe, ERROR_PIPE_BYTES))

    @property
    def pid(self) -> int:
        """The ID of the process and of its group."""
        assert self._process is not None
        return self._process.pid

    def write(self, data: bytes = b"") -> bool:
        """Write as much pending input as the pipe accepts, and return whether anything was written."""
        self.unsent += data
        if not self.unsent:
            return False
        try:
            del self.unsent[: os.write(self.input, self.unsent)]
        except (BlockingIOError, BrokenPipeError):
            return False
        return True

    def wait(self, seconds: float) -> list[int]:
        """Wait up to `seconds` for the output or a watched descriptor to be readable, and return those that are."""
        if not (ready := self._poll.poll(seconds * 1000)):
            self._copy_errors()
        return [fd for fd, _ in ready]

    def lines(self) -> list[bytes]:
        """Return the complete output lines since the last call.

        Raises:
            Misbehaviour: The process has exited.
        """
        self._copy_errors()
        try:
            chunk = os.read(self.output, CHUNK)
        except BlockingIOError:
            return []
        if not chunk:
            raise Misbehaviour("node-exited", self._describe_exit())
        self._unread += chunk
        if b"\n" not in chunk:
            return []
        *lines, self._unread = self._unread.split(b"\n")
        return [bytes(line) for line in lines if line.strip()]

    def _describe_exit(self) -> str:
        assert self._process is not None
        try:
            status = self._process.wait(EXIT_TIMEOUT_S)
        except subprocess.TimeoutExpired:
            return "closed its standard output"
        return f"exited with status {status}" if status >= 0 else f"was ended by signal {-status}"

    def signal(self, number: int) -> None:
        """Send a signal to the whole process group."""
        if self._process is not None:
            with suppress(ProcessLookupError, PermissionError):
                os.killpg(self.pid, number)

    def end(self) -> None:
        """Kill the process group and wait for the process."""
        with self.closing:
            self.signal(signal.SIGKILL)
            if self._process is not None:
                self._process.wait()
                self._copy_errors()


@contextmanager
def _fixed_addresses() -> Iterator[None]:
    """Disable address randomization for the processes that this thread starts, if the system allows it."""
    personality = getattr(ctypes.CDLL(None), "personality", lambda _: 0)
    previous = personality(0xFFFFFFFF)
    personality(previous | ADDR_NO_RANDOMIZE)
    try:
        yield
    finally:
        personality(previous)
