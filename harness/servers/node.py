"""One node of a cluster: its description for clients, and its processes under possibly overlapping faults."""

from __future__ import annotations

import math
import socket
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import NamedTuple

from ..commands.server import Server
from .clocks import CLEANUP_COMMAND, FakeClock
from .hosts import Host, Processes
from .power_loss import LossResult, OpenFiles
from .processes import ProcessSpec, log_tail
from .sockets import descriptors, tcp_sockets


def accepts_connections(server: Server, timeout_s: float) -> bool:
    """Return whether the server's port is open. `socket.create_connection` would leak its socket at an interrupt."""
    with suppress(OSError):
        for family, kind, protocol, _, address in socket.getaddrinfo(server.host, server.port, type=socket.SOCK_STREAM):
            with suppress(OSError), socket.socket(family, kind, protocol) as probe:
                probe.settimeout(timeout_s)
                probe.connect(address)
                return True
    return False


class Exit(NamedTuple):
    """An exit that upheld did not ask for.

    Attributes:
        status: The exit status.
        last_lines: The end of the log at that time.
        excused_by: The earlier fault that may have caused it, or "".
    """

    status: int
    last_lines: Sequence[str]
    excused_by: str


@dataclass
class LiveNode:
    """The processes of a server across restarts.

    Attributes:
        server, host, command, environment, user, grace_s: How to start it (see `ProcessSpec`).
        memory_max: Its memory limit in bytes, or None.
        has_reached_limit: Whether it was killed at that limit. It then stays down, because a restart could lose data
            that none of the requested faults would have lost.
        clock: Its clock, if that can be set.
        lose_unsynced: Discards its unsynced writes, if the disk supports that (see `NativeDisk`). With lazyfs, which
            discards all of them, it returns None.
        first_write_ns: The wall-clock time of the first call since its start that became an acknowledged write.
        given_files: The files that were in its folder before it first started, as `./name`.
        exits: Its unexpected exits.
        may_exit_after: The latest fault after which a correct server may exit, or "".
        processes: Its current processes, or None if it is down.
    """

    server: Server
    host: Host
    user: str
    grace_s: float
    command: Sequence[str] = ()
    environment: Mapping[str, str] = field(default_factory=dict)
    memory_max: int | None = None
    has_reached_limit: bool = False
    clock: FakeClock | None = None
    lose_unsynced: Callable[[OpenFiles, float], LossResult | None] | None = None
    first_write_ns: float = math.inf
    given_files: frozenset[str] = frozenset()
    exits: list[Exit] = field(default_factory=list)
    may_exit_after: str = ""
    processes: Processes | None = None
    _started_ns: int = 0
    _stops: int = 0
    _pauses: int = 0

    def is_running(self) -> bool:
        """Return whether the server has processes, and record an unexpected exit."""
        if self.processes is not None and not self._stops and (status := self.processes.status) is not None:
            self.processes.end()
            self.wait()
            if not self.has_reached_limit:
                self.exits.append(Exit(status, log_tail(self.server.log), self.may_exit_after))
        return self.processes is not None

    @property
    def memory_problem(self) -> str:
        """What happened if `has_reached_limit` is set."""
        return f"reached the memory limit of {(self.memory_max or 0) >> 20:,} MiB"

    def start(self) -> None:
        """Start the server, unless it is running, has no command, or has to stay down."""
        if self._stops or not self.command or self.is_running() or self.has_reached_limit:
            return
        spec = ProcessSpec(
            self.command, self.server.folder, self.grace_s, self.environment, user=self.user, memory_max=self.memory_max
        )
        if self.clock:
            spec = replace(spec, environment={**self.environment, **self.clock.environment}, afterwards=CLEANUP_COMMAND)
        self.processes = self.host.launch(spec)
        self._started_ns, self.first_write_ns = time.time_ns(), math.inf
        if self._pauses:
            self.processes.pause()

    def note_write(self, invoked_ns: int) -> None:
        """Record that the cluster acknowledged a write which was invoked at this wall-clock time."""
        if self._started_ns <= invoked_ns < self.first_write_ns:
            self.first_write_ns = invoked_ns

    def stop(self, *, kill: bool) -> None:
        """Begin to stop the server. It stays down until `release`."""
        if self.is_running() and self.processes is not None:
            self.processes.end(kill=kill)
        self._stops += 1

    def wait(self) -> None:
        """Wait until the server has stopped."""
        if self.processes is not None:
            self.processes.wait()
            self.has_reached_limit |= self.processes.has_reached_limit
            self.processes = None

    def release(self) -> None:
        """Undo one `stop`."""
        self._stops -= 1
        self.start()

    def pause(self) -> bool:
        """Pause the server until `resume`, even across a restart. Return whether a process has stopped."""
        self._pauses += 1
        return self.is_running() and self.processes is not None and self.processes.pause()

    def resume(self) -> None:
        """Undo one `pause`."""
        self._pauses -= 1
        if not self._pauses and self.processes is not None:
            self.processes.resume()

    def pids(self) -> list[int]:
        """Return the IDs of the server's processes on this machine. This method is thread-safe."""
        processes = self.processes
        return processes.pids() if processes else []

    def is_served_by_another_process(self) -> bool:
        """Return whether a process that is not the node's is known to listen on its port, as a container engine does."""

        def listeners() -> set[str]:
            return {each.name for each in tcp_sockets(pids[0]) if each[:2] == (self.server.port, 0)}

        pids = self.pids()
        before, held = listeners() if pids else set(), [set(descriptors(pid)) for pid in pids]
        return bool(before) and all(each and before.isdisjoint(each) for each in held) and before == listeners()


def stop_all(nodes: Sequence[LiveNode], *, kill: bool) -> None:
    """Stop the nodes together. With `kill`, they are frozen first, so that none observes another's death."""
    for node in nodes if kill else ():
        if node.processes is not None:
            node.processes.pause()
    for node in nodes:
        node.stop(kill=kill)
    for node in nodes:
        node.wait()
