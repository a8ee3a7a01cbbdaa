"""A command that runs below a `supervisor`, with all processes that it has started."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Final

import psutil

from ...histories.errors import UsageError

KILLED_S: Final = 30.0
"""A process that is still there so long after SIGKILL hangs in the kernel."""


@dataclass(frozen=True)
class Supervised:
    """What a supervisor is to run.

    Attributes:
        command: the program and its arguments.
        folder: where it runs.
        grace_s: how long after SIGTERM it is killed.
        environment: beside that of this process.
        user: as whom it runs; "" for ourselves.
        afterwards: a command that tidies up after it, also when upheld is gone; `{pid}` is its first process.
    """

    command: Sequence[str]
    folder: Path
    grace_s: float
    environment: Mapping[str, str] = field(default_factory=dict)
    user: str = ""
    afterwards: Sequence[str] = ()


class ProcessTree:
    """One start of a command; all that it prints is added to the log.

    Raises:
        UsageError: it cannot be started.
    """

    def __init__(self, what: Supervised, log: Path) -> None:
        self._name, self._grace_s = what.command[0], what.grace_s
        orders = {**asdict(what), "folder": str(what.folder), "parent": os.getpid()}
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
        self._input, self._root = self._supervisor.stdin, psutil.Process(self._supervisor.pid)
        problem = "interrupted"
        try:
            with self._supervisor.stdout as answers:
                self._input.write(json.dumps(orders).encode() + b"\n")
                self._input.flush()
                problem = os.fsdecode(answers.readline()).strip()
        finally:
            if problem:
                self.end()
                self.wait()
        if problem:
            raise UsageError(f"cannot start {problem}; is it installed, and may it be run?")

    @property
    def status(self) -> int | None:
        """That of the command, as a shell tells it; None while any of its processes is there."""
        return self._supervisor.poll()

    def processes(self) -> list[psutil.Process]:
        """Those that are there now."""
        try:
            return self._root.children(recursive=True)
        except psutil.NoSuchProcess:
            return []

    def signal(self, number: int) -> None:
        """Send a signal to all of them, also to those that are forked meanwhile."""
        reached: list[psutil.Process] = []
        for _ in range(2):
            for process in self.processes():
                if process not in reached:
                    reached.append(process)
                    with suppress(psutil.NoSuchProcess):
                        process.send_signal(number)

    def end(self, *, kill: bool = False) -> None:
        """Begin to end them: by SIGTERM, or at once."""
        if not self._input.closed:
            with suppress(BrokenPipeError), self._input:
                self._input.write(b"k" if kill else b"t")

    def wait(self) -> None:
        """Until none is left.

        Raises:
            UsageError: one does not end.
        """
        try:
            self._supervisor.wait(self._grace_s + KILLED_S)
        except subprocess.TimeoutExpired:
            left = ", ".join(str(process.pid) for process in self.processes())
            raise UsageError(f"{self._name} does not end, even by SIGKILL; look at the processes {left}") from None


def last_words(log: Path) -> str:
    """The last line of a log and where that is, for the end of a message."""
    with log.open("rb") as file:
        file.seek(max(0, log.stat().st_size - 4096))
        lines = file.read().decode(errors="replace").strip().splitlines()
    return f"{log} ends with {lines[-1][-200:]!r}" if lines else "it has printed nothing"
