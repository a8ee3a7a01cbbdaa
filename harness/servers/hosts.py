"""Where a node runs. Everything that upheld does to a node goes through `Host`."""

from __future__ import annotations

import shlex
import subprocess
from abc import ABC, abstractmethod
from collections.abc import Sequence
from contextlib import AbstractContextManager, nullcontext
from pathlib import Path
from typing import Final, Protocol

from ...histories.errors import UsageError
from ...histories.text import escape
from .namespaces import NetworkNamespace
from .processes import ProcessSpec, ProcessTree

COMMAND_TIMEOUT_S: Final = 60.0


class Processes(Protocol):
    """One execution of a server's command; see `ProcessTree`."""

    has_reached_limit: bool

    @property
    def status(self) -> int | None: ...

    def pids(self) -> list[int]: ...

    def pause(self) -> bool: ...

    def resume(self) -> None: ...

    def end(self, *, kill: bool = False) -> None: ...

    def wait(self) -> None: ...


class Host(ABC):
    """The machine or network namespace of one node.

    Attributes:
        name: The name of the node.
        folder: The node's folder there, or "" if it is not known.
        table: The name of the nftables table that upheld may create there. It is removed when upheld ends or dies.
    """

    name: str
    folder: str
    table = "upheld"

    @abstractmethod
    def launch(self, spec: ProcessSpec) -> Processes:
        """Start the server, or raise `UsageError`."""

    def run(self, command: str | Sequence[str]) -> str:
        """Run a shell command, or a list of arguments, in the node's folder, and return its standard output.

        Raises:
            UsageError: The command fails, or takes more than a minute.
        """
        script = command if isinstance(command, str) else shlex.join(map(str, command))
        enter = f"cd {shlex.quote(self.folder)} || exit" if self.folder else ""
        # The script is the shell's input, so a prefix such as ssh has nothing to split or expand.
        program = f'PATH="$PATH:/usr/sbin:/sbin"; {enter}\n(eval {shlex.quote(script)}) </dev/null'
        return self._execute(["sh"], program.encode(errors="surrogateescape"), script)

    def administer(self, script: str) -> str:
        """Run a short script that changes `table`, as `run` does."""
        return self.run(script)

    def _execute(self, arguments: Sequence[str], data: bytes, description: str) -> str:
        try:
            done = subprocess.run(  # noqa: S603  # the user's command
                arguments, input=data, capture_output=True, timeout=COMMAND_TIMEOUT_S, check=False
            )
        except subprocess.TimeoutExpired:
            raise self._failure(description, f"it did not end within {COMMAND_TIMEOUT_S:g} s") from None
        if done.returncode:
            raise self._failure(description, done.stderr.decode(errors="replace") or f"status {done.returncode}")
        return done.stdout.decode(errors="surrogateescape")

    def _failure(self, script: str, problem: str) -> UsageError:
        command, cause = (escape(" ".join(text.split())) for text in (script, problem))
        return UsageError(f"`{command[:80]}` failed on {self.name}: {cause[:300]}")


class LocalHost(Host):
    """This machine, or one of its network namespaces."""

    def __init__(self, name: str, folder: Path, log: Path, namespace: NetworkNamespace | None) -> None:
        self.name, self.folder, self._log, self._namespace = name, str(folder), log, namespace

    def launch(self, spec: ProcessSpec) -> Processes:
        with self._entered():
            return ProcessTree(spec, self._log)

    def _execute(self, arguments: Sequence[str], data: bytes, description: str) -> str:
        with self._entered():
            return super()._execute(arguments, data, description)

    def _entered(self) -> AbstractContextManager[None]:
        return self._namespace.entered() if self._namespace else nullcontext()
