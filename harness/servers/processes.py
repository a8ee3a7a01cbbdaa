"""A command that runs under a `supervisor`, with all its descendant processes."""

from __future__ import annotations

import json
import os
import re
import signal
import subprocess
import sys
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Final

import psutil

from ...histories.errors import UsageError
from ...histories.text import escape
from .supervisor import Descendants, list_processes

KILL_TIMEOUT_S: Final = 30.0
"""The time to wait after SIGKILL. A process that outlasts it is stuck in the kernel."""

PAUSE_TIMEOUT_S: Final = 2.0
LOG_LINES: Final = 5
LOG_WIDTH_MAX: Final = 200

_ERROR_LINE: Final = re.compile(r"^(panic|fatal error):|panicked at|^Exception in thread|\b(ERROR|FATAL|PANIC)\b")
_HALTED: Final = frozenset({psutil.STATUS_STOPPED, psutil.STATUS_TRACING_STOP, psutil.STATUS_ZOMBIE})


@dataclass(frozen=True)
class ProcessSpec:
    """The command that a supervisor runs.

    Attributes:
        command: The program and its arguments.
        folder: The working directory.
        grace_s: The time from SIGTERM to SIGKILL.
        environment: Variables to add to this process's environment.
        user: The user to run as, or "" for the current user.
        afterwards: A cleanup command, which runs even if upheld has died. `{pid}` is replaced with the main process ID.
        memory_max: The bytes of memory above which all its processes are killed, or None for no limit.
    """

    command: Sequence[str]
    folder: Path
    grace_s: float
    environment: Mapping[str, str] = field(default_factory=dict)
    user: str = ""
    afterwards: Sequence[str] = ()
    memory_max: int | None = None


class ProcessTree:
    """One execution of a command. Its output is appended to the log.

    Attributes:
        has_reached_limit: Whether it was killed at its memory limit. This is known after `wait`.

    Raises:
        UsageError: The command cannot be started.
    """

    def __init__(self, spec: ProcessSpec, log: Path) -> None:
        self._name, self._grace_s = spec.command[0], spec.grace_s
        request = {**asdict(spec), "folder": str(spec.folder), "parent": os.getpid()}
        with log.open("ab") as output:
            self._supervisor = subprocess.Popen(  # noqa: S603  # our own program
                [sys.executable, "-P", Path(__file__).with_name("supervisor.py")],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=output,
                start_new_session=True,
            )
        assert self._supervisor.stdin is not None
        assert self._supervisor.stdout is not None
        self._input, self._descendants = self._supervisor.stdin, Descendants(self._supervisor.pid, list_processes())
        self._replies, self.has_reached_limit = self._supervisor.stdout, False
        problem = "interrupted"
        try:
            self._input.write(json.dumps(request).encode() + b"\n")
            self._input.flush()
            problem = os.fsdecode(self._replies.readline()).strip()
        finally:
            if problem:
                self.end()
                self.wait()
        if problem:
            raise UsageError(f"cannot start {problem}; is it installed and executable?")

    @property
    def status(self) -> int | None:
        """The command's exit status in shell convention, or None while any of its processes is alive."""
        return self._supervisor.poll()

    def processes(self) -> list[psutil.Process]:
        return self._descendants.find() if self._supervisor.returncode is None else []

    def pids(self) -> list[int]:
        return [process.pid for process in self.processes()]

    def pause(self) -> bool:
        """Stop the processes, wait until they have stopped, and return whether any has."""
        deadline, has_stopped = time.monotonic() + PAUSE_TIMEOUT_S, False
        for process in self._signal(signal.SIGSTOP):
            with suppress(psutil.NoSuchProcess):
                while process.status() not in _HALTED and time.monotonic() < deadline:
                    time.sleep(0.002)
                has_stopped |= process.status() in _HALTED - {psutil.STATUS_ZOMBIE}
        return has_stopped

    def resume(self) -> None:
        self._signal(signal.SIGCONT)

    def _signal(self, number: int) -> list[psutil.Process]:
        """Send a signal to all processes, including those forked in the meantime, and return them."""
        reached: list[psutil.Process] = []
        for _ in range(2):
            for process in self.processes():
                if process not in reached:
                    reached.append(process)
                    with suppress(psutil.NoSuchProcess):
                        process.send_signal(number)
        return reached

    def end(self, *, kill: bool = False) -> None:
        """Begin to stop the processes, with SIGTERM or, if `kill` is set, with SIGKILL."""
        if not self._input.closed:
            with suppress(BrokenPipeError), self._input:
                self._input.write(b"k" if kill else b"t")

    def wait(self) -> None:
        """Wait until all processes have exited.

        Raises:
            UsageError: A process does not exit.
        """
        try:
            self._supervisor.wait(self._grace_s + KILL_TIMEOUT_S)
        except subprocess.TimeoutExpired:
            left = ", ".join(str(process.pid) for process in self.processes())
            raise UsageError(f"{self._name} did not exit even after SIGKILL; inspect the processes {left}") from None
        if not self._replies.closed:
            with self._replies:
                os.set_blocking(self._replies.fileno(), False)  # a fork of upheld may keep the pipe open
                self.has_reached_limit = self._replies.readline() == b"memory\n"


def log_tail(log: Path) -> list[str]:
    """Return the last lines of a log, after its last error if that came earlier, in a form that is safe to print."""
    with log.open("rb") as file:
        file.seek(max(0, log.stat().st_size - 16_384))
        lines = file.read().decode(errors="replace").expandtabs(4).splitlines()
    lines = [escape(line.rstrip()[:LOG_WIDTH_MAX]) for line in lines if line.strip()]
    error, tail = next(filter(_ERROR_LINE.search, reversed(lines)), ""), lines[-LOG_LINES:]
    return [error, "...", *tail[2:]] if error and error not in tail else tail


def describe_log_tail(log: Path) -> str:
    """Return a phrase with the log's path and last line, for use in an error message."""
    lines = log_tail(log)
    cause = "".join(f", after {line!r}" for line in list(filter(_ERROR_LINE.search, lines[:-1]))[-1:])
    return f"{log} ends with {lines[-1]!r}{cause}" if lines else "it printed nothing"
