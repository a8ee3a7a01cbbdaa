"""The simulator's handles on a fork server, and on the processes of machines."""

from __future__ import annotations

import os
import re
import select
import shutil
import signal
import socket
import struct
import subprocess
import sys
import tempfile
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

import msgspec

from ....histories.errors import InternalError, UsageError
from ....usercode.search_path import USER_PATH
from ...commands.containers import Project
from ...platform_support import Feature, require_platform
from ...simulator.clock import EPOCH_NS
from ...temporary_space import require_temporary_space
from .. import channel
from ..disks.folders import memory_folder
from ..runtime.core.fatal import REFUSED
from ..runtime.core.link import INTERNAL_ERROR, Boot
from ..versions import stamp_of
from .watchdog import explain_exit, watch

ENVIRONMENT: Final = {"TZ": "UTC", "PYTHONUTF8": "1", "OMP_NUM_THREADS": "1", "OPENBLAS_NUM_THREADS": "1"}
"""Variables that are the same for every user. Numerical libraries must not start threads of their own."""

REMOVED_VARIABLES: Final = (
    "_PROXY",
    "PYTHONASYNCIODEBUG",
    "PYTHONDEVMODE",
    "PYTHONOPTIMIZE",
    "PYTEST_CURRENT_TEST",
    USER_PATH,
)
"""The endings of the names of variables that machines do not inherit. `PYTHONOPTIMIZE` would remove all assertions."""

INTERPRETER_SETTINGS: Final = frozenset(
    {"PYTHONWARNINGS", "PYTHONINTMAXSTRDIGITS", "PYTHONIOENCODING", "PYTHONTZPATH", "PYTHON_CPU_COUNT"}
)

POSTGRESQL_VARIABLE: Final = re.compile(r"PG[A-Z]")
"""The start of a name such as `PGHOST`. In the shell, it describes a real server, so machines do not inherit it."""

RECEIVE_TIMEOUT: Final = struct.pack("ll", 1, 0)
"""One second as a `timeval`. The watchdog starts only then, so that a usual reply costs one system call."""

CLOSE_TIMEOUT_S: Final = 2
CLEANER: Final = 'read -r _; chmod -R u+rwX "$0"; rm -rf "$0"'
"""A script that removes a folder when its input ends, which is when the simulator and all its processes have ended."""


class _Connection:
    """The simulator's end of a channel. `_other` is the end to pass to the process, and then to close."""

    pid: int

    def __init__(self) -> None:
        self._connection, self._other = socket.socketpair()
        self._connection.setblocking(True)
        self._other.setblocking(True)
        self.descriptor = self._connection.fileno()
        self._poll = select.poll()
        self._poll.register(self.descriptor, select.POLLIN)

    def has_reply(self, timeout_s: float) -> bool:
        return bool(self._poll.poll(timeout_s * 1000))


