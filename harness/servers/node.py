"""One node of a cluster: what its clients know of it, and its life under faults, which may overlap."""

from __future__ import annotations

import signal
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path

from .clocks import TIDY_UP, FakeClock
from .processes import ProcessTree, Supervised, last_words


@dataclass(frozen=True, kw_only=True)
class Server:
    """A node, as clients and commands know it.

    Attributes:
        name: n1, n2, ...
        host, port: where it listens. Clients come here, past the proxy: each stands on the side of its server.
        folder: its own, in which it runs.
        log: the file with all that it has printed.
        fill: fills in the placeholders of a text, as in its command.
    """

    name: str
    host: str
    port: int
    folder: Path
    log: Path
    fill: Callable[[str], str] = field(repr=False, compare=False)


@dataclass
class LiveNode:
    """The processes of a server, from one start to the next.

    Attributes:
        server, command, user, grace_s: what is started, and how (`ProcessTree`).
        clock: its clock, where that can be set.
        lose_unsynced: makes its disk forget, where it can.
        deaths: a sentence for each time that it ended without being told to.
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
        """Whether it has processes; where they have ended by themselves, that is noted."""
        if self._tree is not None and not self._stops and (status := self._tree.status) is not None:
            self.deaths.append(
                f"{self.server.name} ended by itself with status {status}; {last_words(self.server.log)}"
            )
            self._tree.end()
            self._tree = None
        return self._tree is not None

    def start(self) -> None:
        """Unless it runs, or a fault keeps it down."""
        if self._stops or self.is_running():
            return
        what = Supervised(self.command, self.server.folder, self.grace_s, user=self.user)
        if self.clock:
            what = replace(what, environment=self.clock.environment, afterwards=TIDY_UP)
        self._tree = ProcessTree(what, self.server.log)
        if self._pauses:
            self.signal(signal.SIGSTOP)

    def stop(self, *, kill: bool) -> None:
        """Begin to end it; it stays down until `release`."""
        if self.is_running() and self._tree is not None:
            self._tree.end(kill=kill)
        self._stops += 1

    def wait(self) -> None:
        """Until it has stopped."""
        if self._tree is not None:
            self._tree.wait()
            self._tree = None

    def release(self) -> None:
        """Take one `stop` back."""
        self._stops -= 1
        self.start()

    def pause(self) -> None:
        """Until `resume`, also across a restart."""
        self._pauses += 1
        self.signal(signal.SIGSTOP)

    def resume(self) -> None:
        """Take one `pause` back."""
        self._pauses -= 1
        if not self._pauses:
            self.signal(signal.SIGCONT)

    def signal(self, number: int) -> None:
        """Send it to all its processes."""
        if self._tree is not None:
            self._tree.signal(number)

    def pids(self) -> list[int]:
        """Those of its processes; any thread may ask."""
        tree = self._tree
        return [process.pid for process in tree.processes()] if tree else []


def stop_all(nodes: Sequence[LiveNode], *, kill: bool) -> None:
    """End them together; of those that are killed none lives to see another die."""
    for node in nodes if kill else ():
        node.signal(signal.SIGSTOP)
    for node in nodes:
        node.stop(kill=kill)
    for node in nodes:
        node.wait()
