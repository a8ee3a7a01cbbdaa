"""One node of a cluster: its description for clients, and its processes under possibly overlapping faults."""

from __future__ import annotations

import signal
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path

from .clocks import CLEANUP_COMMAND, FakeClock
from .processes import ProcessSpec, ProcessTree, describe_log_tail

__all__ = ["Server"]


@dataclass(frozen=True, kw_only=True)
class Server:
    """A server of a cluster, as seen by clients and start commands.

    Attributes:
        name: The node name: n1, n2, ...
        host: The host on which it listens.
        port: The port on which it listens. Clients connect directly, so partitions do not affect them.
        folder: Its working directory.
        log: The file with its standard output and standard error.
        fill: Expands the placeholders in a string, as in the start command.
    """

    name: str
    host: str
    port: int
    folder: Path
    log: Path
    fill: Callable[[str], str] = field(repr=False, compare=False)


@dataclass
class LiveNode:
    """The processes of a server across restarts.

    Attributes:
        server, command, user, grace_s: How to start it (see `ProcessTree`).
        clock: Its clock, if that can be set.
        lose_unsynced: Discards its unsynced writes, if the disk supports that.
        deaths: A message for each unexpected exit.
    """

    server: Server
    user: str
    grace_s: float
    command: Sequence[str] = ()
    clock: FakeClock | None = None
    lose_unsynced: Callable[[], None] | None = None
    deaths: list[str] = field(default_factory=list)
    _tree: ProcessTree | None = None
    _stops: int = 0
    _pauses: int = 0

    def is_running(self) -> bool:
        """Return whether the server has processes, and record an unexpected exit."""
        if self._tree is not None and not self._stops and (status := self._tree.status) is not None:
            self.deaths.append(
                f"{self.server.name} exited unexpectedly with status {status}; {describe_log_tail(self.server.log)}"
            )
            self._tree.end()
            self._tree = None
        return self._tree is not None

    def start(self) -> None:
        """Start the server, unless it is running or a fault keeps it down."""
        if self._stops or self.is_running():
            return
        spec = ProcessSpec(self.command, self.server.folder, self.grace_s, user=self.user)
        if self.clock:
            spec = replace(spec, environment=self.clock.environment, afterwards=CLEANUP_COMMAND)
        self._tree = ProcessTree(spec, self.server.log)
        if self._pauses:
            self.signal(signal.SIGSTOP)

    def stop(self, *, kill: bool) -> None:
        """Begin to stop the server. It stays down until `release`."""
        if self.is_running() and self._tree is not None:
            self._tree.end(kill=kill)
        self._stops += 1

    def wait(self) -> None:
        """Wait until the server has stopped."""
        if self._tree is not None:
            self._tree.wait()
            self._tree = None

    def release(self) -> None:
        """Undo one `stop`."""
        self._stops -= 1
        self.start()

    def pause(self) -> None:
        """Pause the server until `resume`, even across a restart."""
        self._pauses += 1
        self.signal(signal.SIGSTOP)

    def resume(self) -> None:
        """Undo one `pause`."""
        self._pauses -= 1
        if not self._pauses:
            self.signal(signal.SIGCONT)

    def signal(self, number: int) -> None:
        """Send a signal to all of the server's processes."""
        if self._tree is not None:
            self._tree.signal(number)

    def pids(self) -> list[int]:
        """Return the server's process IDs. This method is thread-safe."""
        tree = self._tree
        return [process.pid for process in tree.processes()] if tree else []


def stop_all(nodes: Sequence[LiveNode], *, kill: bool) -> None:
    """Stop the nodes together. With `kill`, they are frozen first, so that none observes another's death."""
    for node in nodes if kill else ():
        node.signal(signal.SIGSTOP)
    for node in nodes:
        node.stop(kill=kill)
    for node in nodes:
        node.wait()