class ForkServer(_Connection):
    """A running `runtime.fork_server`. It ends, with its machines, when this thread does.

    Attributes:
        folder: A temporary folder, which is removed even if this process is killed.
        project: The value of `Boot.project` for its machines.
        is_warm: Whether it has imported the libraries. From then on, every machine starts from the same state.
        packages: The installed top-level packages that machines imported until then.
        unshared: The reason for each package that it has not imported, or only in part.
    """

    def __init__(self, reference: str, hash_seed: int, project: Project | None = None) -> None:
        require_platform(Feature.SERVICES)
        origin = reference.rpartition(":")[0]
        folders = [*sys.path, *([str(Path(origin).parent)] if origin.endswith(".py") else [])]
        folders = [str(Path(each).absolute()) for each in folders]
        path = os.pathsep.join(folders)
        inherited = _inherited_variables()
        if project:  # its containers hide the other variables, but the interpreter would have read these by then
            inherited = {name: value for name, value in inherited.items() if name not in INTERPRETER_SETTINGS}
        self._surroundings = read_surroundings()
        self._inputs = set(folders)
        self._stamps: dict[Path, object] = {}
        self.user_files: dict[Path, object] = {}
        self.project = msgspec.json.encode(project) if project else b""
        self.is_warm = False
        self.packages: set[str] = set()
        self.unshared: dict[str, str] = {}
        self._shareable: list[tuple[Sequence[str], Mapping[str, str]]] = []
        super().__init__()
        self.folder = Path(tempfile.mkdtemp(prefix="upheld-", dir=memory_folder())).resolve()
        self._cleaner = subprocess.Popen(  # noqa: S603  # a fixed script
            ["/bin/sh", "-c", CLEANER, self.folder],
            stdin=subprocess.PIPE,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            start_new_session=True,
        )
        assert self._cleaner.stdin is not None
        with self._other as other, (self.folder / "reports").open("ab") as reports:
            self._reports = (self.folder / "reports").open("rb", buffering=0)
            arguments = other.fileno(), reports.fileno(), EPOCH_NS, project is not None
            script = f"from upheld.harness.services.runtime.fork_server import serve; serve{arguments}"
            self._process = subprocess.Popen(  # noqa: S603  # our own interpreter
                [sys.executable, "-P", "-u", "-c", script],
                env={**inherited, **ENVIRONMENT, "PYTHONHASHSEED": str(hash_seed), "PYTHONPATH": path},
                pass_fds=[other.fileno(), reports.fileno(), self._cleaner.stdin.fileno()],
                stdout=2,
                umask=0o022,
            )
        self.pid = self._process.pid

    def request(self, name: str, argument: Any, descriptors: Sequence[int] = ()) -> Any:
        try:
            socket.send_fds(self._connection, [b"."], descriptors)
            channel.send(self.descriptor, (name, argument))
            if refusal := watch(self.pid, self.has_reply, self.take_report):
                raise UsageError(f"{refusal} (in the fork server)")
            return channel.receive(self.descriptor)
        except (EOFError, OSError) as error:
            reason = _refusal_in(self.take_report()) or explain_exit(self.close())[0]
            raise UsageError(f"{reason} (in the fork server)") from error

    def share(self, modules: Sequence[str], unshared: Mapping[str, str]) -> None:
        """Note the modules that a machine found to be shareable, and why other packages are not."""
        self._shareable.append((modules, unshared))

    def import_shareable(self) -> None:
        """Import those modules. This waits until a machine may need them, which in a preparation none may."""
        while self._shareable:
            modules, unshared = self._shareable.pop(0)
            failed = dict.fromkeys(self.request("import", modules), "waits, or needs a running machine")
            self.unshared = {**failed, **unshared, **self.unshared}

    def precompile(self, file: str) -> None:
        """Note a file of the user's that a machine has imported, and compile it unless the warm-up is over."""
        self.user_files[Path(file)] = stamp_of(Path(file))
        if not self.is_warm:
            self._inputs.update((file, str(Path(file).parent)))
            self.request("compile", file)

    def end_warm_up(self) -> None:
        """Import no more libraries, and remember the files that decided what it has imported."""
        self.import_shareable()
        self.is_warm = True
        paths = map(Path, (*self._inputs, *self.request("files", None)))
        self._stamps = {path: stamp_of(path) for path in paths}  # that of a folder changes with its names

    def is_outdated(self) -> bool:
        """Return whether it has ended, or a new server could differ from it and thus cause another history."""
        if self._process.poll() is not None or self._surroundings != read_surroundings():
            return True
        return any(stamp_of(path) != stamp for path, stamp in self._stamps.items())

    def take_report(self) -> str:
        """Return what the server and its machines have reported since the last call."""
        return "" if self._reports.closed else self._reports.read().decode(errors="replace")

    def close(self) -> int:
        """End the server and its machines, remove its folder, and return its exit status."""
        self._connection.close()
        self._reports.close()
        with suppress(subprocess.TimeoutExpired):
            self._process.wait(CLOSE_TIMEOUT_S)
        self._process.kill()
        status = self._process.wait()
        shutil.rmtree(self.folder, ignore_errors=True)
        with self._cleaner:
            self._cleaner.kill()
        return status


def read_surroundings() -> object:
    """Return what a fork server takes over from this process."""
    return _inherited_variables(), list(sys.path), Path.cwd()


def _inherited_variables() -> dict[str, str]:
    return {name: value for name, value in os.environ.items() if _is_inherited(name)}


def _is_inherited(variable: str) -> bool:
    return not (variable.upper().endswith(REMOVED_VARIABLES) or POSTGRESQL_VARIABLE.match(variable))


def _refusal_in(report: str) -> str:
    return report.partition(REFUSED)[2].partition("\n")[0]


class MachineProcess(_Connection):
    """The process of one incarnation of a machine.

    Attributes:
        report: After `kill`, the stacks that it dumped if it had died of a fatal signal.
    """

    def __init__(self, server: ForkServer, boot: Boot, passed: Sequence[int] = ()) -> None:
        super().__init__()
        self._server, self._name, self.report = server, boot.name, ""
        self._connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVTIMEO, RECEIVE_TIMEOUT)
        boot.project = server.project
        server.import_shareable()
        with self._other as other:
            self.pid = server.request("fork", vars(boot), [other.fileno(), *passed])

    def watch(self) -> str | None:
        """Wait for a reply and return None, or return a refusal if the process is stuck."""
        return watch(self.pid, self.has_reply, self._server.take_report)

    def kill(self) -> int:
        """End the process, wait for it, and return its exit status.

        Raises:
            UsageError: It had already ended with a refusal, or the real disk is full.
            InternalError: It had already ended with an exception in the runtime.
        """
        with self._connection:
            status = int(self._server.request("kill", self.pid))
        require_temporary_space(self._server.folder.parent)  # a process that has died of it could not say so
        if status != -signal.SIGKILL:
            self.report = self._server.take_report()
        if traceback := self.report.partition(INTERNAL_ERROR)[2]:
            raise InternalError.on_machine(self._name, traceback)
        if refusal := _refusal_in(self.report):
            raise UsageError(f"{refusal} (on {self._name})")
        return status

    def abandon(self) -> None:
        """Close the connection, for when the fork server is about to end."""
        self._connection.close()
