"""The simulator's handle on a machine whose server is a process of its own: a Go server or an executable.

A machine cannot start a process, so the simulator starts the server and gives the machine access to it. The machine then
answers its system calls; see `runtime.linux`.
"""

from __future__ import annotations

import os
import signal
import socket
import subprocess
import time
from collections.abc import Sequence
from contextlib import ExitStack, suppress
from pathlib import Path
from tempfile import TemporaryFile
from typing import ClassVar, Final

from ....histories.errors import UsageError
from ....platforms.process_groups import list_descendants
from ...commands.description import ClusterDescription, CommandLine
from ...commands.placeholders import with_absolute_paths
from ..description.fixed_layout import HERE, with_fixed_parents
from ..disks.tree import HOME, TEMPORARY
from ..runtime.core.link import Boot
from .handles import ForkServer, MachineProcess
from .watchdog import wait_for_reply

REAP_POLL_S: Final = 0.001
REAP_POLLS_MAX: Final = 5_000


def with_fixed_paths(words: Sequence[str], cluster: ClusterDescription, folder: Path) -> list[str]:
    """Return the words with the paths at which a server sees the files beside the description."""
    fixed = []
    for word, resolved in zip(words, with_absolute_paths(words, cluster.here, folder), strict=True):
        is_beside_description = resolved != word and os.path.normpath(word) not in cluster.files
        fixed.append(with_fixed_parents(f"{HERE}/{word}") if is_beside_description else word)
    return fixed


def login_variables(folder: str) -> dict[str, str]:
    """Return the variables that every server has, given its `fixed_folder`. It inherits none."""
    return {
        "HOME": folder + HOME,
        "TMPDIR": folder + TEMPORARY,
        "USER": "upheld",
        "PATH": "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
    }


class ServerProcess(MachineProcess):
    """The processes of a machine and of its server. The server and its children form a process group."""

    subject: ClassVar[str]
    start_advice: ClassVar[str]

    def __init__(self, server: ForkServer, boot: Boot, executable: Path, command: CommandLine) -> None:
        with ExitStack() as stack:
            machine_end, server_end = map(stack.enter_context, socket.socketpair(type=socket.SOCK_SEQPACKET))
            machine_end.setblocking(True)
            server_end.setblocking(True)
            errors = stack.enter_context(TemporaryFile(dir=server.folder))
            self._program = self._start(executable, command, server_end.fileno(), errors.fileno())
            try:
                memory = self._open_memory()
                stack.callback(os.close, memory)
                super().__init__(server, boot, [machine_end.fileno(), memory, errors.fileno()])
            except BaseException:
                self._end_server()
                raise

    def watch(self) -> str | None:
        if wait_for_reply([self.pid, self._program.pid], self.has_reply) is None:
            return None
        # The server reports this signal to the machine, which then replies with a refusal.
        self._signal_server(signal.SIGQUIT)
        return super().watch()

    def kill(self) -> int:
        try:
            self._end_children()
            return super().kill()
        finally:
            self._end_server()

    def abandon(self) -> None:
        self._end_children()
        super().abandon()
        self._end_server()

    def _end_children(self) -> None:
        """Kill the server's other processes. A container may have no init that would reap them as orphans.

        The kernel reaps them as long as the first process exists, which ignores SIGCHLD and ends with the machine.
        """
        if self._program.returncode is not None:
            return
        for _ in range(REAP_POLLS_MAX):
            if not (children := list_descendants(self._program.pid)):
                return
            for child in children:
                with suppress(ProcessLookupError):
                    os.kill(child, signal.SIGKILL)
            time.sleep(REAP_POLL_S)

    def _end_server(self) -> None:
        self._signal_server(signal.SIGKILL)
        self._program.wait()

    def _signal_server(self, number: int) -> None:
        if self._program.returncode is None:  # afterwards, another group may have its ID
            with suppress(ProcessLookupError):
                os.killpg(self._program.pid, number)

    def _start(self, executable: Path, command: CommandLine, connection: int, errors: int) -> subprocess.Popen[bytes]:
        try:
            return subprocess.Popen(  # noqa: S603  # the stub, or our build of the user's server
                command.words,
                executable=executable,
                env=command.environment,
                stdin=connection,
                stdout=errors,
                stderr=errors,
                process_group=0,  # Ctrl-C is for the simulator
            )
        except (OSError, ValueError) as error:
            raise UsageError(f"cannot start {self.subject}: {error}; {self.start_advice}") from error

    def _open_memory(self) -> int:
        try:
            return os.open(f"/proc/{self._program.pid}/mem", os.O_RDWR)
        except OSError as error:
            raise UsageError(
                f"cannot open the memory of {self.subject} ({error.strerror}), which the simulator needs; "
                "kernel.yama.ptrace_scope must be at most 1. Or use `upheld live`"
            ) from error
