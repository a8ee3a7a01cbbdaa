"""The simulator's handle on a machine that runs a Go server; see `runtime.linux`.

A machine cannot start a process, so the simulator starts the server and gives the machine access to it.
"""

from __future__ import annotations

import os
import signal
import socket
import subprocess
from collections.abc import Mapping, Sequence
from contextlib import ExitStack, suppress
from pathlib import Path
from tempfile import TemporaryFile
from typing import Any, Final

from ...histories.errors import UsageError
from ..commands.description import ClusterDescription, CommandLine
from ..commands.go_run import GoProgram
from ..commands.placeholders import with_absolute_paths
from ..programs.go.servers import ServerBuild
from ..programs.go.virtual_time import ENVIRONMENT
from .go_layout import EXECUTABLE, HERE
from .processes import ForkServer, MachineProcess
from .tree import HOME, TEMPORARY
from .watchdog import wait_for_reply

RUNTIME_VARIABLES: Final = {"GOGC": "off", "GOMEMLIMIT": "2GiB", "GOTRACEBACK": "single", "GOMAXPROCS": "1"}
"""A command cannot change these. The runtime collects garbage only between steps, unless the heap reaches the limit."""


def go_command(command: CommandLine, program: GoProgram, cluster: ClusterDescription, folder: Path) -> CommandLine:
    """Return the arguments and the whole environment of a server, given its command in a `GoLayout`."""
    words = command.words[len(command.words) - len(program.arguments) :]
    arguments = []
    for word, resolved in zip(words, with_absolute_paths(words, cluster.here, folder), strict=True):
        is_beside_description = resolved != word and os.path.normpath(word) not in cluster.files
        arguments.append(f"{HERE}/{word}" if is_beside_description else word)
    debugging = [command.environment.get("GODEBUG"), ENVIRONMENT["GODEBUG"]]
    environment = {
        **ENVIRONMENT,
        "HOME": f"/{folder.name}{HOME}",
        "TMPDIR": f"/{folder.name}{TEMPORARY}",
        "USER": "upheld",
        "PATH": "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
        **command.environment,
        **RUNTIME_VARIABLES,
        "GODEBUG": ",".join(filter(None, debugging)),
    }
    return CommandLine(environment, [EXECUTABLE, *arguments])


class GoMachineProcess(MachineProcess):
    """The processes of a machine and of its server."""

    def __init__(self, server: ForkServer, boot: Mapping[str, Any], build: ServerBuild, command: CommandLine) -> None:
        with ExitStack() as stack:
            machine_end, server_end = map(stack.enter_context, socket.socketpair(type=socket.SOCK_SEQPACKET))
            machine_end.setblocking(True)
            server_end.setblocking(True)
            errors = stack.enter_context(TemporaryFile(dir=server.folder))
            environment = {**command.environment, "UPHELD_SEED": str(boot["seed"])}
            self._go = _start(build.executable, command.words, environment, server_end.fileno(), errors.fileno())
            try:
                memory = _open_memory(self._go.pid)
                stack.callback(os.close, memory)
                boot = {**boot, "go_modules": build.modules, "go_system_calls": build.system_calls}
                super().__init__(server, boot, [machine_end.fileno(), memory, errors.fileno()])
            except BaseException:
                self._end_server()
                raise

    def watch(self) -> str | None:
        if wait_for_reply([self.pid, self._go.pid], self.has_reply) is None:
            return None
        # Go prints its stack and exits, and the machine then replies with a refusal that names the line.
        with suppress(ProcessLookupError):
            os.kill(self._go.pid, signal.SIGQUIT)
        return super().watch()

    def kill(self) -> int:
        try:
            return super().kill()
        finally:
            self._end_server()

    def abandon(self) -> None:
        super().abandon()
        self._end_server()

    def _end_server(self) -> None:
        self._go.kill()
        self._go.wait()


def _start(
    executable: Path, words: Sequence[str], environment: Mapping[str, str], connection: int, errors: int
) -> subprocess.Popen[bytes]:
    try:
        return subprocess.Popen(  # noqa: S603  # our build of the user's server
            words,
            executable=executable,
            env=environment,
            stdin=connection,
            stdout=errors,
            stderr=errors,
            process_group=0,  # Ctrl-C is for the simulator
        )
    except (OSError, ValueError) as error:
        raise UsageError(f"cannot start the Go server: {error}; check its command, GOOS and GOARCH") from error


def _open_memory(pid: int) -> int:
    try:
        return os.open(f"/proc/{pid}/mem", os.O_RDWR)
    except OSError as error:
        raise UsageError(
            f"cannot open the memory of the Go server ({error.strerror}), which the simulator needs; "
            "kernel.yama.ptrace_scope must be at most 1. Or use `upheld live`"
        ) from error
