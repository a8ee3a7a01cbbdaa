"""The simulator's handles on a fork server, and on the processes of machines."""

from __future__ import annotations

import os
import select
import socket
import subprocess
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, Final

from ...histories.errors import UsageError
from ..simulator.clock import EPOCH_NS
from . import channel

ENVIRONMENT: Final = {"TZ": "UTC", "PYTHONUTF8": "1", "OMP_NUM_THREADS": "1", "OPENBLAS_NUM_THREADS": "1"}
"""Variables that are the same for every user. Numerical libraries must not start threads of their own."""

REMOVED_VARIABLES: Final = ("_PROXY", "PYTHONASYNCIODEBUG", "PYTHONDEVMODE", "PYTEST_CURRENT_TEST")
"""The endings of the names of variables that machines do not inherit."""


class ForkServer:
    """A running `runtime.fork_server`. It ends, with its machines, when this process does.

    Attributes:
        is_warm: Whether it has imported the libraries. From then on, every machine starts from the same state.
    """

    def __init__(self, reference: str, hash_seed: int) -> None:
        if not hasattr(os, "fork"):
            raise UsageError("services are simulated in forked processes, which this system lacks; use Linux or WSL")
        origin = reference.rpartition(":")[0]
        folders = [*sys.path, *([str(Path(origin).parent)] if origin.endswith(".py") else [])]
        inherited = {name: value for name, value in os.environ.items() if not name.upper().endswith(REMOVED_VARIABLES)}
        path = os.pathsep.join(str(Path(each).absolute()) for each in folders)
        self.is_warm = False
        self._connection, other = socket.socketpair()
        self._connection.setblocking(True)
        with other:
            other.setblocking(True)
            script = f"from {__package__}.runtime.fork_server import serve; serve({other.fileno()}, {EPOCH_NS})"
            self._process = subprocess.Popen(  # noqa: S603  # our own interpreter
                [sys.executable, "-P", "-c", script],
                env={**inherited, **ENVIRONMENT, "PYTHONHASHSEED": str(hash_seed), "PYTHONPATH": path},
                pass_fds=[other.fileno()],
                stdout=2,
            )
        self.pid = self._process.pid

    def request(self, name: str, argument: Any, descriptors: Sequence[int] = ()) -> Any:
        try:
            socket.send_fds(self._connection, [b"."], descriptors)
            channel.send(self._connection.fileno(), (name, argument))
            return channel.receive(self._connection.fileno())
        except (EOFError, OSError) as error:
            raise UsageError(f"the process that starts the machines ended with status {self.close()}") from error

    def close(self) -> int:
        self._connection.close()
        return self._process.wait()


class MachineProcess:
    """The process of one incarnation of a machine. `boot` has the arguments of `runtime.fork_server._boot`."""

    def __init__(self, server: ForkServer, boot: Mapping[str, Any]) -> None:
        self._server = server
        self._connection, other = socket.socketpair()
        self._connection.setblocking(True)
        with other:
            other.setblocking(True)
            self.pid: int = server.request("fork", boot, [other.fileno()])
        self.descriptor = self._connection.fileno()
        self._poll = select.poll()
        self._poll.register(self.descriptor, select.POLLIN)

    def has_reply(self, timeout_s: float) -> bool:
        return bool(self._poll.poll(timeout_s * 1000))

    def kill(self) -> int:
        """End the process, wait for it, and return its exit status."""
        with self._connection:
            return int(self._server.request("kill", self.pid))

    def abandon(self) -> None:
        """Close the connection, for when the fork server is about to end."""
        self._connection.close()
